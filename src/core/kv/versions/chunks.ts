/**
 * The memory of a table, in equal chunks. The allocator keeps small arrays when they are freed, and values could not use them. So all but
 * the first chunks are parts of large blocks, which go back to the system. A part of a block takes no memory until it is written.
 */
import { MAPPED_BYTES } from "../../../base/native.ts";

/** The chunks up to here are arrays of their own: a small store needs no block. */
const SMALL_BYTES = 1024 * 1024;
/** The part of a block that is used. A table that shrinks copies at most this much. */
const BLOCK_BYTES = MAPPED_BYTES / 4;

export class Chunks {
  /** Undefined where a chunk was not added. An entry is valid until the next `truncate`. */
  readonly words: (Uint32Array | undefined)[] = [];
  /** The bytes of all chunks. */
  memoryBytes = 0;
  private readonly chunkBytes: number;
  private readonly smallChunks: number;
  private readonly blockChunks: number;
  private readonly blocks: (ArrayBuffer | undefined)[] = [];

  constructor(chunkBytes: number) {
    this.chunkBytes = chunkBytes;
    this.smallChunks = Math.floor(SMALL_BYTES / chunkBytes);
    this.blockChunks = Math.floor(BLOCK_BYTES / chunkBytes);
  }

  /** Adds chunk number `at`, full of zeros. */
  add(at: number): Uint32Array {
    while (this.words.length < at) {
      this.words.push(undefined); // V8 would turn an array with a long gap into a dictionary
    }
    const chunk = this.allocate(at);
    this.words[at] = chunk;
    this.memoryBytes += this.chunkBytes;
    return chunk;
  }

  /** Gives back the chunks from number `count` on. Those that share a block with them move to a new one. */
  truncate(count: number): void {
    if (count >= this.words.length) {
      return;
    }
    const block = Math.max(0, this.blockOf(count));
    const keptFrom = Math.min(count, this.smallChunks + block * this.blockChunks);
    this.blocks.length = Math.min(this.blocks.length, block);
    for (const [offset, chunk] of this.words.splice(keptFrom).entries()) {
      if (chunk !== undefined) {
        this.memoryBytes -= this.chunkBytes;
        if (keptFrom + offset < count) {
          this.add(keptFrom + offset).set(chunk);
        }
      }
    }
  }

  private allocate(at: number): Uint32Array {
    const length = this.chunkBytes / Uint32Array.BYTES_PER_ELEMENT;
    const index = this.blockOf(at);
    if (index < 0) {
      return new Uint32Array(length);
    }
    const block = this.blocks[index] ?? new ArrayBuffer(MAPPED_BYTES);
    this.blocks[index] = block;
    return new Uint32Array(block, ((at - this.smallChunks) % this.blockChunks) * this.chunkBytes, length);
  }

  /** Negative for a chunk that is an array of its own. */
  private blockOf(at: number): number {
    return Math.floor((at - this.smallChunks) / this.blockChunks);
  }
}
