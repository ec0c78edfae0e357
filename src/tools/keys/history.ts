/** `history`, `diff` and `revert`: the past of keys, as far back as the last compaction. It must never hide that older versions are gone. */
import { StoreError } from "../../client/error.js";
import { readHistory } from "../../client/store/reads.js";
import type { KeyValue } from "../../client/wire/etcd.js";
import { prefixSpan } from "../../client/wire/keys.js";
import { shellWord } from "../../terminal/as-typed.js";
import { badArgument, type CliError, refusal } from "../../terminal/errors.js";
import { type Flags, isSet, numberFlag, textFlag } from "../../terminal/flags.js";
import { type Change, changeLine, DRY_RUN_FLAG } from "../../terminal/output/change.js";
import { JsonList } from "../../terminal/output/go.js";
import { note, printEach, printJson } from "../../terminal/output/print.js";
import { bytesOf, printable, textOf } from "../../terminal/output/text.js";
import { explainRequest } from "../common/connect/failures.js";
import { flagsAgain } from "../common/connect/flags-again.js";
import { settingLookup } from "../common/connect/options.js";
import { type Job, storeCommand } from "../common/job.js";
import { changeOf, readDifferences, readPairs } from "./changes.js";
import { type Edit, writeIfUnchanged } from "./edit.js";
import { spanOf } from "./requests.js";

/** Goes back to the creation of the key. */
export const history = storeCommand({
  name: "history",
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
});

/** The exit status is 0 whether or not anything changed. */
export const diff = storeCommand({
  name: "diff",
  summary: "show how keys have changed since a revision",
  args: { "[prefix]": "the beginning of the keys (default: all keys)" },
  flags: { "--rev <revision>": "the revision to compare with (required)", "--to <revision>": "the later revision (default: the newest)" },
  formats: ["simple", "json"],
  async run({ args: [prefix = ""], flags, caller }) {
    const span = prefixSpan(bytesOf(prefix));
    const differences = readDifferences(caller, span, [requiredRevision(flags), numberFlag(flags, "to", 1)]);
    if (textFlag(flags, "writeOut") === "simple") {
      for await (const page of differences) {
        await printEach(page, (versions) => changeLine(changeOf(versions)));
      }
      return;
    }
    const pages: Array<readonly Change[]> = [];
    for await (const page of differences) {
      pages.push(page.map(changeOf));
    }
    await printJson(new JsonList(pages.flat(), (change) => JSON.stringify(change)));
  },
});

/** A revert is a new write, so a second one undoes the first. */
export const revert = storeCommand({
  name: "revert",
  summary: "give a key its earlier value again",
  args: { "<key>": "the key" },
  flags: {
    "--rev <revision>": "the value at this revision (default: before the last write)",
    "--prefix": "all keys that begin with <key>; needs --rev",
    ...DRY_RUN_FLAG,
  },
  notes: `A key that did not exist then is deleted. Keys that had or have a lease, such as locks, are left alone.
Nothing is written if another client changes one of the keys meanwhile.`,
  async run(job) {
    try {
      await revertBetween(job, await revisionsOf(job));
    } catch (error) {
      throw error instanceof StoreError ? withArchiveHint(error) : error;
    }
  },
});

/** The revisions that a revert leads from and to. */
async function revisionsOf(job: Job): Promise<ReadonlyArray<number | undefined>> {
  const given = isSet(job.flags, "prefix") ? requiredRevision(job.flags) : numberFlag(job.flags, "rev", 1);
  if (given !== undefined) {
    return [undefined, given];
  }
  const [pair] = (await readPairs(job.caller, spanOf(job))).values();
  if (pair === undefined) {
    throw absent(job.args[0]);
  }
  return [pair.modRevision, pair.modRevision - 1];
}

/** A key with a lease belongs to its holder. A restored lock would never be released, and a deleted one would get a second holder. */
async function revertBetween(job: Job, revisions: ReadonlyArray<number | undefined>): Promise<void> {
  const edits: Edit[] = [];
  for await (const page of readDifferences(job.caller, spanOf(job), revisions)) {
    for (const versions of page) {
      const { key, before, after } = versions;
      if (!before?.lease && !after?.lease) {
        edits.push({ ...changeOf(versions), seenRevision: before?.modRevision ?? 0 });
      } else if (isSet(job.flags, "prefix")) {
        note(`Left alone, with a lease then or now: ${printable(key)}`);
      } else {
        const get = `synod get${flagsAgain(settingLookup(job.flags, process.env))}`;
        const hint = `${get} --rev ${revisions[1]} -- ${shellWord(key)}\nshows the earlier value, which you can put yourself`;
        throw refusal(`the key '${key}' had or has a lease, as a lock does; nothing was written`, hint);
      }
    }
  }
  await writeIfUnchanged(job, edits);
}

/** Only `synod` has the command, so the hint must not have the form that `asTyped` rewrites. */
function withArchiveHint(error: StoreError): Error {
  const remedy = error.code === "compacted" ? "a later revision" : error.code === "too-large" ? "fewer keys at a time" : undefined;
  const hint = `${remedy}, or 'archive revert' of the program synod,\nwhich needs an archive, and works at any size and after a compaction`;
  return remedy === undefined ? error : explainRequest(error).with({ hint });
}

function requiredRevision(flags: Flags): number {
  const revision = numberFlag(flags, "rev", 1);
  if (revision === undefined) {
    throw badArgument("--rev is missing", "synod history KEY\nshows the revisions of a key");
  }
  return revision;
}

function absent(key: string | undefined): CliError {
  return refusal(`the key '${key}' does not exist`, "--rev with a revision at which it existed");
}
