/** `export` and `import`. An import must never delete a key, and never write before all of its input was understood. */

import { counted } from "../../base/quantities.js";
import { readPages } from "../../client/store/reads.js";
import { prefixSpan } from "../../client/wire/keys.js";
import { isSet, numberFlag, oneOf, textFlag } from "../../terminal/flags.js";
import { changeLine, DRY_RUN_FLAG, showDryRun } from "../../terminal/output/change.js";
import { note, print, warn } from "../../terminal/output/print.js";
import { bytesOf, textOf } from "../../terminal/output/text.js";
import { readAll, readStdin } from "../../terminal/stdin.js";
import { storeCommand } from "../common/job.js";
import { REV_FLAG } from "./browse.js";
import { changesBetween, readPairs, writeInBatches } from "./changes.js";
import { documentLine, readDocument } from "./document.js";

const NOTES = `
Keys in the file are relative to the prefix. Leases and revisions are not part of it.

Examples:
  synod export app/ > app.json
  synod import app/ app.json --dry-run
  synod export app/ | synod import copy-of-app/`;

/** Prints page by page, so the keys need not fit into memory. */
export const exportKeys = storeCommand({
  name: "export",
  summary: "print a consistent copy of keys and values as JSON or YAML",
  args: { "[prefix]": "the beginning of the keys (default: all keys)" },
  flags: { "-o, --output <json|yaml>": "the format (default json)", ...REV_FLAG },
  notes: NOTES,
  async run({ args: [prefix = ""], flags, caller }) {
    const isJson = oneOf(textFlag(flags, "output") ?? "json", "--output", ["json", "yaml"]) === "json";
    let opening = ["{"];
    let last: readonly string[] = []; // held back until it is known whether a comma follows
    for await (const { pairs } of readPages(caller, prefixSpan(bytesOf(prefix)), { at: numberFlag(flags, "rev", 1) })) {
      const lines = [...last, ...pairs.map(({ key, value }) => documentLine(textOf(key.subarray(bytesOf(prefix).length)), textOf(value)))];
      last = lines.splice(-1);
      await print(isJson ? [...opening, ...lines.map((line) => `  ${line},`)] : lines);
      opening = [];
    }
    await print(isJson ? [...last.map((line) => `  ${line}`), "}"] : last);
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
  flags: DRY_RUN_FLAG,
  notes: `Values are stored as they are written, and nested maps become folders: db: {host: x} is db/host = x.
Other keys stay as they are. Each transaction writes up to 128 keys or 1 MiB.${NOTES}`,
  async run({ args: [prefix = "", file = "-"], flags, caller }) {
    const what = "the JSON or YAML";
    const { createReadStream } = process.getBuiltinModule("node:fs");
    const bytes = await (file === "-" ? readStdin(what) : readAll(createReadStream(file), what, `'${file}'`));
    const wanted = (await readDocument(bytes, prefix, warn)) ?? new Map<string, string>();
    if (wanted.size === 0) {
      warn("the input is empty: it has no keys");
    }
    const changes = changesBetween(await readPairs(caller, prefixSpan(bytesOf(prefix))), wanted).filter(({ key }) => wanted.has(key));
    if (isSet(flags, "dryRun")) {
      return await showDryRun(changes);
    }
    await writeInBatches(caller, changes, (batch) => print(batch.map(changeLine)));
    note(`${counted(changes.length, "key")} written, ${wanted.size - changes.length} unchanged.`);
  },
});
