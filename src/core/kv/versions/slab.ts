/**
 * Memory for keys and values: records in pages outside the V8 heap. Freeing a record, or cutting its value off, only lowers its page's count,
 * and pages that are mostly free are emptied by moving their live records (`reclaim.ts`). A record's location is not part of the replicated
 * state: nothing here may influence a reply.
 */
import { assert } from "../../../base/assert.ts";
import { MAPPED_BYTES, uncleared } from "../../../base/native.ts";

/** A page. Its records are found through their owners, or by walking it from the start. */
export type Page = {
  bytes: Uint8Array;
  words: Int32Array;
  /** Bytes handed out; the next record begins here. */
  used: number;
  /** Bytes of records that were not freed. */
  live: number;
  /** Counts how often the page was released. Each release invalidates all references to its records. */
  epoch: number;
};

/** A small page, where the memory allows it. */
export const PAGE_BYTES = 1 << 20;
/** A record above this share of a small page has a page of its own, so that no more is lost at the end of a page. */
export const OWN_PAGE_SHARE = 1 / 4;
/** The first page of a slab: a small store needs no more. */
export const FIRST_PAGE_BYTES = PAGE_BYTES / 16;
/** The pages of a slab that has held as much as it may use of one. They go back to the system when they are freed. */
export const LARGE_PAGE_BYTES = MAPPED_BYTES;
/** The largest share of a server's memory that one page takes. */
const PAGE_SHARE_MAX = 1 / 64;
/** Empty small pages kept for reuse; more go back to the runtime. */
export const SPARE_PAGES_MAX = 4;
/** V8 collects its whole heap whenever arrays have grown by 64 MiB, but only once or twice for this many pages that come together. */
export const RESERVED_PAGES = 16;
/** The unit in which the system hands out memory. */
const SYSTEM_PAGE_BYTES = 4096;

function pageBytesWithin(memoryBytes: number): number {
  return Math.max(1, Math.floor((memoryBytes * PAGE_SHARE_MAX) / SYSTEM_PAGE_BYTES)) * SYSTEM_PAGE_BYTES;
}

export function smallPageBytesWithin(memoryBytes: number): number {
  return Math.min(PAGE_BYTES, pageBytesWithin(memoryBytes));
}

/** Words before the bytes of a record: its owner's row, key length, value length. */
export const RECORD_HEADER_WORDS = 3;
export const RECORD_HEADER_BYTES = RECORD_HEADER_WORDS * 4;

/** The bytes a record takes: header, key, value, zeros up to a whole word. */
export function recordBytes(keyLength: number, valueLength: number): number {
  return (RECORD_HEADER_BYTES + keyLength + valueLength + 3) & ~3;
}

/** Below this a loop beats making a view for `set`. */
const COPY_LOOP_BYTES = 24;

export function copyBytes(
  source: Uint8Array,
  from: number,
  length: number,
  target: { readonly into: Uint8Array; readonly at: number },
): void {
  const { into, at } = target;
  if (length > COPY_LOOP_BYTES) {
    into.set(length === source.length ? source : source.subarray(from, from + length), at);
    return;
  }
  for (let i = 0; i < length; i++) {
    into[at + i] = source[from + i] as number;
  }
}

const NO_PAGE: Page = { bytes: new Uint8Array(0), words: new Int32Array(0), used: 0, live: 0, epoch: 0 };

export class Slab {
  /** Place of the record that `allocate` made last. */
  page = 0;
  offset = 0;
  smallPageBytes = PAGE_BYTES;
  private readonly pages: Page[] = [];
  private readonly freeIndexes: number[] = [];
  private readonly spares: Page[] = [];
  private current = -1;
  private allocated = 0;
  private liveTotal = 0;
  private pageBytesMax = LARGE_PAGE_BYTES;
  /** A slab that was large once takes no more small pages: the allocator keeps those when they are freed, on top of the large ones. */
  private hasGrown = false;
  private isGrowing = false;
  /** Arrays for the next large pages. They take no memory until they are written. */
  private reserved: Uint8Array[] = [];

  /** Bytes of all pages, spares included. The unused rest of the current page does not count: it takes no memory until it is written. */
  get memoryBytes(): number {
    const { bytes, used } = this.currentPage;
    return this.allocated + this.spares.length * this.smallPageBytes - (bytes.length - used);
  }

  /** Bytes that moving records can win: the free ones of all pages but the current one. */
  get wastedBytes(): number {
    const { bytes, live } = this.currentPage;
    return this.allocated - this.liveTotal - (bytes.length - live);
  }

  /** Bytes of records that were not freed. */
  get liveBytes(): number {
    return this.liveTotal;
  }

  /** How many page numbers were ever in use: those below may be visited. */
  get pageCount(): number {
    return this.pages.length;
  }

  pageAt(index: number): Page {
    return this.pages[index] as Page;
  }

  /** Whether records are still added to the page. */
  isCurrent(index: number): boolean {
    return index === this.current;
  }

  /** Room for a record of `size` bytes (a multiple of 4), at `page` and `offset`. The memory is not cleared, so write all of it. */
  allocate(size: number): void {
    if (size > this.smallPageBytes * OWN_PAGE_SHARE) {
      this.page = this.addPage(pageOf(uncleared(size)));
      this.offset = 0;
    } else {
      if (this.currentPage.used + size > this.currentPage.bytes.length) {
        this.turnPage(this.nextPageBytes(size));
      }
      this.page = this.current;
      this.offset = this.currentPage.used;
    }
    const page = this.pageAt(this.page);
    page.used = this.offset + size;
    page.live += size;
    this.liveTotal += size;
  }

  /** Gives up a record of `size` bytes. Its bytes stay readable until the next allocation. */
  free(index: number, size: number): void {
    const page = this.pageAt(index);
    page.live -= size;
    this.liveTotal -= size;
    assert(page.live >= 0, "a record is freed once");
    if (page.live === 0 && index !== this.current) {
      this.drop(index);
    }
  }

  /** Gives up the record that `allocate` made last, so that the next one takes its place. */
  takeBack(size: number): void {
    this.pageAt(this.page).used -= size;
    this.free(this.page, size);
  }

  /** Gives up the value of a record. It becomes a record that nobody owns, unless it is too short for a header. */
  cutValue(index: number, offset: number): void {
    const { words } = this.pageAt(index);
    const head = offset >> 2;
    const keyLength = words[head + 1] as number;
    const kept = recordBytes(keyLength, 0);
    const rest = recordBytes(keyLength, words[head + 2] as number) - kept;
    if (rest >= RECORD_HEADER_BYTES) {
      const restHead = head + (kept >> 2);
      words[head + 2] = 0;
      words[restHead] = 0;
      words[restHead + 1] = 0;
      words[restHead + 2] = rest - RECORD_HEADER_BYTES;
      this.free(index, rest);
    }
  }

  /** While growth is expected, large pages are allocated many at a time. */
  expectGrowth(isExpected: boolean): void {
    this.isGrowing = isExpected;
    this.reserved = [];
  }

  /**
   * Keeps new pages small beside the server's memory: while a page is emptied, and until it is collected, its records are held twice.
   * Such a page is the start of a large array, so that it still goes back to the system. The untouched rest takes no memory.
   */
  fitPagesTo(memoryBytes: number): void {
    const smallPageBytes = smallPageBytesWithin(memoryBytes);
    if (smallPageBytes !== this.smallPageBytes) {
      this.smallPageBytes = smallPageBytes;
      this.spares.length = 0;
    }
    this.pageBytesMax = pageBytesWithin(memoryBytes);
  }

  private get currentPage(): Page {
    return this.current < 0 ? NO_PAGE : this.pageAt(this.current);
  }

  private nextPageBytes(size: number): number {
    if (this.pageBytesMax <= PAGE_BYTES) {
      return this.smallPageBytes;
    }
    if (this.pages.length === 0 && size <= FIRST_PAGE_BYTES) {
      return FIRST_PAGE_BYTES;
    }
    this.hasGrown ||= this.liveTotal >= Math.min(LARGE_PAGE_BYTES, this.pageBytesMax);
    return this.hasGrown ? LARGE_PAGE_BYTES : PAGE_BYTES;
  }

  private turnPage(bytes: number): void {
    const before = this.current;
    this.current = this.addPage(this.spares.pop() ?? this.newPage(bytes));
    if (before >= 0 && this.pageAt(before).live === 0) {
      this.drop(before);
    }
  }

  private newPage(bytes: number): Page {
    if (!this.isGrowing || Math.min(bytes, this.pageBytesMax) < LARGE_PAGE_BYTES) {
      return pageOf(uncleared(bytes).subarray(0, this.pageBytesMax));
    }
    if (this.reserved.length === 0) {
      this.reserved = Array.from({ length: RESERVED_PAGES }, () => uncleared(bytes));
    }
    return pageOf(this.reserved.pop() as Uint8Array);
  }

  private addPage(page: Page): number {
    this.allocated += page.bytes.length;
    const index = this.freeIndexes.pop() ?? this.pages.length;
    this.pages[index] = page;
    return index;
  }

  private drop(index: number): void {
    const page = this.pageAt(index);
    this.pages[index] = NO_PAGE;
    this.freeIndexes.push(index);
    this.allocated -= page.bytes.length;
    if (page.bytes.length === this.smallPageBytes && this.spares.length < SPARE_PAGES_MAX) {
      page.used = 0;
      page.epoch++;
      this.spares.push(page);
    }
  }
}

function pageOf(bytes: Uint8Array): Page {
  return { bytes, words: new Int32Array(bytes.buffer), used: 0, live: 0, epoch: 0 };
}
