/** Searches names that the page already has, by the rule of the servers. */
import { Pattern } from "../../src/base/pattern.ts";
import { bytesOf, nameOfText } from "./key-name.ts";

/** Whether `part` is in `text`. Both may have the escapes with which names are shown. */
export function contains(text: string, part: string): boolean {
  const bytes = bytesOf(nameOfText(text));
  return new Pattern(bytesOf(nameOfText(part))).isIn(bytes, 0, bytes.length);
}
