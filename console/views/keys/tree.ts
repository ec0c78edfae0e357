/**
 * The keys as a tree of folders, of which the page has loaded a part. Pure: answers of the server go in, rows come out.
 * It must never lose a place: a newer answer replaces just the stretch of keys that it covers.
 */
import type { KeyEntry } from "../../../src/api/gen/keyspace_pb.js";
import { joined, type KeyName, nameOf, ROOT } from "../../parts/key-name.js";

/** A key, or a folder with the sums of its keys. */
export type Entry = {
  /** The whole key, or the beginning that all keys of the folder have. */
  readonly name: KeyName;
  /** Undefined for a key. `atLeast`: there are more. */
  readonly folder: { readonly keys: number; readonly atLeast: boolean } | undefined;
  readonly valueBytes: number;
  readonly revision: number;
  /** 0n: none. */
  readonly lease: bigint;
  readonly isDeleted: boolean;
  /** When a newer revision of it came, by this browser's clock; 0 while none did. */
  readonly changedMs: number;
};

/** The loaded part of a folder: everything before `next`, which is "" if the folder is complete. */
export type Listing = { readonly entries: readonly Entry[]; readonly next: KeyName };
export type Listings = ReadonlyMap<KeyName, Listing>;

/** One answer: the entries of `prefix` from `from` on up to `next`. */
export type Page = { readonly prefix: KeyName; readonly from: KeyName; readonly entries: readonly Entry[]; readonly next: KeyName };

export function entryOf(prefix: KeyName, { name, keys, atLeast, valueBytes, revision, lease, deleted }: KeyEntry): Entry {
  const whole = joined(prefix, nameOf(name));
  return {
    name: whole,
    folder: whole.endsWith("/") && (keys > 0n || atLeast) ? { keys: Number(keys), atLeast } : undefined,
    valueBytes: Number(valueBytes),
    revision: Number(revision),
    lease,
    isDeleted: deleted,
    changedMs: 0,
  };
}

/** The listing with the stretch of `page` as the page has it. */
export function merged(old: Listing | undefined, page: Page, nowMs: number): Listing {
  if (old === undefined) {
    return { entries: page.entries, next: page.next };
  }
  const before = old.entries.filter(({ name }) => name < page.from);
  const behind = page.next === ROOT ? [] : old.entries.filter((entry) => isBehind(entry, page.next));
  const known = new Map(old.entries.map((entry) => [entry.name, entry]));
  const entries = page.entries.map((entry) => {
    const last = known.get(entry.name);
    const isNews = last === undefined ? isLoaded(old, entry.name) : entry.revision > last.revision;
    return { ...entry, changedMs: isNews ? nowMs : (last?.changedMs ?? 0) };
  });
  const isWhole = page.next === ROOT || old.next === ROOT;
  return { entries: [...before, ...entries, ...behind], next: isWhole ? ROOT : page.next > old.next ? page.next : old.next };
}

function isLoaded({ next }: Listing, name: KeyName): boolean {
  return next === ROOT || name < next;
}

/** Whether an entry is not before the key `next`, which may be the first one in its folder. */
function isBehind({ name, folder }: Entry, next: KeyName): boolean {
  return name >= next || (folder !== undefined && next.startsWith(name));
}

/** A row of the tree. `more`: the rest of a folder, which is loaded when the row comes into view. */
export type Row = { readonly depth: number } & (
  | {
      readonly kind: "entry";
      readonly entry: Entry;
      readonly isOpen: boolean /** The part of the name that is shown. */;
      readonly label: KeyName;
    }
  | ({ readonly kind: "more" } & Rest)
);

/** The part of a folder that is not loaded: from the key `from` on. */
export type Rest = { readonly prefix: KeyName; readonly from: KeyName };

/** All rows of the tree in order, folders in `open` with what is in them. */
export function rowsOf(listings: Listings, open: ReadonlySet<KeyName>): readonly Row[] {
  const rows: Row[] = [];
  const stack = [{ prefix: ROOT, at: 0 }];
  for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
    const { prefix } = top;
    const depth = stack.length - 1;
    const listing = listings.get(prefix);
    const entry = listing?.entries[top.at++];
    if (entry === undefined) {
      if (listing === undefined || listing.next !== ROOT) {
        rows.push({ kind: "more", prefix, from: listing?.next ?? ROOT, depth });
      }
      stack.pop();
      continue;
    }
    const isOpen = entry.folder !== undefined && open.has(entry.name);
    rows.push({ kind: "entry", entry, isOpen, depth, label: entry.name.slice(prefix.length) as KeyName });
    if (isOpen) {
      stack.push({ prefix: entry.name, at: 0 });
    }
  }
  return rows;
}

/** The stretches of folders that `rows` show: what has to be asked for again to see changes in them. */
export function stretchesOf(
  rows: readonly Row[],
): ReadonlyArray<{ readonly prefix: KeyName; readonly from: KeyName; readonly limit: number }> {
  const stretches = new Map<KeyName, { readonly prefix: KeyName; readonly from: KeyName; limit: number }>();
  for (const row of rows) {
    if (row.kind === "entry") {
      const { name } = row.entry;
      const prefix = name.slice(0, name.length - row.label.length) as KeyName;
      const stretch = stretches.get(prefix);
      if (stretch === undefined) {
        stretches.set(prefix, { prefix, from: name, limit: 1 });
      } else {
        stretch.limit++;
      }
    }
  }
  return [...stretches.values()];
}
