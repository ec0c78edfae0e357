/**
 * An ordered walk over a range of keys that can be parked between slices. A parked cursor remembers the last key, never a position, so the
 * index may change meanwhile. Between `resume` and `park` no key may be added or removed.
 */
import { compareBytes } from "../../../base/bytes.ts";
import { isOpenEnd, type RangeEnd } from "../model.ts";
import type { Budget } from "../operations/budget.ts";
import { NO_ROW, type Row } from "../versions/versions.ts";
import { type Leaf, NO_LEAF, SKIP_UNITS } from "./index-leaves.ts";
import type { KeyIndex } from "./key-index.ts";

export class IndexCursor {
  /** Place of the row that `next` returned. */
  leaf: Leaf = NO_LEAF;
  slot = 0;
  private readonly index: KeyIndex;
  private readonly rangeEnd: RangeEnd;
  /** Where to resume: at this key, or after it. */
  private from: Uint8Array;
  private behind = false;
  private nextLeaf: Leaf = NO_LEAF;
  private nextSlot = 0;
  private endLeaf: Leaf = NO_LEAF;
  private endSlot = 0;
  private exhausted = false;

  /** `key` and `rangeEnd` must not change while the cursor is used. */
  constructor(index: KeyIndex, key: Uint8Array, rangeEnd: RangeEnd) {
    this.index = index;
    this.from = key;
    this.rangeEnd = rangeEnd;
  }

  /** Before the first `next`, and before the first after a `park`. */
  resume(): void {
    const { index, rangeEnd } = this;
    if (rangeEnd === undefined) {
      this.exhausted = this.behind || !index.locateKey(this.from);
      this.nextLeaf = index.leaf;
      this.nextSlot = index.slot;
      this.endLeaf = NO_LEAF;
      return;
    }
    this.endLeaf = NO_LEAF;
    if (!isOpenEnd(rangeEnd)) {
      if (compareBytes(this.from, rangeEnd) >= 0) {
        this.exhausted = true;
        return;
      }
      index.locateKey(rangeEnd);
      if (index.settle()) {
        this.endLeaf = index.leaf;
        this.endSlot = index.slot;
      }
    }
    const found = index.locateKey(this.from);
    this.nextLeaf = index.leaf;
    this.nextSlot = found && this.behind ? index.slot + 1 : index.slot;
  }

  /** The newest version of the next key, tombstones included; NO_ROW at the end. */
  next(): Row {
    if (this.exhausted) {
      return NO_ROW;
    }
    const { leaves } = this.index;
    this.settle();
    if (this.nextLeaf === NO_LEAF || (this.nextLeaf === this.endLeaf && this.nextSlot === this.endSlot)) {
      this.exhausted = true;
      return NO_ROW;
    }
    this.leaf = this.nextLeaf;
    this.slot = this.nextSlot;
    this.nextSlot++;
    this.exhausted = this.rangeEnd === undefined;
    return leaves.rowAt(this.leaf, this.slot);
  }

  private settle(): void {
    const { leaves } = this.index;
    if (this.nextSlot >= leaves.count(this.nextLeaf)) {
      this.nextLeaf = leaves.next(this.nextLeaf);
      this.nextSlot = 0;
    }
  }

  /**
   * Skips whole leaves while the budget lasts, and each is known to have at most `liveMax` keys that exist at revision `at`. Returns the
   * number of those keys. Take a row before the next `park`.
   */
  skip(at: number, liveMax: number, budget: Budget): number {
    if (this.exhausted || this.rangeEnd === undefined) {
      return 0;
    }
    const { leaves } = this.index;
    let keys = 0;
    this.settle();
    while (this.nextSlot === 0 && this.nextLeaf !== this.endLeaf && this.nextLeaf !== NO_LEAF && budget.left > 0) {
      const live = leaves.liveAt(this.nextLeaf, at);
      if (live > liveMax) {
        break;
      }
      keys += live;
      budget.left -= SKIP_UNITS;
      this.nextLeaf = leaves.next(this.nextLeaf);
    }
    return keys;
  }

  /** As `next`, but it may skip keys that do not exist at revision `at`. A queue leaves long runs of them until it is compacted. */
  nextAt(at: number, budget: Budget): Row {
    this.skip(at, 0, budget);
    return this.next();
  }

  /** Fills `rows` with what `next` would return, at most `most` and only from one leaf. Returns how many; 0 at the end. */
  read(rows: Uint32Array, most: number): number {
    const first = this.next();
    if (first === NO_ROW) {
      return 0;
    }
    const { leaves } = this.index;
    const { leaf, slot } = this;
    const endSlot = leaf === this.endLeaf ? this.endSlot : leaves.count(leaf);
    const length = this.exhausted ? 1 : Math.min(most, endSlot - slot);
    for (let i = 0; i < length; i++) {
      rows[i] = leaves.rowAt(leaf, slot + i);
    }
    this.nextSlot = slot + length;
    return length;
  }

  /** The keys in a range that has an end, tombstones included, or `most` if there are more. It visits leaves, not keys. Uses up the cursor. */
  count(most: number): number {
    const { leaves } = this.index;
    this.resume();
    let count = -this.nextSlot;
    let leaf = this.nextLeaf;
    for (; leaf !== this.endLeaf && leaf !== NO_LEAF && count < most; leaf = leaves.next(leaf)) {
      count += leaves.count(leaf);
    }
    return this.exhausted ? 0 : Math.min(most, count + (leaf === NO_LEAF ? 0 : this.endSlot));
  }

  /** The live bytes of the keys in a range that has an end. It visits leaves, and keys only at both ends. Uses up the cursor. */
  liveBytes(budget: Budget): number {
    const { leaves } = this.index;
    this.resume();
    let bytes = 0;
    for (let leaf = this.nextLeaf, slot = this.nextSlot; leaf !== NO_LEAF; slot = 0) {
      const isLast = leaf === this.endLeaf;
      bytes += leaves.liveBytes(leaf, slot, isLast ? this.endSlot : leaves.count(leaf));
      budget.left -= SKIP_UNITS;
      leaf = isLast ? NO_LEAF : leaves.next(leaf);
    }
    return bytes;
  }

  /** The walk goes on after `lastKey`, which it has given. */
  park(lastKey: Uint8Array): void {
    this.from = lastKey;
    this.behind = true;
  }
}
