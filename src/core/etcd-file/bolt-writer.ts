/**
 * Writes a bbolt database as a stream, holding only one unfinished page for each level of a tree. A page follows the pages below it.
 * The meta pages come first, but name the last page: so the buckets are gone through twice, to measure and to write.
 * Measuring needs only the lengths of the entries.
 */

import { assert } from "../../base/assert.ts";
import { ByteWriter, EMPTY_BYTES } from "../../base/bytes.ts";
import { FieldWriter } from "../../base/field-writer.ts";
import { SLICE_UNITS } from "../../base/slices.ts";
import { utf8Encode } from "../../base/utf8.ts";
import type { Budget } from "../kv/operations/budget.ts";
import {
  BUCKET_FLAG,
  ELEMENT_BYTES,
  type Entry,
  MAGIC,
  META_PAGES,
  metaChecksum,
  NO_FREE_LIST,
  PAGE_HEAD_BYTES,
  PAGE_KIND,
  VERSION,
} from "./bolt-format.ts";

export const PAGE_BYTES = 4096;
/** A leaf takes a further page rather than leave more than this share empty, because etcd's quota counts the whole file. */
const EMPTY_SHARE_MAX = 1 / 8;
/** bbolt panics when it deletes below a branch with fewer children. */
const CHILDREN_MIN = 2;
/** The work for an entry, and the bytes that are written in one unit. */
const ENTRY_UNITS = 0.5;
const BYTES_A_UNIT = 384;

/** An entry whose lengths are known before its bytes. `write` writes the key, and then the value. */
export type Item = { readonly keyBytes: number; readonly valueBytes: number; write(writer: FieldWriter): void };

export function itemOf({ key, value }: Entry): Item {
  return { keyBytes: key.length, valueBytes: value.length, write: (writer) => writer.copy(key).copy(value) };
}

/** Items that follow each other; none for a pause. Each is asked for once, in order, and is valid until the next. */
export type Items = { readonly length: number; at(index: number): Item | undefined };

/** Names in ascending order, with their entries in ascending order. */
export type Buckets = Iterable<readonly [name: string, entries: Iterable<Items>]>;

/** A node, as its parent names it. */
type Child = { readonly key: Uint8Array; readonly page: number };

/** The number of pages that `buckets` take. It pauses about every millisecond. */
export function* measureBolt(buckets: Buckets): Generator<undefined, number> {
  const pages = new Pages(undefined);
  yield* layOut(buckets, pages);
  return pages.count;
}

/** The file, in pieces that are valid until the next. A piece takes about a millisecond, and may be empty. */
export function* writeBolt(buckets: Buckets, pageCount: number): Generator<Uint8Array, void> {
  const out = new ByteWriter();
  for (let page = 0; page < META_PAGES; page++) {
    const fields = new ByteWriter().u32(MAGIC).u32(VERSION).u32(PAGE_BYTES).u32(0);
    fields.u64(pageCount - 1).u64(0);
    fields.big64(NO_FREE_LIST).u64(pageCount).u64(page);
    out.u64(page).u32(PAGE_KIND.meta).u32(0).raw(fields.finish()).big64(metaChecksum(fields.finish()));
    out.zeros((page + 1) * PAGE_BYTES - out.length);
  }
  const pages = new Pages(out);
  for (const _ of layOut(buckets, pages)) {
    yield out.finish();
    out.rewind();
  }
  assert(pages.count === pageCount, "the buckets are the ones that were measured");
  yield out.finish();
}

/** The last page is the root, which lists the buckets. */
function* layOut(buckets: Buckets, pages: Pages): Generator<undefined, void> {
  const root = new Node(pages.isWritten, BUCKET_FLAG);
  const budget = { left: SLICE_UNITS };
  for (const [name, entries] of buckets) {
    const tree = new Tree(pages);
    for (const items of entries) {
      let done = 0;
      do {
        done = tree.addSome(items, done, budget);
        if (budget.left <= 0 || items.length === 0) {
          budget.left = SLICE_UNITS;
          yield;
        }
      } while (done < items.length);
    }
    root.add(itemOf({ key: utf8Encode(name), value: new ByteWriter().u64(tree.finish()).u64(0).finish() }));
  }
  assert(root.bytes <= PAGE_BYTES, "the names of the buckets fit a page");
  pages.place(root, PAGE_KIND.leaf);
}

/** A leaf or a branch that is being filled. */
class Node {
  /** Key length, and value length or child page, of each entry. It keeps its length when the node is emptied. */
  private readonly numbers: number[] = [];
  /** Keys and values; undefined if the node is only measured. */
  readonly data: FieldWriter | undefined;
  readonly flags: number;
  /** With its header and elements. */
  bytes: number = PAGE_HEAD_BYTES;
  count = 0;

  constructor(isWritten: boolean, flags = 0) {
    this.data = isWritten ? new FieldWriter() : undefined;
    this.flags = flags;
  }

  add(item: Item, number = item.valueBytes): void {
    const { data } = this;
    const length = item.keyBytes + item.valueBytes;
    this.numbers[2 * this.count] = item.keyBytes;
    this.numbers[2 * this.count + 1] = number;
    this.count++;
    this.bytes += ELEMENT_BYTES + length;
    if (data !== undefined) {
      const end = data.at + length;
      if (end > data.bytes.length) {
        const before = data.written();
        data.begin(new Uint8Array(2 * end)).copy(before);
      }
      item.write(data);
      assert(data.at === end, "an item has the length that it names");
    }
  }

  /** Empties the node, and returns its first key. That of a measured node has only the right length. */
  clear(): Uint8Array {
    const keyBytes = this.count === 0 ? 0 : (this.numbers[0] as number);
    const key = this.data?.bytes.slice(0, keyBytes) ?? new Uint8Array(keyBytes);
    this.count = 0;
    this.bytes = PAGE_HEAD_BYTES;
    this.data?.begin(this.data.bytes);
    return key;
  }

  writeElements(out: ByteWriter, kind: number): void {
    let offset = this.count * ELEMENT_BYTES;
    for (let at = 0; at < 2 * this.count; at += 2) {
      const keyLength = this.numbers[at] as number;
      const number = this.numbers[at + 1] as number;
      if (kind === PAGE_KIND.leaf) {
        out.u32(this.flags).u32(offset).u32(keyLength).u32(number);
      } else {
        out.u32(offset).u32(keyLength).u64(number);
      }
      offset += keyLength + (kind === PAGE_KIND.leaf ? number : 0) - ELEMENT_BYTES;
    }
  }
}

/** Numbers the pages, and writes them if there is an `out`. */
class Pages {
  count: number = META_PAGES;
  private readonly out: ByteWriter | undefined;

  constructor(out: ByteWriter | undefined) {
    this.out = out;
  }

  get isWritten(): boolean {
    return this.out !== undefined;
  }

  /** Gives `node` its pages, and empties it. */
  place(node: Node, kind: number): Child {
    const { out, count: page } = this;
    const pages = Math.ceil(node.bytes / PAGE_BYTES);
    if (out !== undefined && node.data !== undefined) {
      out.u64(page).u32(kind | (node.count << 16));
      out.u32(pages - 1);
      node.writeElements(out, kind);
      out.raw(node.data.written()).zeros(pages * PAGE_BYTES - node.bytes);
    }
    this.count += pages;
    return { key: node.clear(), page };
  }
}

/** The tree of one bucket, built from the left. */
class Tree {
  private readonly pages: Pages;
  private readonly leaf: Node;
  private readonly branch: Node;
  /** The nodes that have no parent yet, by height. */
  private readonly orphans: { readonly children: Child[]; bytes: number }[] = [];

  constructor(pages: Pages) {
    this.pages = pages;
    this.leaf = new Node(pages.isWritten);
    this.branch = new Node(pages.isWritten);
  }

  /** Adds the items from `from` on, until the budget is used up. Returns the index of the next. */
  addSome(items: Items, from: number, budget: Budget): number {
    let index = from;
    while (index < items.length && budget.left > 0) {
      budget.left -= this.add(items.at(index++) as Item);
    }
    return index;
  }

  /** Returns the work done. */
  private add(item: Item): number {
    const { leaf } = this;
    const bytes = ELEMENT_BYTES + item.keyBytes + item.valueBytes;
    const size = Math.ceil(leaf.bytes / PAGE_BYTES) * PAGE_BYTES;
    if (leaf.bytes + bytes > size && size - leaf.bytes <= size * EMPTY_SHARE_MAX) {
      let child: Child | undefined = this.pages.place(leaf, PAGE_KIND.leaf);
      for (let height = 0; child !== undefined; height++) {
        child = this.adopt(child, height);
      }
    }
    leaf.add(item);
    return ENTRY_UNITS + (this.pages.isWritten ? bytes / BYTES_A_UNIT : 0);
  }

  /** Returns the root page. */
  finish(): number {
    let last = this.pages.place(this.leaf, PAGE_KIND.leaf);
    for (const { children } of this.orphans) {
      last = this.placeBranch([...children, last]);
    }
    return last.page;
  }

  /** Returns the parent of the earlier orphans, if `child` does not fit it. `finish` adds one more, so no child stays alone. */
  private adopt(child: Child, height: number): Child | undefined {
    const level = this.orphans[height] ?? { children: [], bytes: PAGE_HEAD_BYTES };
    const bytes = ELEMENT_BYTES + child.key.length;
    const isFull = level.bytes + bytes > PAGE_BYTES && level.children.length >= CHILDREN_MIN;
    const parent = isFull ? this.placeBranch(level.children.splice(0)) : undefined;
    level.children.push(child);
    level.bytes = (isFull ? PAGE_HEAD_BYTES : level.bytes) + bytes;
    this.orphans[height] = level;
    return parent;
  }

  private placeBranch(children: readonly Child[]): Child {
    for (const { key, page } of children) {
      this.branch.add(itemOf({ key, value: EMPTY_BYTES }), page);
    }
    return this.pages.place(this.branch, PAGE_KIND.branch);
  }
}
