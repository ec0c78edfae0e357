/** A walk over a range of keys from the last to the first. It is parked and resumed like an `IndexCursor`. */
import { compareBytes } from "../../../base/bytes.ts";
import { isOpenEnd } from "../model.ts";
import type { Budget } from "../operations/budget.ts";
import { type Leaf, NO_LEAF, SKIP_UNITS } from "./index-leaves.ts";
import type { KeyIndex } from "./key-index.ts";

export class BackwardCursor {
  private readonly index: KeyIndex;
  private readonly from: Uint8Array;
  /** The keys that are left lie below it. Undefined if the range has no end. */
  private end: Uint8Array | undefined;
  /** The place after the next key. The slot may be one past the leaf's last. */
  leaf: Leaf = NO_LEAF;
  private slot = 0;
  /** The place of `from`. */
  private firstLeaf: Leaf = NO_LEAF;
  private firstSlot = 0;

  /** `key` and `rangeEnd` must not change while the cursor is used. */
  constructor(index: KeyIndex, key: Uint8Array, rangeEnd: Uint8Array) {
    this.index = index;
    this.from = key;
    this.end = isOpenEnd(rangeEnd) ? undefined : rangeEnd;
  }

  resume(): void {
    const { index, from, end } = this;
    index.locateKey(from);
    this.firstLeaf = index.leaf;
    this.firstSlot = index.slot;
    if (end === undefined) {
      index.locateEnd();
    } else if (compareBytes(from, end) < 0) {
      index.locateKey(end);
    }
    this.leaf = index.leaf;
    this.slot = index.slot;
  }

  private settle(): void {
    const { leaves } = this.index;
    while (this.slot === 0 && this.leaf !== this.firstLeaf) {
      this.leaf = leaves.before(this.leaf);
      this.slot = leaves.count(this.leaf);
    }
  }

  /** As `IndexCursor.skip`. */
  skip(at: number, liveMax: number, budget: Budget): number {
    const { leaves } = this.index;
    let keys = 0;
    this.settle();
    while (this.slot === leaves.count(this.leaf) && this.leaf !== this.firstLeaf && budget.left > 0) {
      const live = leaves.liveAt(this.leaf, at);
      if (live > liveMax) {
        break;
      }
      keys += live;
      budget.left -= SKIP_UNITS;
      this.slot = 0;
      this.settle();
    }
    return keys;
  }

  /** As `IndexCursor.read`. */
  read(rows: Uint32Array, most: number): number {
    const { leaves } = this.index;
    this.settle();
    const { leaf, slot } = this;
    const length = Math.min(most, slot - (leaf === this.firstLeaf ? this.firstSlot : 0));
    for (let i = 0; i < length; i++) {
      rows[i] = leaves.rowAt(leaf, slot - 1 - i);
    }
    this.slot -= length;
    return length;
  }

  /** The walk goes on below `lastKey`. */
  park(lastKey: Uint8Array): void {
    this.end = lastKey;
  }
}
