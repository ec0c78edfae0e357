/** `history` and `diff`: the past of keys, as far back as the last compaction. It must never hide that older versions are gone. */
import { readHistory } from "../../client/store/reads.ts";
import type { KeyValue } from "../../client/wire/etcd.ts";
import { prefixSpan } from "../../client/wire/keys.ts";
import { badArgument, type CliError, refusal } from "../../terminal/errors.ts";
import { type Flags, numberFlag, textFlag } from "../../terminal/flags.ts";
import { type Change, changeLine } from "../../terminal/output/change.ts";
import { JsonList } from "../../terminal/output/go.ts";
import { note, printEach, printJson } from "../../terminal/output/print.ts";
import { bytesOf, printable, textOf } from "../../terminal/output/text.ts";
import type { Command } from "../frame/command.ts";
import { readChanges } from "./changes.ts";

/** Goes back to the creation of the key. */
export const history: Command = {
  name: "history",
  needs: "store",
  summary: "show the earlier values of a key, newest first",
  args: { "<key>": "the key" },
  flags: { "--rev <revision>": "begin at this revision; needed for a deleted key", "--limit <n>": "show at most this many versions" },
  formats: ["simple", "json"],
  notes: "The columns are revision, version and value.",
  async run({ args: [key = ""], flags, caller, show }) {
    const limit = numberFlag(flags, "limit", 1);
    const found: KeyValue[] = [];
    for await (const { pairs } of readHistory(caller, bytesOf(key), { at: numberFlag(flags, "rev", 1), limit })) {
      found.push(...pairs);
    }
    if (found.length === 0) {
      throw absent(key);
    }
    const versions = found.map(({ modRevision, version, value }) => ({ revision: modRevision, version, value: textOf(value) }));
    await show({
      simple: () =>
        versions.map(
          ({ revision, version, value }) => `${String(revision).padStart(7)}  v${String(version).padEnd(4)} ${printable(value)}`,
        ),
      json: () => versions,
    });
    if (found.length !== limit && found.at(-1)?.version !== 1) {
      note("Older versions were compacted.");
    }
  },
};

/** The exit status is 0 whether or not anything changed. */
export const diff: Command = {
  name: "diff",
  needs: "store",
  summary: "show how keys have changed since a revision",
  args: { "[prefix]": "the beginning of the keys (default: all keys)" },
  flags: { "--rev <revision>": "the revision to compare with (required)", "--to <revision>": "the later revision (default: the newest)" },
  formats: ["simple", "json"],
  async run({ args: [prefix = ""], flags, caller }) {
    const span = prefixSpan(bytesOf(prefix));
    const differences = readChanges(caller, span, [requiredRevision(flags), numberFlag(flags, "to", 1)]);
    if (textFlag(flags, "writeOut") === "simple") {
      for await (const page of differences) {
        await printEach(page, changeLine);
      }
      return;
    }
    const pages: Array<readonly Change[]> = [];
    for await (const page of differences) {
      pages.push(page);
    }
    await printJson(new JsonList(pages.flat(), (change) => JSON.stringify(change)));
  },
};

function requiredRevision(flags: Flags): number {
  const revision = numberFlag(flags, "rev", 1);
  if (revision === undefined) {
    throw badArgument("--rev is missing", "synod history KEY\nshows the revisions of a key");
  }
  return revision;
}

export function absent(key: string | undefined): CliError {
  return refusal(`the key '${key}' does not exist`, "--rev with a revision at which it existed");
}
