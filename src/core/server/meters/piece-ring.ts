/** A preallocated ring of recent "pieces": short intervals in which requests were answered. The newest overwrites the oldest. */
import { BUCKETS, type Durations } from "./durations.ts";

/** A quarter of a second is one piece. */
export const PIECE_MS = 250;
/** Five minutes of pieces, or more where nothing was answered in some: those are left out. */
export const PIECES_MAX = 1200;

/** A quarter of a second in which requests were answered. */
export type Piece = {
  /** Quarters of a second since 1970, by the wall clock. */
  readonly number: number;
  readonly reads: number;
  /** How many writes there are in each bucket of Durations. */
  readonly latencies: readonly number[];
  readonly longestUs: number;
};

export class PieceRing {
  private readonly numbers = new Float64Array(PIECES_MAX);
  private readonly reads = new Uint32Array(PIECES_MAX);
  private readonly longest = new Uint32Array(PIECES_MAX);
  private readonly latencies = new Uint32Array(PIECES_MAX * BUCKETS);
  /** Pieces that were ever added. */
  private added = 0;

  add(number: number, reads: number, writes: Durations): void {
    const at = this.added++ % PIECES_MAX;
    this.numbers[at] = number;
    this.reads[at] = reads;
    this.longest[at] = writes.longestUs;
    this.latencies.set(writes.buckets, at * BUCKETS);
  }

  /** The pieces later than `number`, the oldest first. */
  after(number: number): readonly Piece[] {
    const pieces: Piece[] = [];
    for (let i = Math.max(0, this.added - PIECES_MAX); i < this.added; i++) {
      const at = i % PIECES_MAX;
      const own = this.numbers[at] as number;
      if (own > number) {
        const latencies = [...this.latencies.subarray(at * BUCKETS, (at + 1) * BUCKETS)];
        pieces.push({ number: own, reads: this.reads[at] as number, latencies, longestUs: this.longest[at] as number });
      }
    }
    return pieces;
  }
}
