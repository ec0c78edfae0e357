/** `edit`: keys in the user's editor. It must never overwrite another client's change, and never throw the user's text away. */

import { join } from "node:path";
import { counted } from "../../base/quantities.ts";
import { writtenAt } from "../../client/wire/compares.ts";
import { KV } from "../../client/wire/etcd.ts";
import type { Span } from "../../client/wire/keys.ts";
import { EXIT, fileFailure, refusal } from "../../terminal/errors.ts";
import { isSet, variable } from "../../terminal/flags.ts";
import { readData, readInput } from "../../terminal/input/file.ts";
import { type Change, changeLine, DRY_RUN_FLAG, showDryRun } from "../../terminal/output/change.ts";
import { note, printEach } from "../../terminal/output/print.ts";
import { ifStdoutFails } from "../../terminal/output/stdout.ts";
import { bytesOf, textOf } from "../../terminal/output/text.ts";
import { writeWhole } from "../../terminal/output/whole-file.ts";
import { runChild } from "../../terminal/processes.ts";
import type { Command, StoreJob } from "../frame/command.ts";
import { changesBetween, readPairs, requestFor, type Values, valuesOf } from "./changes.ts";
import { documentLine, readDocument } from "./document.ts";
import { spanOf } from "./requests.ts";

const { mkdtempSync, readdirSync, rmSync, statSync } = process.getBuiltinModule("node:fs");

/** The file for the editor, and the way from its edited text back to values. */
type Draft = { readonly name: string; readonly text: string; readonly parse: (edited: Uint8Array) => Values | Promise<Values> };

/** A change, with the revision and the lease that its key had when it was read. The revision of an absent key is 0. */
type Edit = Change & { readonly seenRevision: number; readonly lease?: bigint | undefined };

/** Keeps the edited file if anything fails. */
export const edit: Command = {
  name: "edit",
  needs: "store",
  summary: "change a value, or all keys of a folder, in your editor",
  args: { "<key>": "a key, or a prefix that ends with a slash" },
  flags: DRY_RUN_FLAG,
  notes: `
The editor is VISUAL, else EDITOR, else vi or notepad. All changes are written in one transaction, and keys keep their leases.
Nothing is written if another client has changed one of the edited keys meanwhile.
By default, a transaction holds at most 128 keys.`,
  async run(job) {
    const [key = ""] = job.args;
    const isFolder = key.endsWith("/");
    const span = spanOf({ args: [key], flags: { prefix: isFolder } });
    const pairs = await readPairs(job.caller, span);
    const draft = (isFolder ? folderDraft : valueDraft)(key, valuesOf(pairs));
    const kind = isFolder ? "document" : "value";
    const folder = mkdtempSync(join(process.getBuiltinModule("node:os").tmpdir(), "synod-edit-"));
    const path = join(folder, draft.name);
    await writeWhole(path, bytesOf(draft.text)).catch((error: unknown) => {
      rmSync(folder, { recursive: true });
      throw fileFailure(`${path} cannot be written`, error, "TMPDIR with a directory that has room");
    });
    try {
      await runEditor(path);
      const edits = changesBetween(pairs, await draft.parse(readData(path, kind, "your text"))).map((change) => {
        const { modRevision = 0, lease } = pairs.get(change.key) ?? {};
        return { ...change, seenRevision: modRevision, lease };
      });
      await writeIfUnchanged(job, span, edits, `nothing was written, and your text is kept in ${path}`);
    } catch (error) {
      if (isChanged(path, draft)) {
        note(`Your text is kept in ${path}`);
      } else if (readdirSync(folder).some((name) => name !== draft.name)) {
        note(`The editor has left files in ${folder}`); // as vim does with text that was not saved
      } else {
        rmSync(folder, { recursive: true }); // the values may be secrets
      }
      throw error;
    }
    rmSync(folder, { recursive: true });
  },
};

/** Shows the changes, and makes them in one transaction unless one of those keys was written since it was read. */
async function writeIfUnchanged(
  { caller, flags }: StoreJob,
  span: Required<Span>,
  changes: readonly Edit[],
  ifNotShown: string,
): Promise<void> {
  if (isSet(flags, "dryRun")) {
    return await showDryRun(changes);
  }
  ifStdoutFails(ifNotShown);
  await printEach(changes, changeLine);
  ifStdoutFails(undefined);
  const compare = changes.map(({ key, seenRevision }) => writtenAt(bytesOf(key), seenRevision));
  const success = changes.map((change) => requestFor(change, change.lease));
  const write = async (): Promise<boolean> => {
    // A store that was wiped and refilled meanwhile may have other values at the same revisions.
    const values = valuesOf(await readPairs(caller, span));
    return changes.every(({ key, before }) => values.get(key) === before) && (await caller.write(KV.txn, { compare, success })).succeeded;
  };
  if (changes.length > 0 && !(await write())) {
    const hint = "the same command again, which starts from the new values";
    throw refusal("another client has changed one of these keys meanwhile; nothing was written", hint);
  }
  note(`${counted(changes.length, "key")} changed.`);
}

/** Reads the file only if it has the draft's size. */
function isChanged(path: string, { text }: Draft): boolean {
  const size = statSync(path, { throwIfNoEntry: false })?.size;
  return size !== undefined && (size !== bytesOf(text).length || textOf(readInput(path, "document")) !== text);
}

function folderDraft(prefix: string, values: Values): Draft {
  const lines = Array.from(values, ([key, value]) => `${documentLine(key.slice(prefix.length), value)}\n`);
  const text = `# One "key": "value" on each line. Removing a line deletes its key. An empty file changes nothing.\n${lines.join("")}`;
  return { name: "keys.yaml", text, parse: async (edited) => (await readDocument(edited, prefix)) ?? values };
}

/** Editors end a file with a newline. It becomes part of the value only if the old value ended with one. */
function valueDraft(key: string, values: Values): Draft {
  const text = values.get(key) ?? "";
  const parse = (bytes: Uint8Array): Values => {
    const edited = textOf(bytes);
    return edited === text ? values : new Map([[key, text.endsWith("\n") ? edited : edited.replace(/\n$/, "")]]);
  };
  return { name: `value${/\.\w{1,8}$/.exec(key)?.[0] ?? ".txt"}`, text, parse };
}

/** A shell runs the editor, because the variable may hold flags, as in `code --wait`. */
async function runEditor(path: string): Promise<void> {
  const isWindows = process.platform === "win32";
  const editor = variable(process.env, "VISUAL") ?? variable(process.env, "EDITOR") ?? (isWindows ? "notepad" : "vi");
  const exec = /^\w+=|^exec |[;&|(\n]|^:/.test(editor) ? "" : "exec "; // a signal must reach the editor, and not only its shell
  const status = await runChild(isWindows ? `${editor} "${path}"` : ["sh", "-c", `${exec}${editor} "$1"`, "sh", path]);
  if (status !== EXIT.ok) {
    throw refusal(`the editor ended with status ${status}; nothing was written`, "another editor in VISUAL or EDITOR");
  }
}
