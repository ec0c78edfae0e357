/**
 * Reads a bbolt database page by page, and throws MalformedBytes where it is damaged. It trusts no number in the file: each page is read
 * at most once and no two entries share bytes, so the work is linear in the file's size.
 */
import { ByteReader, byteString, MalformedBytes } from "../../base/bytes.ts";
import { compareSpans, type Span } from "../../base/native.ts";
import {
  BUCKET_FLAG,
  BUCKET_HEAD_BYTES,
  ELEMENT_BYTES,
  type Entry,
  MAGIC,
  META_FIELDS_BYTES,
  META_PAGES,
  metaChecksum,
  PAGE_HEAD_BYTES,
  PAGE_KIND,
  VERSION,
} from "./bolt-format.ts";
import { gathered, type ReadAt } from "./gathered-reads.ts";

const PAGE_BYTES_MIN = 1024;
const PAGE_BYTES_MAX = 65_536;
/** Branches have two children or more, so no file has a deeper tree. */
const DEPTH_MAX = 64;
/** bbolt does not split a leaf of four entries, and each may have the longest value that Synod takes. */
const NODE_BYTES_MAX = 512 * 1024 * 1024;
/** Pages that are asked for at once, because the leaves of a tree lie anywhere in the file. */
const READ_AHEAD = 32;
/** etcd has ten. */
const BUCKETS_MAX = 1024;

type Meta = { readonly pageBytes: number; readonly root: number; readonly pages: number; readonly transaction: bigint };
type Node = { readonly entries: readonly LeafEntry[]; readonly children: readonly number[] };
/** A branch on the way down: the children that were not asked for yet, and those that were read ahead. Both end with the next one. */
type Level = { readonly unread: number[]; nodes: Node[] };

/** An entry where it lies in its page. As a span it is its key. Views are made only on demand, since they cost more than reading it. */
export class LeafEntry implements Entry, Span {
  readonly bytes: Uint8Array;
  readonly from: number;
  /** The value begins where the key ends. */
  readonly end: number;
  readonly valueEnd: number;
  isBucket = false;
  /** Where `bytes` begin in the file. Undefined in a bucket that is so small that it lies inside another page. */
  position: number | undefined = undefined;

  constructor(bytes: Uint8Array, from: number, end: number, valueEnd: number) {
    this.bytes = bytes;
    this.from = from;
    this.end = end;
    this.valueEnd = valueEnd;
  }

  get key(): Uint8Array {
    return this.bytes.subarray(this.from, this.end);
  }

  get value(): Uint8Array {
    return this.bytes.subarray(this.end, this.valueEnd);
  }
}

/** Whether the file begins like a bbolt database. */
export async function isBolt(read: ReadAt): Promise<boolean> {
  const bytes = await read(PAGE_HEAD_BYTES, 4);
  return bytes.length === 4 && new ByteReader(bytes).u32() === MAGIC;
}

export class BoltReader {
  /** The bytes of all pages that were read. */
  bytesRead = 0;
  private readonly read: ReadAt;
  private readonly meta: Meta;
  /** A bit for each page that was reached. */
  private readonly seen: Uint8Array;
  private readonly buckets = new Map<string, Uint8Array>();

  private constructor(read: ReadAt, meta: Meta) {
    this.read = read;
    this.meta = meta;
    this.seen = new Uint8Array(Math.ceil(meta.pages / 8));
  }

  static async open(read: ReadAt, fileBytes: number): Promise<BoltReader> {
    const meta = await newestMeta(read);
    if (meta.pages * meta.pageBytes > fileBytes) {
      throw new MalformedBytes(`it is cut short: it has ${fileBytes} of ${meta.pages * meta.pageBytes} bytes`);
    }
    const reader = new BoltReader(read, meta);
    for await (const entries of reader.leavesBelow(await reader.nodeAt(meta.root))) {
      for (const { key, value, isBucket } of entries) {
        if (!isBucket || reader.buckets.size === BUCKETS_MAX) {
          throw new MalformedBytes("its list of buckets is none");
        }
        reader.buckets.set(byteString(key), value);
      }
    }
    return reader;
  }

  /** The size of the database. Its file may be longer. */
  get bytes(): number {
    return this.meta.pages * this.meta.pageBytes;
  }

  get bucketNames(): readonly string[] {
    return [...this.buckets.keys()];
  }

  /** The entries of a bucket in the order of their keys, some leaves at a time; none if it is missing. A bucket can be read once. */
  async *leavesOf(name: string): AsyncGenerator<readonly LeafEntry[], void> {
    const bucket = this.buckets.get(name);
    if (bucket !== undefined) {
      const head = new ByteReader(new ByteReader(bucket).raw(BUCKET_HEAD_BYTES));
      const root = head.u64();
      yield* this.leavesBelow(root === 0 ? nodeOf(bucket.subarray(BUCKET_HEAD_BYTES), `bucket ${name}`) : await this.nodeAt(root));
    }
  }

  private async *leavesBelow(root: Node): AsyncGenerator<readonly LeafEntry[], void> {
    const path: Level[] = [{ unread: [], nodes: [root] }];
    let last: LeafEntry | undefined;
    for (let node = await this.nextOn(path); node !== undefined; node = await this.nextOn(path)) {
      if (node.children.length > 0 && path.push({ unread: node.children.toReversed(), nodes: [] }) > DEPTH_MAX) {
        throw new MalformedBytes(`a tree is deeper than ${DEPTH_MAX} pages`);
      }
      last = checkOrder(last, node.entries);
      yield node.entries;
    }
  }

  private async nextOn(path: Level[]): Promise<Node | undefined> {
    for (let level = path.at(-1); level !== undefined; level = path.at(-1)) {
      if (level.nodes.length === 0) {
        const pages = level.unread.splice(-READ_AHEAD);
        const read = gathered(this.read, pages, this.meta.pageBytes);
        level.nodes = joined(await Promise.all(pages.map((page) => this.nodeAt(page, read))));
      }
      if (level.nodes.length > 0) {
        return level.nodes.pop();
      }
      path.pop();
    }
    return undefined;
  }

  private async nodeAt(page: number, read = this.read): Promise<Node> {
    const { pageBytes } = this.meta;
    this.claim(page);
    const first = await read(page * pageBytes, pageBytes);
    const head = new ByteReader(first);
    const number = head.big64();
    head.take(4);
    const pages = 1 + head.u32();
    if (number !== BigInt(page) || pages * pageBytes > NODE_BYTES_MAX) {
      throw new MalformedBytes(`page ${page} has a wrong header`);
    }
    for (let further = 1; further < pages; further++) {
      this.claim(page + further);
    }
    this.bytesRead += pages * pageBytes;
    return nodeOf(pages === 1 ? first : await read(page * pageBytes, pages * pageBytes), `page ${page}`, page * pageBytes);
  }

  private claim(page: number): void {
    const at = Math.floor(page / 8);
    const bits = this.seen[at] ?? 0;
    const bit = 1 << (page % 8);
    if (page < META_PAGES || page >= this.meta.pages) {
      throw new MalformedBytes(`it names page ${page}, and has ${this.meta.pages}`);
    }
    if ((bits & bit) !== 0) {
      throw new MalformedBytes(`page ${page} is used twice`);
    }
    this.seen[at] = bits | bit;
  }
}

/** Returns the last entry so far. */
function checkOrder(before: LeafEntry | undefined, entries: readonly LeafEntry[]): LeafEntry | undefined {
  let last = before;
  for (const entry of entries) {
    if (last !== undefined && compareSpans(last, entry) >= 0) {
      throw new MalformedBytes("the keys of a bucket are out of order");
    }
    last = entry;
  }
  return last;
}

/** Makes one leaf of several, which saves an await for each. `nodes` end with the first. */
function joined(nodes: Node[]): Node[] {
  if (nodes.length < 2 || nodes.some(({ children }) => children.length > 0)) {
    return nodes;
  }
  const none: readonly LeafEntry[] = [];
  return [{ entries: none.concat(...nodes.map(({ entries }) => entries).reverse()), children: [] }];
}

/** A transaction overwrites the older meta page, so a crash leaves the other one whole. */
async function newestMeta(read: ReadAt): Promise<Meta> {
  const metas: Meta[] = [];
  for (let at = 0; at <= PAGE_BYTES_MAX; at = Math.max(PAGE_BYTES_MIN, 2 * at)) {
    const meta = metaOf(await read(at + PAGE_HEAD_BYTES, META_FIELDS_BYTES + 8));
    if (meta !== undefined && (at === 0 || at === meta.pageBytes)) {
      metas.push(meta);
    }
    if (at === metas[0]?.pageBytes) {
      break; // what follows may be a value that looks like a meta page
    }
  }
  const [first, second = first] = metas;
  if (first === undefined || second === undefined) {
    throw new MalformedBytes("neither of its two first pages is valid");
  }
  return second.transaction > first.transaction ? second : first;
}

function metaOf(bytes: Uint8Array): Meta | undefined {
  const fields = bytes.subarray(0, META_FIELDS_BYTES);
  if (bytes.length < META_FIELDS_BYTES + 8 || new ByteReader(bytes.subarray(META_FIELDS_BYTES)).big64() !== metaChecksum(fields)) {
    return undefined;
  }
  const reader = new ByteReader(fields);
  const isKnown = reader.u32() === MAGIC && reader.u32() === VERSION;
  const pageBytes = reader.u32();
  if (!isKnown || pageBytes < PAGE_BYTES_MIN || pageBytes > PAGE_BYTES_MAX) {
    return undefined;
  }
  reader.take(4);
  const root = reader.u64();
  reader.take(16);
  return { pageBytes, root, pages: reader.u64(), transaction: reader.big64() };
}

/** `place` names the bytes in an error. */
function nodeOf(bytes: Uint8Array, place: string, position?: number): Node {
  const reader = new ByteReader(bytes);
  reader.take(8);
  const word = reader.u32();
  const kind = word & 0xffff;
  const count = word >>> 16;
  reader.take(4);
  let dataEnd = PAGE_HEAD_BYTES + count * ELEMENT_BYTES;
  if (dataEnd > bytes.length || (kind !== PAGE_KIND.leaf && (kind !== PAGE_KIND.branch || count === 0))) {
    throw new MalformedBytes(`${place} is neither a leaf nor a branch`);
  }
  const entries: LeafEntry[] = [];
  const children: number[] = [];
  for (let i = 0; i < count; i++) {
    const element = reader.position;
    const flags = kind === PAGE_KIND.leaf ? reader.u32() : 0;
    const keyFrom = element + reader.u32();
    const valueFrom = keyFrom + reader.u32();
    const valueEnd = valueFrom + (kind === PAGE_KIND.leaf ? reader.u32() : 0);
    // bbolt leaves no gaps, so a wrong count, offset or length shows here.
    if (keyFrom !== dataEnd || valueEnd > bytes.length) {
      throw new MalformedBytes(`entry ${i} of ${place} is out of place`);
    }
    dataEnd = valueEnd;
    if (kind === PAGE_KIND.leaf) {
      const entry = new LeafEntry(reader.input, keyFrom, valueFrom, valueEnd);
      entry.isBucket = flags === BUCKET_FLAG;
      entry.position = position;
      entries.push(entry);
    } else {
      children.push(reader.u64());
    }
  }
  return { entries, children };
}
