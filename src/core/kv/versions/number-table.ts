import { Chunks } from "./chunks.ts";

const CHUNK_BITS = 12;
const CHUNK_LENGTH = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_LENGTH - 1;

/** An array of 32-bit numbers, all 0 at first. Its chunks are made as they are needed, so it is not copied as it grows. */
export class NumberTable {
  private readonly chunks = new Chunks(CHUNK_LENGTH * Uint32Array.BYTES_PER_ELEMENT);
  private readonly words = this.chunks.words;

  get memoryBytes(): number {
    return this.chunks.memoryBytes;
  }

  get(index: number): number {
    return this.words[index >>> CHUNK_BITS]?.[index & CHUNK_MASK] ?? 0;
  }

  set(index: number, value: number): void {
    (this.words[index >>> CHUNK_BITS] ?? this.chunks.add(index >>> CHUNK_BITS))[index & CHUNK_MASK] = value;
  }

  /** Leaves 0 at `from`. It makes no chunk for a 0. */
  move(from: number, to: number): void {
    const value = this.get(from);
    if (value !== this.get(to)) {
      this.set(to, value);
    }
    if (value !== 0) {
      this.set(from, 0);
    }
  }

  /** Gives back the memory of the numbers from `length` on. */
  truncate(length: number): void {
    this.chunks.truncate(Math.ceil(length / CHUNK_LENGTH));
  }
}
