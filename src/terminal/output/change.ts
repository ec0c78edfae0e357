/** The change of one key as one readable line, for watch, diff and every --dry-run. It must never print a control character of the data. */

import { counted } from "../../base/quantities.ts";
import { note, type Painted, printEach } from "./print.ts";
import { stdoutPainter } from "./screen.ts";
import { printable } from "./text.ts";

/** A key with its old and new value. Undefined means that the key is absent. */
export type Change = { readonly key: string; readonly before?: string | undefined; readonly after?: string | undefined };

/** The flag of commands that change many keys. */
export const DRY_RUN_FLAG = { "--dry-run": "show the changes without making them" };

/** `+ key = new`, `~ key = old → new` or `- key = old`, in colour on a terminal. */
export function changeLine({ key, before, after }: Change): Painted {
  const paint = stdoutPainter();
  if (after === undefined) {
    return { painted: paint(`- ${printable(key)}`, "red") + (before === undefined ? "" : ` = ${printable(before)}`) };
  }
  if (before === undefined) {
    return { painted: `${paint(`+ ${printable(key)}`, "green")} = ${printable(after)}` };
  }
  return { painted: `${paint(`~ ${printable(key)}`, "yellow")} = ${printable(before)} → ${printable(after)}` };
}

/** Prints the result of a --dry-run, which may come in pages. */
export async function showDryRun(changes: Iterable<Change> | AsyncIterable<Iterable<Change>>, noun = "key"): Promise<void> {
  let count = 0;
  for await (const page of Symbol.asyncIterator in changes ? changes : [changes]) {
    await printEach(page, (change) => {
      count++;
      return changeLine(change);
    });
  }
  note(`Dry run: ${counted(count, noun)} would change.`);
}
