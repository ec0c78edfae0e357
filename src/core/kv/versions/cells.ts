/**
 * A table of equal cells of words, outside the V8 heap. Freed cells are used again. The table shrinks from its end: the last cell moves
 * into a free one, and its owner is told. Cell 0 is never handed out, and holds zeros.
 */
import { assert } from "../../../base/assert.ts";
import { Chunks } from "./chunks.ts";

export const NO_CELL = 0;

/** A free cell has this mark, and then its two neighbours in the list of free cells. */
const FREE_MARK = 0xffffffff;
const NEXT_FREE = 1;
const FREE_BEFORE = 2;

export type CellLayout<View> = {
  readonly cellWords: number;
  /** A chunk has 2 to the power of this many cells. */
  readonly chunkBits: number;
  /** The first of three words that a free cell needs. In a cell that is in use, it never has all its bits set. */
  readonly markAt: number;
  /** The same memory as `words`, in the other form in which the owner reads it. */
  readonly viewOf: (words: Uint32Array) => View;
};

export class Cells<View> {
  /** By chunk. An entry is valid until the next `trim`. */
  readonly words: readonly (Uint32Array | undefined)[];
  readonly views: View[] = [];
  /** All cells lie below it. */
  end = 1;
  freeCount = 0;
  private readonly layout: CellLayout<View>;
  private readonly chunks: Chunks;
  private firstFree = NO_CELL;
  /** The cells from `end` up to here take memory until the next `trim`. */
  private writtenEnd = 1;

  constructor(layout: CellLayout<View>) {
    this.layout = layout;
    this.chunks = new Chunks((layout.cellWords * 4) << layout.chunkBits);
    this.words = this.chunks.words;
  }

  /** A cell that was never used takes none. */
  get memoryBytes(): number {
    return this.writtenEnd * this.layout.cellWords * 4;
  }

  /** The memory of the free cells. */
  get freeBytes(): number {
    return this.freeCount * this.layout.cellWords * 4;
  }

  /** A free cell, or else a new one at the end. It is not cleared. */
  take(): number {
    const cell = this.firstFree;
    if (cell === NO_CELL) {
      return this.append();
    }
    this.unlink(cell);
    return cell;
  }

  free(cell: number): void {
    const { firstFree } = this;
    const words = this.wordsOf(cell);
    const mark = this.markOf(cell);
    words[mark] = FREE_MARK;
    words[mark + NEXT_FREE] = firstFree;
    if (firstFree !== NO_CELL) {
      this.wordsOf(firstFree)[this.markOf(firstFree) + FREE_BEFORE] = cell;
    }
    this.firstFree = cell;
    this.freeCount++;
  }

  /** Lowers `end` by one. Returns where the cell that was the last has moved to; NO_CELL if it was free. */
  dropLast(): number {
    assert(this.freeCount > 0, "only a table with a free cell shrinks");
    const last = --this.end;
    if (this.wordsOf(last)[this.markOf(last)] === FREE_MARK) {
      this.unlink(last);
      return NO_CELL;
    }
    const cell = this.take();
    this.copy(last, cell);
    return cell;
  }

  copy(from: number, to: number): void {
    const [source, target] = [this.wordsOf(from), this.wordsOf(to)];
    const [sourceAt, targetAt] = [this.baseOf(from), this.baseOf(to)];
    for (let word = 0; word < this.layout.cellWords; word++) {
      target[targetAt + word] = source[sourceAt + word] as number;
    }
  }

  /** Gives back the memory beyond the end. */
  trim(): void {
    const { chunks, views, layout } = this;
    chunks.truncate(((this.end - 1) >>> layout.chunkBits) + 1);
    views.length = chunks.words.length;
    for (const [at, words] of chunks.words.entries()) {
      views[at] = layout.viewOf(words as Uint32Array);
    }
    this.writtenEnd = this.end;
  }

  private append(): number {
    const cell = this.end++;
    if (cell >>> this.layout.chunkBits === this.views.length) {
      this.views.push(this.layout.viewOf(this.chunks.add(this.views.length)));
    }
    this.writtenEnd = Math.max(this.writtenEnd, this.end);
    return cell;
  }

  private unlink(cell: number): void {
    const words = this.wordsOf(cell);
    const mark = this.markOf(cell);
    const next = words[mark + NEXT_FREE] as number;
    words[mark] = 0;
    this.freeCount--;
    if (cell === this.firstFree) {
      this.firstFree = next;
      return;
    }
    const before = words[mark + FREE_BEFORE] as number;
    this.wordsOf(before)[this.markOf(before) + NEXT_FREE] = next;
    if (next !== NO_CELL) {
      this.wordsOf(next)[this.markOf(next) + FREE_BEFORE] = before;
    }
  }

  private markOf(cell: number): number {
    return this.baseOf(cell) + this.layout.markAt;
  }

  private baseOf(cell: number): number {
    return (cell & ((1 << this.layout.chunkBits) - 1)) * this.layout.cellWords;
  }

  private wordsOf(cell: number): Uint32Array {
    return this.words[cell >>> this.layout.chunkBits] as Uint32Array;
  }
}
