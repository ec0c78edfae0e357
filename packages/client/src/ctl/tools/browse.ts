/** `ls` and `tree`: keys as folders, split at slashes. Each listing must show one revision. */
import type { Caller } from "../../calls/caller.js";
import { KV } from "../../wire/etcd.js";
import { FIRST_KEY, prefixSpan } from "../../wire/keys.js";
import { readPairs, type Values, valuesOf } from "../changes.js";
import { isSet, numberFlag } from "../frame/flags.js";
import { storeCommand } from "../job.js";
import { keyCount, print } from "../output/print.js";
import { renderTextTable } from "../output/table.js";
import { bytesOf, printable, textOf } from "../output/text.js";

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
    const level = await readLevel(caller, prefix, { at: numberFlag(flags, "rev", 1) });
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
    isFolder(path, prefix) ? keyCount(count) : "",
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
    const range = { ...prefixSpan(bytesOf(prefix)), keysOnly: isSet(flags, "keysOnly") };
    const values = valuesOf(await readPairs(caller, range, numberFlag(flags, "rev", 1)));
    await print([...treeLines(treeOf(values, folderOf(prefix)), !range.keysOnly), keyCount(values.size)]);
  },
});

/** The keys and folders directly below `prefix`, by their full paths, with the number of keys in each. Stops once it has `enough`. */
export async function readLevel(
  caller: Caller,
  prefix: string,
  options: { at?: number | undefined; enough?: number; signal?: AbortSignal },
): Promise<Map<string, number>> {
  const { at, enough = Number.POSITIVE_INFINITY, signal } = options;
  const level = new Map<string, number>();
  const request = { ...prefixSpan(bytesOf(prefix)), revision: at, keysOnly: true, limit: PAGE_KEYS };
  while (level.size < enough) {
    const { header, kvs, more } = await caller.read(KV.range, request, { signal });
    request.revision ??= header.revision;
    const paths = kvs.map(({ key }) => textOf(key)).map((key) => key.slice(0, key.indexOf("/", prefix.length) + 1) || key);
    for (const path of paths) {
      level.set(path, (level.get(path) ?? 0) + 1);
    }
    const last = paths.at(-1);
    if (!more || last === undefined) {
      break;
    }
    if (isFolder(last, prefix)) {
      const folder = prefixSpan(bytesOf(last));
      level.set(last, (await caller.read(KV.range, { ...folder, revision: request.revision, countOnly: true }, { signal })).count);
      request.key = folder.rangeEnd;
    } else {
      request.key = Buffer.concat([bytesOf(last), FIRST_KEY]);
    }
  }
  return level;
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
