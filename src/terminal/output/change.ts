/** The change of one key as one readable line, for watch, diff and every --dry-run. It must never print a control character of the data. */

import { counted } from "../../base/quantities.js";
import { note, type Painted, printEach } from "./print.js";
import { painter } from "./table.js";
import { printable } from "./text.js";

/** A key with its old and new value. Undefined means that the key is absent. */
export type Change = { readonly key: string; readonly before?: string | undefined; readonly after?: string | undefined };

/** The flag of commands that change many keys. */
export const DRY_RUN_FLAG = { "--dry-run": "show the changes without making them" };

/** `+ key = new`, `~ key = old → new` or `- key = old`, in colour on a terminal. */
export function changeLine({ key, before, after }: Change): Painted {
  const [sign, colour] =
    after === undefined ? (["-", "red"] as const) : before === undefined ? (["+", "green"] as const) : (["~", "yellow"] as const);
  const values = [before, after].filter((value) => value !== undefined).map(printable);
  const head = painter(process.stdout, process.env)(`${sign} ${printable(key)}`, colour);
  return { painted: `${head}${values.length > 0 ? " = " : ""}${values.join(" → ")}` };
}

/** Prints the result of a --dry-run. */
export async function showDryRun(changes: Iterable<Change> | AsyncIterable<Change>): Promise<void> {
  note(`Dry run: ${counted(await printEach(changes, changeLine), "key")} would change.`);
}
