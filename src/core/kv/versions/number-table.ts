const CHUNK_BITS = 12;
const CHUNK_LENGTH = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_LENGTH - 1;

/** An array of 32-bit numbers, all 0 at first. Its chunks are made as they are needed, so it is never copied. */
export class NumberTable {
  memoryBytes = 0;
  private readonly chunks: (Uint32Array | undefined)[] = [];

  get(index: number): number {
    return this.chunks[index >>> CHUNK_BITS]?.[index & CHUNK_MASK] ?? 0;
  }

  set(index: number, value: number): void {
    (this.chunks[index >>> CHUNK_BITS] ?? this.addChunk(index >>> CHUNK_BITS))[index & CHUNK_MASK] = value;
  }

  private addChunk(at: number): Uint32Array {
    const chunk = new Uint32Array(CHUNK_LENGTH);
    while (this.chunks.length < at) {
      this.chunks.push(undefined); // V8 would turn an array with a long gap into a dictionary
    }
    this.chunks[at] = chunk;
    this.memoryBytes += chunk.byteLength;
    return chunk;
  }
}
