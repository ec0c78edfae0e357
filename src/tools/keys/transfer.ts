/** `export` and `import`. An import must never write before all of its input was understood, nor delete a key that it has not seen. */

import { counted } from "../../base/quantities.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { readPages } from "../../client/store/reads.ts";
import { notWrittenAfter } from "../../client/wire/compares.ts";
import type { KeyValue } from "../../client/wire/etcd.ts";
import { prefixSpan } from "../../client/wire/keys.ts";
import { blindTxn } from "../../connect/wire.ts";
import { batchesOf } from "../../revert/batches.ts";
import { shellWord } from "../../terminal/as-typed.ts";
import { badArgument, badInput, EXIT, refusal } from "../../terminal/errors.ts";
import { type Flags, isSet, numberFlag, oneOf, textFlag } from "../../terminal/flags.ts";
import { readData } from "../../terminal/input/file.ts";
import { type Change, changeLine, DRY_RUN_FLAG, showDryRun } from "../../terminal/output/change.ts";
import { note, print, printEach, printWith } from "../../terminal/output/print.ts";
import { ifStdoutFails } from "../../terminal/output/stdout.ts";
import { bytesOf, printable, textOf } from "../../terminal/output/text.ts";
import { readStdin } from "../../terminal/stdin.ts";
import type { Command } from "../frame/command.ts";
import { REV_FLAG } from "./browse.ts";
import { requestFor } from "./changes.ts";
import { addDocumentLine, addJsonLine, type DocumentOptions, readDocument } from "./document.ts";
import { type Plan, planImport } from "./import-plan.ts";
import { isJson, repeatedField } from "./json-text.ts";

/** A name and a slash. `app` would take in `app2/`, and an unset variable leaves an empty prefix or a lone slash. */
const FOLDER = /[^/]\/$/;

const NOTES = `
Keys in the file are relative to the prefix. Leases and revisions are not part of it. So keys with a lease, such as
locks, are left out, unless you add --with-leased.

Examples:
  synod export app/ > app.json
  synod import app/ app.json --dry-run
  synod import app/ app.yaml --json-values --prune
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
export const exportKeys: Command = {
  name: "export",
  needs: "store",
  summary: "print a consistent copy of keys and values as JSON or YAML",
  args: { "[prefix]": "the beginning of the keys (default: all keys)" },
  flags: {
    "-o, --output <json|yaml>": "the format (default json)",
    "--json-values": "the values are JSON: print them as such, not as strings",
    "--with-leased": "also keys with a lease; imported, they never expire",
    ...REV_FLAG,
  },
  notes: NOTES,
  async run({ args: [prefix = ""], flags, caller }) {
    const form = FORMS[oneOf(textFlag(flags, "output") ?? "json", "--output", ["json", "yaml"])];
    const jsonValues = isSet(flags, "jsonValues");
    const addLine = jsonValues ? addJsonLine : addDocumentLine;
    const separator = bytesOf(form.separator);
    const start = bytesOf(prefix);
    const withLeased = isSet(flags, "withLeased");
    let [printed, leftOut] = [0, 0];
    try {
      for await (const { pairs } of readPages(caller, prefixSpan(start), { at: numberFlag(flags, "rev", 1) })) {
        const wanted = withLeased ? pairs : pairs.filter(({ lease }) => lease === 0n);
        leftOut += pairs.length - wanted.length;
        if (jsonValues) {
          checkJson(wanted);
        }
        await printWith(wanted, (piece, { key, value }) => {
          piece.add(printed++ === 0 ? form.opening : separator);
          addLine(piece, key, value, start.length);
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
};

/** Leaving such a key out would have `import --prune` delete it, and as a string it would come back with quotes. */
function checkJson(pairs: readonly KeyValue[]): void {
  for (const { key, value } of pairs) {
    const text = textOf(value);
    const fault = !isJson(text) ? "is not JSON" : repeatedField(text) !== undefined && "has a field twice";
    if (fault) {
      throw refusal(`the value of '${printable(textOf(key))}' ${fault}`, "the same without --json-values, or a narrower prefix");
    }
  }
}

/** The flags with which an import only compares. */
export const COMPARING_FLAGS = {
  ...DRY_RUN_FLAG,
  "--exit-code": `with --dry-run: exit with ${EXIT.differs} if the store differs from the file`,
};

/** Writes only the keys that differ, so a second run completes an interrupted one. */
export const importKeys: Command = {
  name: "import",
  needs: "store",
  summary: "store the keys and values of a JSON or YAML file",
  args: {
    "<prefix>": "text to put before each key; '' for none",
    "[file]": "an export, or other JSON or YAML (default: stdin)",
  },
  flags: {
    "--json-values": "store each top-level value as JSON, for a json() view",
    "--prune": "delete the folder's keys that the file lacks, except those with a lease",
    "--with-leased": "also overwrite keys that have a lease; they then never expire",
    ...COMPARING_FLAGS,
  },
  notes: `Without --json-values, values are stored as they are written, lists are refused, and nested maps become folders:
db: {host: x} is db/host = x. Each transaction changes up to 128 keys or 1 MiB.${NOTES}`,
  async run({ args: [prefix = "", file = "-"], flags, caller }) {
    const prunes = isSet(flags, "prune");
    const jsonValues = isSet(flags, "jsonValues");
    if (prunes && !FOLDER.test(prefix)) {
      const problem = `--prune needs a folder; it would delete among all keys that begin with '${printable(prefix)}'`;
      throw badArgument(problem, "a prefix with a name and a slash at its end, such as app/");
    }
    const wanted = await readWanted(file, flags, (bytes, options) => readDocument(bytes, prefix, { ...options, jsonValues }));
    const plan = await planImport(caller, wanted, {
      pruned: prunes ? prefix : undefined,
      withLeased: isSet(flags, "withLeased"),
      jsonValues,
    });
    const { writes, deletions, leftAlone, spared } = plan;
    if (wanted.size === 0 && deletions > 0) {
      const hint = `synod del ${shellWord(printable(prefix))} --prefix --dry-run\nshows what del would delete, if the folder is to be empty`;
      throw badInput("the input has no keys, so --prune would empty the folder", hint);
    }
    for (const key of leftAlone) {
      note(`Left alone, with a lease: ${printable(key)}`);
    }
    if (spared > 0) {
      note(`Not pruned: ${counted(spared, "key")} with a lease.`);
    }
    if (isSet(flags, "dryRun")) {
      await showDryRun(plan.changes);
      return isSet(flags, "exitCode") && writes + deletions + leftAlone.length > 0 ? EXIT.differs : EXIT.ok;
    }
    await carryOut(plan, caller);
    const deleted = prunes ? ` ${deletions} deleted,` : "";
    const leased =
      leftAlone.length > 0 ? ` Left out ${counted(leftAlone.length, "key")} with a lease; --with-leased overwrites such keys.` : "";
    note(`${counted(writes, "key")} written,${deleted} ${wanted.size - writes - leftAlone.length} unchanged.${leased}`);
    return EXIT.ok;
  },
};

/** Checks the flags of an import, and reads its file or stdin. `read` gives undefined for a blank one. */
export async function readWanted<T>(
  file: string,
  flags: Flags,
  read: (bytes: Uint8Array, options: DocumentOptions) => Promise<T | undefined> | T | undefined,
): Promise<T> {
  if (isSet(flags, "exitCode") && !isSet(flags, "dryRun")) {
    throw badArgument("--exit-code needs --dry-run", "the same with --dry-run");
  }
  const what = "the JSON or YAML";
  const bytes = file === "-" ? await readStdin(what, "document") : readData(file, "document", what);
  const { fstatSync, statSync } = process.getBuiltinModule("node:fs");
  const isSavedFile = (file === "-" ? fstatSync(process.stdin.fd) : statSync(file, { throwIfNoEntry: false }))?.isFile() === true;
  const wanted = await read(bytes, { mustBeWhole: isSet(flags, "prune"), isSavedFile });
  if (wanted === undefined) {
    throw badInput("the input is empty, as after an export that failed", "{} for a file without entries");
  }
  return wanted;
}

/** A key is deleted only if nobody has written it since the plan. That covers a new lease, which takes a write. */
async function carryOut({ changes, writes, deletions, revision }: Plan, caller: Caller): Promise<void> {
  const count = writes + deletions;
  let done = 0;
  const stopped = (): string => `the import stopped after ${done} of ${counted(count, "key")}`;
  // A server's "nothing was written" speaks only of the last transaction.
  const noteDone = (error: unknown): never => {
    if (done > 0) {
      note(`At least ${done} of ${counted(count, "key")} changed. To go on, run the same command again.`);
    }
    throw error;
  };
  // A deletion sends its key a second time, in its guard.
  const sizeOf = ({ key, after }: Change): number => Buffer.byteLength(key) + Buffer.byteLength(after ?? key);
  for (const batch of batchesOf(changes, sizeOf)) {
    const compare = batch.filter(({ after }) => after === undefined).map(({ key }) => notWrittenAfter({ key: bytesOf(key) }, revision));
    const { succeeded } = await caller.write(blindTxn, { compare, success: batch.map((change) => requestFor(change)) }).catch(noteDone);
    if (!succeeded) {
      const hint = "the same with --dry-run\nshows what is left to do; a key that a program writes belongs in another folder";
      throw refusal(`${stopped()}, because another client has written a key that was to be deleted`, hint);
    }
    done += batch.length;
    ifStdoutFails(done === count ? undefined : stopped());
    await printEach(batch, changeLine);
  }
}
