/** `export` and `import`. An import must never delete a key, and never write before all of its input was understood. */

import { partitionPoint } from "../../base/arrays.js";
import { present } from "../../base/assert.js";
import { counted } from "../../base/quantities.js";
import type { Caller } from "../../client/calls/caller.js";
import { readPages } from "../../client/store/reads.js";
import { FIRST_KEY, prefixSpan, type Span, spanBetween } from "../../client/wire/keys.js";
import { badInput } from "../../terminal/errors.js";
import { isSet, numberFlag, oneOf, textFlag } from "../../terminal/flags.js";
import { readData } from "../../terminal/input/file.js";
import { type Change, changeLine, DRY_RUN_FLAG, showDryRun } from "../../terminal/output/change.js";
import { note, print, printEach, printWith, warn } from "../../terminal/output/print.js";
import { ifStdoutFails } from "../../terminal/output/stdout.js";
import { bytesOf, printable, textOf } from "../../terminal/output/text.js";
import { readStdin } from "../../terminal/stdin.js";
import { storeCommand } from "../common/job.js";
import { blindTxn } from "../common/wire.js";
import { REV_FLAG } from "./browse.js";
import { batchesOf, requestFor, type Values } from "./changes.js";
import { addDocumentLine, readDocument } from "./document.js";

/** Text without these sorts as its bytes do. */
const UNUSUAL = /[\ud800-\uffff]/;

const NOTES = `
Keys in the file are relative to the prefix. Leases and revisions are not part of it. So keys with a lease, such as
locks, are left out, unless you add --with-leased.

Examples:
  synod export app/ > app.json
  synod import app/ app.json --dry-run
  synod export app/ | synod import copy-of-app/`;

/**
 * What an export has before its first line, between two, and after the last; what it is without keys, since import refuses an empty file;
 * and how it ends after a failure. A part of the lines would be valid YAML, so a failure adds one that is not.
 */
const FORMS = {
  json: { opening: "{\n  ", separator: ",\n  ", closing: "\n}", empty: "{\n}", failed: "," },
  yaml: { opening: "", separator: "\n", closing: "", empty: "{}", failed: '\n"the export has failed here' },
};

/** Prints page by page, so the keys need not fit into memory. */
export const exportKeys = storeCommand({
  name: "export",
  summary: "print a consistent copy of keys and values as JSON or YAML",
  args: { "[prefix]": "the beginning of the keys (default: all keys)" },
  flags: {
    "-o, --output <json|yaml>": "the format (default json)",
    "--with-leased": "also keys with a lease; imported, they never expire",
    ...REV_FLAG,
  },
  notes: NOTES,
  async run({ args: [prefix = ""], flags, caller }) {
    const isJson = oneOf(textFlag(flags, "output") ?? "json", "--output", ["json", "yaml"]) === "json";
    const form = isJson ? FORMS.json : FORMS.yaml;
    const separator = bytesOf(form.separator);
    const start = bytesOf(prefix);
    const withLeased = isSet(flags, "withLeased");
    let [printed, leftOut] = [0, 0];
    try {
      for await (const { pairs } of readPages(caller, prefixSpan(start), { at: numberFlag(flags, "rev", 1) })) {
        const wanted = withLeased ? pairs : pairs.filter(({ lease }) => lease === 0n);
        leftOut += pairs.length - wanted.length;
        await printWith(wanted, (piece, { key, value }) => {
          piece.add(printed++ === 0 ? form.opening : separator);
          addDocumentLine(piece, key, value, start.length);
        });
      }
    } catch (error) {
      await print(printed > 0 ? [form.failed] : []);
      throw error;
    }
    await print([printed > 0 ? form.closing : form.empty]);
    if (leftOut > 0) {
      note(`Left out ${counted(leftOut, "key")} with a lease. --with-leased exports such keys, but their copies never expire.`);
    }
  },
});

/** Writes only the keys that differ, so a second run completes an interrupted one. */
export const importKeys = storeCommand({
  name: "import",
  summary: "store the keys and values of a JSON or YAML file",
  args: {
    "<prefix>": "text to put before each key; '' for none",
    "[file]": "an export, or any JSON or YAML without lists (default: stdin)",
  },
  flags: { "--with-leased": "also overwrite keys that have a lease; they then never expire", ...DRY_RUN_FLAG },
  notes: `Values are stored as they are written, and nested maps become folders: db: {host: x} is db/host = x.
Other keys stay as they are. Each transaction writes up to 128 keys or 1 MiB.${NOTES}`,
  async run({ args: [prefix = "", file = "-"], flags, caller }) {
    const what = "the JSON or YAML";
    const bytes = file === "-" ? await readStdin(what, "document") : readData(file, "document", what);
    const wanted = await readDocument(bytes, prefix, warn);
    if (wanted === undefined) {
      throw badInput("the input is empty, as after an export that failed", "{} for a file without keys");
    }
    const { changes, count, leftAlone } = await changesTo(wanted, caller, isSet(flags, "withLeased"));
    if (isSet(flags, "dryRun")) {
      return await showDryRun(changes);
    }
    let written = 0;
    for (const batch of batchesOf(changes, ({ key, after = "" }) => Buffer.byteLength(key) + Buffer.byteLength(after))) {
      await caller.write(blindTxn, { success: batch.map((change) => requestFor(change)) });
      written += batch.length;
      ifStdoutFails(written === count ? undefined : `the import stopped after ${written} of ${counted(count, "key")}`);
      await printEach(batch, changeLine);
    }
    const leased = leftAlone > 0 ? ` Left out ${counted(leftAlone, "key")} with a lease; --with-leased overwrites such keys.` : "";
    note(`${counted(count, "key")} written, ${wanted.size - count - leftAlone} unchanged.${leased}`);
  },
});

/**
 * `changes` can be gone through once, and has `count` items.
 * `leftAlone` counts the keys that differ, but have a lease. A write would take them off it, and a lock would never be released.
 */
type Plan = { readonly changes: Iterable<Change>; readonly count: number; readonly leftAlone: number };

/** Reads from the first wanted key to the last, and keeps only the values that change. They stay bytes, which take no room on the heap. */
async function changesTo(wanted: Values, caller: Caller, withLeased: boolean): Promise<Plan> {
  if (wanted.size === 0) {
    return { changes: [], count: 0, leftAlone: 0 };
  }
  const keys = [...wanted.keys()].sort();
  const stored = new Array<Uint8Array | "absent" | "stays">(keys.length).fill("absent");
  let [count, leftAlone] = [keys.length, 0];
  for await (const { pairs } of readPages(caller, spanAround(keys), {})) {
    for (const pair of pairs) {
      const key = textOf(pair.key);
      const after = wanted.get(key);
      if (after === undefined) {
        continue;
      }
      const differs = textOf(pair.value) !== after;
      const isWritten = differs && (pair.lease === 0n || withLeased);
      stored[partitionPoint(keys, (other) => other < key)] = isWritten ? Buffer.from(pair.value) : "stays";
      count -= isWritten ? 0 : 1;
      if (differs && !isWritten) {
        leftAlone++;
        note(`Left alone, with a lease: ${printable(key)}`);
      }
    }
  }
  function* changes(): Generator<Change, void> {
    for (const [at, key] of keys.entries()) {
      const value = stored[at];
      if (value !== "stays") {
        yield { key, before: typeof value === "object" ? textOf(value) : undefined, after: wanted.get(key) };
      }
    }
  }
  return { changes: changes(), count, leftAlone };
}

/** The least span with all of the sorted `keys`. */
function spanAround(keys: readonly string[]): Required<Span> {
  const unusual = keys.filter((key) => UNUSUAL.test(key));
  const isUsual = (key: string): boolean => !UNUSUAL.test(key);
  const candidates = [keys.find(isUsual), keys.findLast(isUsual), ...unusual].filter((key) => key !== undefined);
  const ends = candidates.map(bytesOf).sort(Buffer.compare);
  return spanBetween(present(ends[0], "there is a key"), Buffer.concat([present(ends.at(-1), "there is a key"), FIRST_KEY]));
}
