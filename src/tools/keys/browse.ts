/** `ls` and `tree`: keys as folders, split at slashes. Each listing must show one revision. */

import { counted } from "../../base/quantities.js";
import type { Caller } from "../../client/calls/caller.js";
import { readPages } from "../../client/store/reads.js";
import { KV, type RangeResponse } from "../../client/wire/etcd.js";
import { FIRST_KEY, prefixSpan } from "../../client/wire/keys.js";
import { isSet, numberFlag } from "../../terminal/flags.js";
import { note, print } from "../../terminal/output/print.js";
import { renderTextTable } from "../../terminal/output/table.js";
import { bytesOf, printable, textOf } from "../../terminal/output/text.js";
import { storeCommand } from "../common/job.js";
import type { Values } from "./changes.js";
import { partsOf, type Spans, withinRights } from "./readable.js";

const PAGE_KEYS = 500;
const PREFIX = { "[prefix]": "the beginning of the keys, such as app/ (default: all keys)" };
/** The flag of commands that can read the past. */
export const REV_FLAG = { "--rev <revision>": "read the store as it was at this revision" };

/** Reads no values, and skips over large folders. */
export const ls = storeCommand({
  name: "ls",
  summary: "list keys and folders (prefixes that end in /), with each folder's key count",
  args: PREFIX,
  flags: REV_FLAG,
  formats: ["simple", "json"],
  async run({ args: [prefix = ""], flags, caller, show }) {
    const level = await readLevel(caller, prefix, { at: numberFlag(flags, "rev", 1), onNarrowed: noteNarrowed });
    const lines = await levelLines(level, prefix);
    await show({
      simple: () => lines,
      json: () => Array.from(level, ([path, count]) => (isFolder(path, prefix) ? { prefix: path, count } : { key: path })),
    });
  },
});

/** The result of `readLevel` as `ls` shows it. */
export async function levelLines(level: ReadonlyMap<string, number>, prefix: string): Promise<readonly string[]> {
  const [first, ...rest] = Array.from(level, ([path, count]) => [
    printable(path.slice(folderOf(prefix).length) || "."),
    isFolder(path, prefix) ? counted(count, "key") : "",
  ]);
  return first === undefined ? [] : [(await renderTextTable(first, rest)).trimEnd()];
}

/** Reads all keys of the prefix into memory. */
export const tree = storeCommand({
  name: "tree",
  summary: "show all levels of keys with their values",
  args: PREFIX,
  flags: { ...REV_FLAG, "--keys-only": "leave out the values" },
  async run({ args: [prefix = ""], flags, caller }) {
    const keysOnly = isSet(flags, "keysOnly");
    const read = (spans: Spans): Promise<Values> => readValuesIn(caller, spans, keysOnly, numberFlag(flags, "rev", 1));
    const values = await withinRights(caller, prefixSpan(bytesOf(prefix)), read, noteNarrowed);
    await print([...treeLines(treeOf(values, folderOf(prefix)), !keysOnly), counted(values.size, "key")]);
  },
});

type LevelOptions = { at?: number | undefined; enough?: number; signal?: AbortSignal; onNarrowed?: (user: string) => void };

/**
 * The keys and folders directly below `prefix`, by their full paths, with the number of keys in each. It has only what the user may read,
 * and stops once it has `enough`.
 */
export function readLevel(caller: Caller, prefix: string, options: LevelOptions): Promise<Map<string, number>> {
  return withinRights(caller, prefixSpan(bytesOf(prefix)), (spans) => readLevelIn(caller, prefix, spans, options), options.onNarrowed);
}

async function readLevelIn(caller: Caller, prefix: string, spans: Spans, options: LevelOptions): Promise<Map<string, number>> {
  const { enough = Number.POSITIVE_INFINITY, signal } = options;
  const level = new Map<string, number>();
  const add = (path: string, count: number): void => void level.set(path, (level.get(path) ?? 0) + count);
  let revision = options.at;
  for (const span of spans) {
    for (let rest: Spans[number] | undefined = span; rest !== undefined && level.size < enough; ) {
      const { header, kvs, more }: RangeResponse = await caller.read(
        KV.range,
        { ...rest, revision, keysOnly: true, limit: PAGE_KEYS },
        { signal },
      );
      revision ??= header.revision;
      const paths = kvs.map(({ key }) => textOf(key)).map((key) => key.slice(0, key.indexOf("/", prefix.length) + 1) || key);
      for (const path of paths) {
        add(path, 1);
      }
      const [last, lastKey] = [paths.at(-1), kvs.at(-1)?.key];
      if (!more || last === undefined || lastKey === undefined) {
        break;
      }
      const next = Buffer.concat([lastKey, FIRST_KEY]);
      const end = isFolder(last, prefix) ? prefixSpan(bytesOf(last)).rangeEnd : next;
      for (const skipped of partsOf(span, [{ key: next, rangeEnd: end }])) {
        add(last, (await caller.read(KV.range, { ...skipped, revision, countOnly: true }, { signal })).count);
      }
      [rest] = partsOf(span, [{ key: end, rangeEnd: FIRST_KEY }]);
    }
  }
  return level;
}

async function readValuesIn(caller: Caller, spans: Spans, keysOnly: boolean, at: number | undefined): Promise<Values> {
  const values = new Map<string, string>();
  let revision = at;
  for (const span of spans) {
    for await (const page of readPages(caller, { ...span, keysOnly }, { at: revision })) {
      revision = page.revision;
      for (const { key, value } of page.pairs) {
        values.set(textOf(key), textOf(value));
      }
    }
  }
  return values;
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

/** A key, a folder, or both if a key ends with a slash. */
type Node = { readonly name: string; value?: string; readonly children: Map<string, Node> };

function treeOf(values: Values, folder: string): Node {
  const root: Node = { name: folder || ".", children: new Map() };
  for (const [key, value] of values) {
    let node = root;
    for (const name of key.slice(folder.length).match(/[^/]*\/|[^/]+/g) ?? []) {
      const child = node.children.get(name) ?? { name, children: new Map() };
      node.children.set(name, child);
      node = child;
    }
    node.value = value;
  }
  return root;
}

function* treeLines(root: Node, showsValues: boolean): Generator<string> {
  const open = [{ node: root, branch: "", indent: "" }];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const { node, branch, indent } = next;
    yield branch + printable(node.name) + (showsValues && node.value !== undefined ? ` = ${printable(node.value)}` : "");
    for (const [fromEnd, child] of [...node.children.values()].reverse().entries()) {
      open.push({ node: child, branch: indent + (fromEnd === 0 ? "└─ " : "├─ "), indent: indent + (fromEnd === 0 ? "   " : "│  ") });
    }
  }
}
