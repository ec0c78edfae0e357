/** `export` and `import`. An import must never delete a key, and never write before all of its input was understood. */

import { counted } from "../../base/quantities.js";
import type { Caller } from "../../client/calls/caller.js";
import { readPages } from "../../client/store/reads.js";
import { KV } from "../../client/wire/etcd.js";
import { FIRST_KEY, prefixSpan, spanBetween } from "../../client/wire/keys.js";
import { badInput } from "../../terminal/errors.js";
import { isSet, numberFlag, oneOf, textFlag } from "../../terminal/flags.js";
import { readData } from "../../terminal/input/file.js";
import { type Change, changeLine, DRY_RUN_FLAG, showDryRun } from "../../terminal/output/change.js";
import { type Line, note, print, printEach, warn } from "../../terminal/output/print.js";
import { ifStdoutFails } from "../../terminal/output/stdout.js";
import { bytesOf, printable, textOf } from "../../terminal/output/text.js";
import { readStdin } from "../../terminal/stdin.js";
import { storeCommand } from "../common/job.js";
import { REV_FLAG } from "./browse.js";
import { batchesOf, readEach, requestFor, type Values } from "./changes.js";
import { documentBytes, readDocument } from "./document.js";

const NOTES = `
Keys in the file are relative to the prefix. Leases and revisions are not part of it. So keys with a lease, such as
locks, are left out, unless you add --with-leased.

Examples:
  synod export app/ > app.json
  synod import app/ app.json --dry-run
  synod export app/ | synod import copy-of-app/`;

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
    const start = bytesOf(prefix);
    let leftOut = 0;
    async function* lines(): AsyncGenerator<Uint8Array, void> {
      for await (const { pairs } of readPages(caller, prefixSpan(start), { at: numberFlag(flags, "rev", 1) })) {
        for (const { key, value, lease } of pairs) {
          if (lease === 0n || isSet(flags, "withLeased")) {
            yield documentBytes(key.subarray(start.length), value);
          } else {
            leftOut++;
          }
        }
      }
    }
    await printEach(isJson ? asObject(lines()) : asYaml(lines()), (line) => line);
    if (leftOut > 0) {
      note(`Left out ${counted(leftOut, "key")} with a lease. --with-leased exports such keys, but their copies never expire.`);
    }
  },
});

/** A part of the lines would be valid YAML, so a failure adds one that is not. */
async function* asYaml(lines: AsyncIterable<Uint8Array>): AsyncGenerator<Line, void> {
  let hasBegun = false;
  try {
    for await (const line of lines) {
      hasBegun = true;
      yield line;
    }
  } catch (error) {
    await print(hasBegun ? ['"the export has failed here'] : []);
    throw error;
  }
  if (!hasBegun) {
    yield "{}"; // import refuses an empty file
  }
}

async function* asObject(lines: AsyncIterable<Uint8Array>): AsyncGenerator<Line, void> {
  const [indent, comma] = [bytesOf("  "), bytesOf(",")];
  let last: Uint8Array | undefined; // held back until it is known whether a comma follows
  for await (const line of lines) {
    yield last === undefined ? "{" : Buffer.concat([indent, last, comma]);
    last = line;
  }
  yield* [last === undefined ? "{" : Buffer.concat([indent, last]), "}"];
}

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
    const { changes, leftAlone } = await changesTo(wanted, caller, isSet(flags, "withLeased"));
    if (isSet(flags, "dryRun")) {
      return await showDryRun(changes);
    }
    let written = 0;
    for (const batch of batchesOf(changes, ({ key, after = "" }) => Buffer.byteLength(key) + Buffer.byteLength(after))) {
      await caller.write(KV.txn, { success: batch.map((change) => requestFor(change)) });
      written += batch.length;
      ifStdoutFails(written === changes.length ? undefined : `the import stopped after ${written} of ${counted(changes.length, "key")}`);
      await printEach(batch, changeLine);
    }
    const leased = leftAlone > 0 ? ` Left out ${counted(leftAlone, "key")} with a lease; --with-leased overwrites such keys.` : "";
    note(`${counted(changes.length, "key")} written, ${wanted.size - changes.length - leftAlone} unchanged.${leased}`);
  },
});

/** `leftAlone` counts the keys that differ, but have a lease. A write would take them off it, and a lock would never be released. */
type Plan = { readonly changes: readonly Change[]; readonly leftAlone: number };

/** Reads from the first wanted key to the last, and keeps only the values that change. */
async function changesTo(wanted: Values, caller: Caller, withLeased: boolean): Promise<Plan> {
  const changes = new Map<string, Change>([...wanted.keys()].sort().map((key) => [key, { key, after: wanted.get(key) }]));
  const keys = Array.from(changes.keys(), bytesOf).sort(Buffer.compare);
  const [first, last] = [keys[0], keys.at(-1)];
  if (first === undefined || last === undefined) {
    return { changes: [], leftAlone: 0 };
  }
  let leftAlone = 0;
  for await (const pair of readEach(caller, spanBetween(first, Buffer.concat([last, FIRST_KEY])), (one) => one)) {
    const key = textOf(pair.key);
    const after = wanted.get(key);
    const before = after === undefined ? undefined : textOf(pair.value);
    if (before === after) {
      changes.delete(key);
    } else if (pair.lease !== 0n && !withLeased) {
      changes.delete(key);
      leftAlone++;
      note(`Left alone, with a lease: ${printable(key)}`);
    } else {
      changes.set(key, { key, before, after });
    }
  }
  return { changes: [...changes.values()], leftAlone };
}
