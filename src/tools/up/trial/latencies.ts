/** The data of the page's latency chart: the slowest write of each 50 ms, for the last half minute. It must never grow beyond that. */
import { MICROS_A_MILLI } from "../../../base/time.ts";

/** Milliseconds. */
export const PIECE_MS = 50;
/** Half a minute, plus a margin for late polls. */
export const PIECES_MAX = 700;

/** `first`: the number of the first piece, in pieces since 1970. */
export type Pieces = { readonly first: number; readonly slowestUs: readonly number[] };

export class Latencies {
  /** Microseconds, 0 if no write was answered. The last one may still grow. */
  private readonly slowest: number[] = [];
  private end = 0;

  /** A write was answered at `atMs` after `ms`. */
  answered(atMs: number, ms: number): void {
    this.advance(atMs);
    const last = this.slowest.length - 1;
    this.slowest[last] = Math.max(this.slowest[last] ?? 0, Math.max(1, Math.round(ms * MICROS_A_MILLI)));
  }

  /** All pieces later than `after` that are complete at `nowMs`. */
  since(after: number, nowMs: number): Pieces {
    this.advance(nowMs);
    const from = this.end - this.slowest.length;
    const first = Math.max(from, after + 1);
    return { first, slowestUs: this.slowest.slice(first - from, -1) };
  }

  /** Makes the piece of `atMs` the last one. */
  private advance(atMs: number): void {
    const piece = Math.floor(atMs / PIECE_MS);
    const missing = Math.min(PIECES_MAX, piece + 1 - this.end);
    for (let i = 0; i < missing; i++) {
      this.slowest.push(0);
    }
    this.end = Math.max(this.end, piece + 1);
    this.slowest.splice(0, this.slowest.length - PIECES_MAX);
  }
}
