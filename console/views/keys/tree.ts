/**
 * The keys as a tree of folders, of which the page has loaded a part. Pure: answers of the server go in, rows come out.
 * It must never lose a place: a newer answer replaces just the stretch of keys that it covers.
 */
import type { KeyEntry } from "../../../src/api/gen/keyspace_pb.ts";
import { foldersOf, type KeyName, nameOf, ROOT } from "../../parts/key-name.ts";

/** A key, or a folder with the sums of its keys. */
export type Entry = {
  /** The whole key, or the beginning that all keys of the folder have. */
  readonly name: KeyName;
  /** Undefined for a key. `atLeast`: there are more. */
  readonly folder: { readonly keys: number; readonly atLeast: boolean } | undefined;
  /** Of a key's value; of a folder, as a quota counts it. */
  readonly sizeBytes: number;
  readonly revision: number;
  /** 0n: none. */
  readonly lease: bigint;
  readonly isDeleted: boolean;
};

/** A stretch of a folder: its entries from the key `from` on, and before `next`. ROOT stands for the folder's start, and for its end. */
export type Listing = { readonly from: KeyName; readonly entries: readonly Entry[]; readonly next: KeyName };
/** The loaded stretch of each folder. */
export type Listings = ReadonlyMap<KeyName, Listing>;

export function entryOf(prefix: KeyName, { name, keys, atLeast, valueBytes, liveBytes, revision, lease, deleted }: KeyEntry): Entry {
  const whole = `${prefix}${nameOf(name)}` as KeyName;
  return {
    name: whole,
    folder: whole.endsWith("/") && (keys > 0n || atLeast) ? { keys: Number(keys), atLeast } : undefined,
    sizeBytes: Number(liveBytes ?? valueBytes),
    revision: Number(revision),
    lease,
    isDeleted: deleted,
  };
}

/** The listing with the stretch of `page` as the page has it. A page that does not touch the listing replaces it. */
export function merged(old: Listing | undefined, page: Listing): Listing {
  if (old === undefined || page.from < old.from || (old.next !== ROOT && page.from > old.next)) {
    return page;
  }
  const before = old.entries.filter(({ name }) => name < page.from);
  const behind = page.next === ROOT ? [] : old.entries.filter((entry) => isBehind(entry, page.next));
  return { from: old.from, entries: [...before, ...page.entries, ...behind], next: behind.length === 0 ? page.next : old.next };
}

/** Whether an entry is not before the key `next`, which may be the first one in its folder. */
function isBehind({ name, folder }: Entry, next: KeyName): boolean {
  return name >= next || (folder !== undefined && next.startsWith(name));
}

/** A row of the tree, in the folder `prefix`. "earlier" and "more" stand for the parts of that folder before and behind its listing. */
export type Row = { readonly depth: number; readonly prefix: KeyName } & (
  | { readonly kind: "entry"; readonly entry: Entry; readonly isOpen: boolean }
  | { readonly kind: "earlier" | "more" }
);

/** All rows of the tree in order, folders in `open` with what is in them. */
export function rowsOf(listings: Listings, open: ReadonlySet<KeyName>): readonly Row[] {
  const rows: Row[] = [];
  const stack = [{ prefix: ROOT, at: 0 }];
  for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
    const { prefix } = top;
    const depth = stack.length - 1;
    const listing = listings.get(prefix);
    if (top.at === 0 && listing !== undefined && listing.from !== ROOT) {
      rows.push({ kind: "earlier", prefix, depth });
    }
    const entry = listing?.entries[top.at++];
    if (entry === undefined) {
      if (listing?.next !== ROOT) {
        rows.push({ kind: "more", prefix, depth });
      }
      stack.pop();
      continue;
    }
    const isOpen = entry.folder !== undefined && open.has(entry.name);
    rows.push({ kind: "entry", entry, isOpen, depth, prefix });
    if (isOpen) {
      stack.push({ prefix: entry.name, at: 0 });
    }
  }
  return rows;
}

/** The places of rows that are drawn, [from, end). There is room for all of them, also where the rows end earlier. */
export type Viewport = { readonly from: number; readonly end: number };

/** What to ask for: `limit` entries of the folder `prefix`, from the key `from` on. */
export type Stretch = { readonly prefix: KeyName; readonly from: KeyName; readonly limit: number };

/** The entries that are loaded at once where a listing has to grow. */
export const PAGE_ENTRIES = 500;

/**
 * The stretches of folders in which a change would show in the viewport. A new key may come between any two rows. So they begin right behind
 * the row above the viewport, and each is long enough to fill it.
 */
export function stretchesOf(listings: Listings, rows: readonly Row[], viewport: Viewport): readonly Stretch[] {
  const [above, below] = [rows[viewport.from - 1], rows[viewport.end]];
  const shown = rows.slice(viewport.from, viewport.end);
  const startOf = (prefix: KeyName): KeyName => listings.get(prefix)?.from ?? ROOT;
  const starts = new Map<KeyName, KeyName>();
  let prefix = ROOT;
  for (const folder of foldersOf(above?.prefix ?? ROOT)) {
    if (below?.prefix.startsWith(folder) !== true) {
      starts.set(prefix, behindFolder(folder));
    }
    prefix = folder;
  }
  if (above?.kind === "entry") {
    const { name, folder } = above.entry;
    starts.set(prefix, folder === undefined ? (`${name}\0` as KeyName) : behindFolder(name));
  } else if (above?.kind !== "more") {
    starts.set(prefix, startOf(prefix));
  }
  for (const row of [above, ...shown]) {
    if (row?.kind === "entry" && row.isOpen) {
      starts.set(row.entry.name, startOf(row.entry.name));
    }
  }
  const growing = new Set(shown.flatMap((row) => (row.kind === "more" ? [row.prefix] : [])));
  return [...starts].map(([prefix, from]) => ({ prefix, from, limit: growing.has(prefix) ? PAGE_ENTRIES : viewport.end - viewport.from }));
}

/** The first name behind all keys of a folder: "0" follows "/". */
export function behindFolder(folder: KeyName): KeyName {
  return `${folder.slice(0, -1)}0` as KeyName;
}
