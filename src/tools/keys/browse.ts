/** `ls` and `tree`: keys as folders, split at slashes. Each listing must show one revision. */

import { hasPrefix } from "../../base/compare-bytes.ts";
import { counted } from "../../base/quantities.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { readPages } from "../../client/store/reads.ts";
import { type KeyValue, KV } from "../../client/wire/etcd.ts";
import { FIRST_KEY, prefixSpan } from "../../client/wire/keys.ts";
import { type Flags, isSet, numberFlag, textFlag } from "../../terminal/flags.ts";
import { note, print, printWith } from "../../terminal/output/print.ts";
import { renderTextTable } from "../../terminal/output/table.ts";
import { bytesOf, printable, textOf } from "../../terminal/output/text.ts";
import type { Command } from "../frame/command.ts";
import { printJsonList } from "./json-list.ts";
import { KeyTree } from "./key-tree.ts";
import { partsOf, type Spans, withinRights } from "./readable.ts";
import { Room } from "./room.ts";

/** The two calls that skip a folder take about as long as reading this many keys. */
const SKIP_KEYS = 2000;
/** A folder is skipped once this many of its keys were read. After a skip that has not paid, it takes `SKIP_KEYS`. */
const LARGE_KEYS_FIRST = 100;
/** Keys without values are short, and the objects of a longer page would outlive a collection. */
const LEVEL_PAGE_BYTES = 256 * 1024;
/** A longer level is printed in parts, each with its own width of the first column. */
const PART_NAMES = 10_000;
const SLASH = 0x2f;
const PREFIX = { "[prefix]": "the beginning of the keys, such as app/ (default: all keys)" };
/** The flag of commands that can read the past. */
export const REV_FLAG = { "--rev <revision>": "read the store as it was at this revision" };

/** Reads no values, and skips over large folders. */
export const ls: Command = {
  name: "ls",
  needs: "store",
  summary: "list keys and folders (prefixes that end in /), with each folder's key count",
  args: PREFIX,
  flags: REV_FLAG,
  formats: ["simple", "json"],
  async run({ args: [prefix = ""], flags, caller }) {
    const parts = readParts(caller, prefix, { at: numberFlag(flags, "rev", 1), onNarrowed: noteNarrowed });
    if (textFlag(flags, "writeOut") === "json") {
      return await printJsonList(asJson(parts, prefix));
    }
    for await (const part of parts) {
      await print(await levelLines(part, prefix));
    }
  },
};

async function* asJson(parts: AsyncIterable<Level>, prefix: string): AsyncGenerator<readonly object[], void> {
  for await (const part of parts) {
    yield Array.from(part, ([path, count]) => (isFolder(path, prefix) ? { prefix: path, count } : { key: path }));
  }
}

/** The result of `readLevel` as `ls` shows it. */
export async function levelLines(level: Level, prefix: string): Promise<readonly string[]> {
  const [first, ...rest] = Array.from(level, ([path, count]) => [
    printable(path.slice(folderOf(prefix).length) || "."),
    isFolder(path, prefix) ? counted(count, "key") : "",
  ]);
  return first === undefined ? [] : [(await renderTextTable(first, rest)).trimEnd()];
}

/** Reads all keys of the prefix into memory. */
export const tree: Command = {
  name: "tree",
  needs: "store",
  summary: "show all levels of keys with their values",
  args: PREFIX,
  flags: { ...REV_FLAG, "--keys-only": "leave out the values" },
  async run({ args: [prefix = ""], flags, caller }) {
    const read = (spans: Spans): Promise<KeyTree> => readTree(caller, prefix, spans, flags);
    const keys = await withinRights(caller, prefixSpan(bytesOf(prefix)), read, noteNarrowed);
    await printWith(...keys.lines());
    await print([counted(keys.keyCount, "key")]);
  },
};

/** The number of keys in each key or folder, by its full path. */
type Level = ReadonlyMap<string, number>;
type LevelOptions = { at?: number | undefined; enough?: number; signal?: AbortSignal; onNarrowed?: (user: string) => void };

/** The keys and folders directly below `prefix`. It has only what the user may read, and stops once it has `enough`. */
export async function readLevel(caller: Caller, prefix: string, options: LevelOptions): Promise<Level> {
  const room = new Room({ itemBytes: 600, remedy: "synod ls, which has no limit" });
  const level = new Map<string, number>();
  for await (const part of readParts(caller, prefix, options)) {
    for (const [path, count] of part) {
      room.take(3 * path.length);
      level.set(path, count);
    }
    if (options.enough !== undefined) {
      break;
    }
  }
  return level;
}

/** Only the first part is read again with fewer rights, since a later one would repeat what was printed. */
async function* readParts(caller: Caller, prefix: string, options: LevelOptions): AsyncGenerator<Level, void> {
  const begin = async (spans: Spans) => {
    const rest = readPartsIn(caller, prefix, spans, options);
    return { first: await rest.next(), rest };
  };
  const { first, rest } = await withinRights(caller, prefixSpan(bytesOf(prefix)), begin, options.onNarrowed);
  yield first.value ?? new Map();
  yield* rest;
}

async function* readPartsIn(caller: Caller, prefix: string, spans: Spans, options: LevelOptions): AsyncGenerator<Level, undefined> {
  const { enough = PART_NAMES, signal } = options;
  const prefixBytes = bytesOf(prefix).length;
  let level = new Map<string, number>();
  let { at } = options;
  let largeKeys = LARGE_KEYS_FIRST;
  const open = spans.toReversed();
  for (let span = open.pop(); span !== undefined; span = open.pop()) {
    const pages = readPages(caller, { ...span, keysOnly: true }, { at, signal, pageBytes: LEVEL_PAGE_BYTES });
    for await (const { pairs, revision, more } of pages) {
      at = revision;
      const path = countInto(level, pairs, prefixBytes);
      const lastKey = pairs.at(-1)?.key;
      const seen = level.get(path) ?? 0;
      if (level.size > enough && level.delete(path)) {
        yield level; // without the last folder, which may go on
        level = new Map([[path, seen]]);
      }
      if (more && lastKey !== undefined && seen >= largeKeys) {
        const { rangeEnd } = prefixSpan(bytesOf(path));
        const [skipped] = partsOf(span, [{ key: Buffer.concat([lastKey, FIRST_KEY]), rangeEnd }]);
        const count =
          skipped === undefined ? 0 : (await caller.read(KV.range, { ...skipped, revision, countOnly: true }, { signal })).count;
        level.set(path, seen + count);
        largeKeys = count < SKIP_KEYS ? SKIP_KEYS : largeKeys;
        open.push(...partsOf(span, [{ key: rangeEnd, rangeEnd: FIRST_KEY }]));
        break;
      }
    }
  }
  yield level;
}

/** Counts each key under its own path or that of its folder, and gives the last path. */
function countInto(level: Map<string, number>, pairs: readonly KeyValue[], prefixBytes: number): string {
  let path = "";
  for (let at = 0; at < pairs.length;) {
    const from = at++;
    const { key } = pairs[from] as KeyValue;
    const folderBytes = key.indexOf(SLASH, prefixBytes) + 1;
    const name = folderBytes === 0 ? key : key.subarray(0, folderBytes);
    while (folderBytes > 0 && at < pairs.length && hasPrefix((pairs[at] as KeyValue).key, name)) {
      at++;
    }
    path = textOf(name);
    level.set(path, (level.get(path) ?? 0) + at - from);
  }
  return path;
}

async function readTree(caller: Caller, prefix: string, spans: Spans, flags: Flags): Promise<KeyTree> {
  const keysOnly = isSet(flags, "keysOnly");
  const keys = new KeyTree(bytesOf(folderOf(prefix)));
  let at = numberFlag(flags, "rev", 1);
  for (const span of spans) {
    for await (const { pairs, revision } of readPages(caller, { ...span, keysOnly }, { at })) {
      at = revision;
      for (const { key, value } of pairs) {
        keys.add(key, keysOnly ? undefined : value);
      }
    }
  }
  return keys;
}

/** The remark on a listing that leaves keys out. */
export function narrowedText(user: string): string {
  return `Only the keys that ${printable(user)} may read are shown.`;
}

function noteNarrowed(user: string): void {
  note(narrowedText(user));
}

function isFolder(path: string, prefix: string): boolean {
  return path.endsWith("/") && path !== prefix;
}

/** The prefix up to its last slash. Names are shown without it. */
function folderOf(prefix: string): string {
  return prefix.slice(0, prefix.lastIndexOf("/") + 1);
}
