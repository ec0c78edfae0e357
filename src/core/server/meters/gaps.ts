/** Gaps are periods in which writes waited and none was answered: during an election, on a slow disk, or without a quorum. */

/** A shorter wait is the normal latency of a write. */
export const GAP_MS_MIN = 20;
/** A limit is needed because on a slow disk every commit is a gap. */
export const GAPS_MAX = 256;

export type Gap = {
  /** By the wall clock. */
  readonly fromMs: number;
  readonly lengthMs: number;
};

export class Gaps {
  private kept: Gap[] = [];

  /** Keeps the gap if it is long enough. If there are too many, the shortest is dropped as the least interesting. */
  add(gap: Gap): void {
    if (gap.lengthMs < GAP_MS_MIN) {
      return;
    }
    this.kept.push(gap);
    if (this.kept.length > GAPS_MAX) {
      const shortest = Math.min(...this.kept.map(({ lengthMs }) => lengthMs));
      this.kept.splice(
        this.kept.findIndex(({ lengthMs }) => lengthMs === shortest),
        1,
      );
    }
  }

  /** Those that ended in (`afterMs`, `untilMs`]. */
  between(afterMs: number, untilMs: number): readonly Gap[] {
    return this.kept.filter(({ fromMs, lengthMs }) => fromMs + lengthMs > afterMs && fromMs + lengthMs <= untilMs);
  }
}
