/** `history` and `diff`: the past of keys, as far back as the last compaction. It must never hide that older versions are gone. */
import { readHistory } from "../../client/store/reads.ts";
import { prefixSpan } from "../../client/wire/keys.ts";
import { badArgument, type CliError, refusal } from "../../terminal/errors.ts";
import { type Flags, numberFlag, textFlag } from "../../terminal/flags.ts";
import { changeLine } from "../../terminal/output/change.ts";
import { type Line, note, printEach } from "../../terminal/output/print.ts";
import { isTerminal } from "../../terminal/output/screen.ts";
import { bytesOf, printable, textOf } from "../../terminal/output/text.ts";
import type { Command } from "../frame/command.ts";
import { readChanges } from "./changes.ts";
import { printJsonList } from "./json-list.ts";
import type { Written } from "./written.ts";

type Version = Partial<Written> & { readonly revision: number; readonly version: number; readonly value: string };

/** Goes back to the creation of the key. */
export const history: Command = {
  name: "history",
  needs: "store",
  summary: "show the earlier values of a key, newest first",
  args: { "<key>": "the key" },
  flags: { "--rev <revision>": "begin at this revision; needed for a deleted key", "--limit <n>": "show at most this many versions" },
  formats: ["simple", "table", "json"],
  notes: `The columns are revision, version and value. On a terminal, or with -w table, the time in UTC comes before the value.
A server knows the times since its start, older ones less exactly. etcd knows none.
In JSON, a write lies between writtenAfter and writtenBefore; null is unknown.`,
  async run({ args: [key = ""], flags, caller }) {
    const limit = numberFlag(flags, "limit", 1);
    const { WriteTimes, writtenText } = await import("./written.ts");
    const hasTimes = isTerminal() || ["table", "json"].includes(textFlag(flags, "writeOut") ?? "");
    const times = hasTimes ? new WriteTimes(caller, bytesOf(key), limit) : undefined;
    let [count, oldest] = [0, 0];
    async function* versions(): AsyncGenerator<readonly Version[], void> {
      for await (const { pairs } of readHistory(caller, bytesOf(key), { at: numberFlag(flags, "rev", 1), limit })) {
        count += pairs.length;
        oldest = pairs.at(-1)?.version ?? oldest;
        for (const { modRevision: revision, version, value } of pairs) {
          yield [{ revision, version, value: textOf(value), ...(await times?.of(revision)) }];
        }
      }
      if (count === 0) {
        throw absent(key);
      }
    }
    await printPages(versions(), (one) => versionLine(one, hasTimes ? `${writtenText(one)}  ` : ""), flags);
    if (count !== limit && oldest !== 1) {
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
    await printPages(differences, changeLine, flags);
  },
};

async function printPages<T extends object>(pages: AsyncIterable<readonly T[]>, lineOf: (item: T) => Line, flags: Flags): Promise<void> {
  if (textFlag(flags, "writeOut") === "json") {
    return await printJsonList(pages);
  }
  for await (const page of pages) {
    await printEach(page, lineOf);
  }
}

function versionLine({ revision, version, value }: Version, time: string): string {
  return `${String(revision).padStart(7)}  v${String(version).padEnd(4)} ${time}${printable(value)}`;
}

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
