/** What `compare` knows of a store: read from the store itself, or from a file that was saved earlier. It must never hold a value. */
import type { Caller } from "../client/calls/caller.ts";
import { readPages } from "../client/store/reads.ts";
import { type KeyValue, KV, Lease } from "../client/wire/etcd.ts";
import { idOf, prefixSpan } from "../client/wire/keys.ts";
import { badInput, fileFailure, refusal } from "../terminal/errors.ts";
import { decodeLines } from "../terminal/input/decode.ts";
import { bytesOf } from "../terminal/output/text.ts";
import { writeWhole } from "../terminal/output/whole-file.ts";
import { inGroups } from "./in-groups.ts";

/** One key. `key` is its `idOf`, `value` a SHA-256 hash, `lease` an id in hex. */
export type Item = {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: string;
};

/** The keys of a prefix at one revision. */
export type Inventory = {
  readonly prefix: string;
  readonly revision: number;
  /** The granted seconds of each lease, by its id. Leases belong to no prefix, so only the whole store has any. */
  readonly leases: Readonly<Record<string, number>>;
  /** In the order of their keys. */
  readonly items: AsyncIterator<Item, void> & AsyncIterable<Item>;
};

/** A file has a line of JSON for the head, one for each item, and `END`. */
const FORMAT = "synod compare 1";
const END = '"end"';
const WRITE_CHARACTERS = 65_536;
/** etcd counts all remaining keys for each page, so small pages make a large store slow to read. */
const PAGE_BYTES = 8 * 1024 * 1024;
/** A follower of etcd forwards each open question about a lease to its leader over a connection of its own. */
const LEASE_CALLS_MAX = 16;

/** The newest revision of the store. */
export async function revisionOf(caller: Pick<Caller, "read">, prefix: string): Promise<number> {
  return (await caller.read(KV.range, { key: prefixSpan(bytesOf(prefix)).key, countOnly: true })).header.revision;
}

/** The store's keys at `revision`, and the leases that it has now. */
export async function takeInventory(caller: Pick<Caller, "read">, prefix: string, revision: number): Promise<Inventory> {
  const ids = prefix === "" ? (await caller.read(Lease.leases, {})).leases : [];
  const times = await inGroups(ids, LEASE_CALLS_MAX, ({ id }) => caller.read(Lease.timeToLive, { id }));
  const leases = Object.fromEntries(times.filter(({ grantedTtl }) => grantedTtl > 0).map(({ id, grantedTtl }) => [hexId(id), grantedTtl]));
  return { prefix, revision, leases, items: itemsOf(caller, prefix, revision) };
}

/** The keys of a prefix at the revision `at`. */
export async function* itemsOf(caller: Pick<Caller, "read">, prefix: string, at: number): AsyncGenerator<Item, void> {
  for await (const { pairs } of readPages(caller, prefixSpan(bytesOf(prefix)), { at, pageBytes: PAGE_BYTES })) {
    for (const pair of pairs) {
      yield itemOf(pair);
    }
  }
}

export function itemOf({ key, value, createRevision, modRevision, version, lease }: KeyValue): Item {
  const hash = process.getBuiltinModule("node:crypto").createHash("sha256").update(value).digest("base64");
  return { key: idOf(key), value: hash, createRevision, modRevision, version, lease: hexId(lease) };
}

/** The id of a lease as commands show it. */
export function hexId(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

/** Replaces only a file of this kind, and only when the new one is whole. Resolves to the number of keys. */
export async function saveInventory({ items, ...head }: Inventory, path: string, signal?: AbortSignal): Promise<number> {
  const { stat } = process.getBuiltinModule("node:fs/promises");
  const existing = await stat(path).catch(() => undefined);
  if (existing !== undefined && !(existing.isFile() && (existing.size === 0 || (await isInventory(path).catch(() => false))))) {
    throw refusal(`${path} exists, and was not written by compare --save`, "another file name");
  }
  let count = 0;
  async function* pieces(): AsyncGenerator<string> {
    let piece = `${JSON.stringify({ format: FORMAT, ...head })}\n`;
    for await (const item of items) {
      signal?.throwIfAborted();
      count++;
      piece += `${JSON.stringify(item)}\n`;
      if (piece.length >= WRITE_CHARACTERS) {
        yield piece;
        piece = "";
      }
    }
    yield `${piece}${END}\n`;
  }
  try {
    await writeWhole(path, pieces());
  } catch (error) {
    throw error instanceof Error && "syscall" in error
      ? fileFailure(`${path} cannot be written`, error, "a directory that exists, may be written and has room")
      : error;
  }
  return count;
}

async function isInventory(path: string): Promise<boolean> {
  const { next, close } = await openLines(path);
  return (await next().finally(close))?.format === FORMAT;
}

/** Throws a `CliError` if the file is of another kind. Its items throw one if it is damaged or cut short. */
export async function loadInventory(path: string): Promise<Inventory> {
  const { next, close } = await openLines(path);
  const head = await next();
  if (head?.format !== FORMAT) {
    close();
    throw badInput(`${path} was not written by compare --save`, "synod compare --save FILE\non the first store");
  }
  async function* items(): AsyncGenerator<Item, void> {
    try {
      for (let item = await next(); item !== "end"; item = await next()) {
        if (typeof item?.key !== "string") {
          throw badInput(`${path} is damaged or cut short`, "a new copy of the file");
        }
        yield item;
      }
    } finally {
      close();
    }
  }
  return { prefix: String(head.prefix), revision: Number(head.revision), leases: { ...head.leases }, items: items() };
}

/** It uses no FileHandle: a command that fails may never read the items, and Node ends a process that drops an open one. */
async function openLines(path: string) {
  const stream = process.getBuiltinModule("node:fs").createReadStream(path);
  await process
    .getBuiltinModule("node:events")
    .once(stream, "open")
    .catch((error: unknown) => Promise.reject(fileFailure(`${path} cannot be read`, error, "another path")));
  const lines = decodeLines(stream, path);
  const next = async () => {
    try {
      return JSON.parse((await lines.next()).value ?? "");
    } catch {
      return undefined; // the callers say what was expected
    }
  };
  return { next, close: (): void => void stream.destroy() };
}
