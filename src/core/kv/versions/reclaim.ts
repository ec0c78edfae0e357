/**
 * Frees memory in small steps: drops compacted events and ended leases, empties mostly free pages by moving their live records,
 * and shrinks the tables when their free rows and leaves are needed for values.
 * Its timing affects only the memory layout, never a reply, a hash or a snapshot.
 */
import type { Mvcc } from "./mvcc.ts";
import { type Page, recordBytes } from "./slab.ts";

/** Pages are emptied while more than this share of their bytes is free, or more than the server has left. */
const FREE_SHARE_MAX = 0.25;
/** Gaps that add up to fewer small pages are not worth closing. */
export const FREE_PAGES_MIN = 8;
/** A page is not worth moving if a larger share of its records' bytes lives. */
const VICTIM_LIVE_MAX = 15 / 16;
/** A pass over the tables must win a small page, or this share of the rows. */
const SHRINK_SHARE_MIN = 1 / 16;
/** The work of making the table of rows, or that of leaves, one shorter. */
const SHRINK_UNITS = { row: 0.2, leaf: 2 } as const;

/** The page being emptied; `epoch` tells whether the page was given up and reused since. */
type Victim = { readonly index: number; readonly page: Page; readonly epoch: number; offset: number };

export class Reclaimer {
  private readonly mvcc: Mvcc;
  private victim: Victim | undefined;
  private isShrinking = false;

  constructor(mvcc: Mvcc) {
    this.mvcc = mvcc;
  }

  /** See `KvStore.maintain`. */
  step(units: number, roomBytes = Number.POSITIVE_INFINITY): boolean {
    const { mvcc } = this;
    let left = units;
    while (left > 0 && !mvcc.isCommandRunning && mvcc.hasCompacted) {
      mvcc.reclaim();
      left -= 2;
    }
    while (left > 0 && mvcc.leases.unlinkEnded()) {
      left -= 0.2;
    }
    left = mvcc.isCommandRunning ? left : this.shrinkTables(left, roomBytes);
    while (left > 0) {
      if (this.victim === undefined) {
        this.victim = this.chooseVictim(roomBytes);
        left--;
      }
      if (this.victim === undefined) {
        return mvcc.isCommandRunning || !mvcc.hasCompacted;
      }
      left -= this.moveRecord(this.victim);
    }
    return false;
  }

  /**
   * Free rows stay while there is room, because new versions use them again. Otherwise all of them go in one pass, whose end copies a part
   * of each table. Returns the units that are left.
   */
  private shrinkTables(units: number, roomBytes: number): number {
    const { index, versions } = this.mvcc;
    const { places, slab } = versions;
    const freeBytes = places.freeBytes + index.freeBytes;
    this.isShrinking ||= freeBytes >= roomBytes && freeBytes >= Math.min(slab.smallPageBytes, places.memoryBytes * SHRINK_SHARE_MIN);
    let left = units;
    while (this.isShrinking && left > 0) {
      if (places.freeBytes > 0) {
        places.shrink();
        left -= SHRINK_UNITS.row;
      } else if (index.freeBytes > 0) {
        index.shrink();
        left -= SHRINK_UNITS.leaf;
      } else {
        places.trim();
        index.trim();
        this.isShrinking = false;
        return 0; // the room has changed
      }
    }
    return left;
  }

  /** Visits the next record of the page, moves it if it lives, and returns the work done. */
  private moveRecord(victim: Victim): number {
    const { index, page, offset } = victim;
    const { slab } = this.mvcc.versions;
    if (slab.pageAt(index) !== page || page.epoch !== victim.epoch || offset >= page.used) {
      this.victim = undefined;
      return 1;
    }
    const head = offset >> 2;
    const row = page.words[head] as number;
    const size = recordBytes(page.words[head + 1] as number, page.words[head + 2] as number);
    victim.offset += size;
    if (!this.mvcc.versions.owns(row, index, offset)) {
      return 0.1;
    }
    this.mvcc.versions.move(row);
    return 1 + size / 4096;
  }

  /** The page with the smallest share of living bytes, if enough is free for the work to pay. */
  private chooseVictim(roomBytes: number): Victim | undefined {
    const { slab } = this.mvcc.versions;
    const free = slab.wastedBytes;
    if (free < FREE_PAGES_MIN * slab.smallPageBytes || free < Math.min((free + slab.liveBytes) * FREE_SHARE_MAX, roomBytes)) {
      return undefined;
    }
    let best: Victim | undefined;
    let bestShare = VICTIM_LIVE_MAX;
    for (let index = 0; index < slab.pageCount; index++) {
      const page = slab.pageAt(index);
      if (page.live < page.used * bestShare && !slab.isCurrent(index)) {
        best = { index, page, epoch: page.epoch, offset: 0 };
        bestShare = page.live / page.used;
      }
    }
    return best;
  }
}
