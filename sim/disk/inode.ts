/**
 * The content of one file in the page cache, plus the disk's older content for each unsynced sector. It must be as harsh as a real disk: a
 * power loss drops any subset of the unsynced sectors.
 */
import { assert } from "../../src/base/assert.ts";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";

/** The unit that a disk writes atomically. */
export const SECTOR_BYTES = 512;
/** The unit that the kernel copies from a process. */
export const PAGE_BYTES = 4096;

const ZERO_SECTOR: Uint8Array = new Uint8Array(SECTOR_BYTES);
/** The chance that each unsynced sector is to have reached the disk; one is drawn for each file and power loss. */
const SURVIVALS = [0, 0.1, 0.5, 0.9, 1] as const;

/** The unsynced sectors that a power loss dropped and kept. */
export type Loss = { readonly lost: number; readonly kept: number };

const sectorOf = (position: number): number => Math.floor(position / SECTOR_BYTES);
const sectorsIn = (bytes: number): number => Math.ceil(bytes / SECTOR_BYTES);

/** A file without its name. */
export class Inode {
  /** Longer than the file; zeros behind its end. A multiple of SECTOR_BYTES. */
  private bytes = new Uint8Array(0);
  private seenSize = 0;
  private durableSize = 0;
  /**
   * Sectors that a sync would write, with what the disk holds there. Sectors behind the durable size are not listed: they are unsynced, and
   * zeros on the disk.
   */
  private readonly dirty = new Map<number, Uint8Array>();
  /** Sectors that a failed sync did not write, but marked clean. No later sync writes them. */
  private readonly stale = new Map<number, Uint8Array>();

  /** A file with this content, all of it on disk. */
  static of(content: Uint8Array): Inode {
    const inode = new Inode();
    inode.write(0, content, true);
    return inode;
  }

  get size(): number {
    return this.seenSize;
  }

  /** A read-only view of the cached content, valid until the next change. */
  view(): Uint8Array {
    return this.bytes.subarray(0, this.seenSize);
  }

  /** A copy of a part of what the system sees, shorter if the file ends. */
  read(position: number, length: number): Uint8Array {
    return this.bytes.slice(Math.min(position, this.seenSize), Math.min(position + length, this.seenSize));
  }

  /** With `durable`, the range and the file's size are on disk when this returns. */
  write(position: number, bytes: Uint8Array, durable: boolean): void {
    const end = position + bytes.length;
    if (!durable) {
      this.markDirty(position, end);
    }
    this.reach(end);
    this.bytes.set(bytes, position);
    if (durable) {
      this.settle(position, end);
    }
  }

  truncate(size: number): void {
    if (size < this.seenSize) {
      this.markDirty(size, this.seenSize);
      this.bytes.fill(0, size, this.seenSize);
      this.seenSize = size;
    } else {
      this.reach(size);
    }
  }

  sync(): void {
    this.dirty.clear();
    this.durableSize = this.seenSize;
    this.dropBehind(this.stale, this.seenSize);
  }

  /**
   * Fails a sync. Each unsynced sector is written, stays dirty, or is silently lost; the cache may then show its old or its new content.
   */
  failSync(prng: Prng): void {
    if (this.seenSize > this.durableSize && nextChance(prng, 0.5)) {
      this.listGap(sectorsIn(this.seenSize));
      this.durableSize = this.seenSize;
    }
    const forgets = nextChance(prng, 0.25);
    for (const [sector, content] of [...this.dirty]) {
      const fate = nextInt(prng, 0, 3);
      if (fate === 0) {
        continue;
      }
      this.dirty.delete(sector);
      if (fate === 1 && forgets) {
        this.bytes.set(content, sector * SECTOR_BYTES);
        this.bytes.fill(0, this.seenSize, Math.max(this.seenSize, (sector + 1) * SECTOR_BYTES));
      } else if (fate === 1) {
        this.stale.set(sector, content);
      }
    }
  }

  /** Drops the clean pages from the cache, which reveals the sectors that a failed sync lost. */
  evict(): void {
    for (const [sector, content] of this.stale) {
      this.bytes.set(content, sector * SECTOR_BYTES);
    }
    this.stale.clear();
    this.bytes.fill(0, this.seenSize);
  }

  /** The power went: every unsynced sector is old or new, and so is the size. */
  losePower(prng: Prng): Loss {
    const size = this.sizeAfterLoss(prng);
    const survival = SURVIVALS[nextInt(prng, 0, SURVIVALS.length)] ?? 0;
    const seenEnd = Math.max(this.seenSize, size);
    let lost = 0;
    let kept = 0;
    for (const [sector, content] of this.dirty) {
      if (nextChance(prng, survival)) {
        kept++;
      } else {
        this.bytes.set(content, sector * SECTOR_BYTES);
        lost++;
      }
    }
    for (let sector = sectorsIn(this.durableSize); sector * SECTOR_BYTES < this.seenSize; sector++) {
      if (sector * SECTOR_BYTES < size && nextChance(prng, survival)) {
        kept++;
      } else {
        this.bytes.fill(0, sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES);
        lost++;
      }
    }
    lost += this.stale.size;
    for (const [sector, content] of this.stale) {
      this.bytes.set(content, sector * SECTOR_BYTES);
    }
    this.stale.clear();
    this.dirty.clear();
    this.bytes.fill(0, size, sectorsIn(seenEnd) * SECTOR_BYTES);
    this.seenSize = size;
    this.durableSize = size;
    return { lost, kept };
  }

  /** Whether all of the range is on disk as the system sees it. */
  isSynced(from: number, end: number): boolean {
    if (end > this.durableSize) {
      return false;
    }
    for (let sector = sectorOf(from); sector * SECTOR_BYTES < end; sector++) {
      if (this.dirty.has(sector) || this.stale.has(sector)) {
        return false;
      }
    }
    return true;
  }

  /** Flips the bits of `mask` in one byte, on the disk and in the cache. */
  rot(position: number, mask: number): void {
    assert(position < this.seenSize, "only what is there decays");
    this.bytes[position] = (this.bytes[position] ?? 0) ^ mask;
  }

  /** Keeps what the disk holds in the range, before it is changed. */
  private markDirty(from: number, end: number): void {
    const limit = Math.min(sectorsIn(end), sectorsIn(this.durableSize));
    for (let sector = sectorOf(from); sector < limit; sector++) {
      if (!this.dirty.has(sector)) {
        const at = sector * SECTOR_BYTES;
        this.dirty.set(sector, this.stale.get(sector) ?? this.bytes.slice(at, at + SECTOR_BYTES));
        this.stale.delete(sector);
      }
    }
  }

  /** The range was written and is on disk, and so is the size up to its end. */
  private settle(from: number, end: number): void {
    if (this.durableSize > this.seenSize) {
      this.dropBehind(this.dirty, this.seenSize);
      this.dropBehind(this.stale, this.seenSize);
      this.durableSize = this.seenSize;
    }
    if (end > this.durableSize) {
      this.listGap(sectorOf(from));
      this.durableSize = end;
    }
    if (this.dirty.size + this.stale.size > 0) {
      for (let sector = sectorOf(from); sector * SECTOR_BYTES < end; sector++) {
        this.dirty.delete(sector);
        this.stale.delete(sector);
      }
    }
  }

  /** Lists the sectors between the durable size and `end` as dirty, before the durable size grows past them. */
  private listGap(end: number): void {
    for (let sector = sectorsIn(this.durableSize); sector < end; sector++) {
      this.dirty.set(sector, ZERO_SECTOR);
    }
  }

  private dropBehind(sectors: Map<number, Uint8Array>, size: number): void {
    for (const sector of sectors.keys()) {
      if (sector * SECTOR_BYTES >= size) {
        sectors.delete(sector);
      }
    }
  }

  private reach(size: number): void {
    if (size > this.bytes.length) {
      const grown = new Uint8Array(sectorsIn(Math.max(size, 2 * this.bytes.length)) * SECTOR_BYTES);
      grown.set(this.bytes.subarray(0, this.seenSize));
      this.bytes = grown;
    }
    this.seenSize = Math.max(this.seenSize, size);
  }

  private sizeAfterLoss(prng: Prng): number {
    const { seenSize, durableSize } = this;
    if (seenSize === durableSize) {
      return seenSize;
    }
    const pages = Math.floor((seenSize - durableSize) / PAGE_BYTES);
    const choice = nextInt(prng, 0, 3);
    if (choice === 2 && pages > 0) {
      return durableSize + nextInt(prng, 0, pages + 1) * PAGE_BYTES;
    }
    return choice === 1 ? seenSize : durableSize;
  }
}
