/** A histogram of durations, with buckets in powers of two. Adding a sample costs a few additions and no allocation. */

/** The buckets' upper bounds are 1, 2, 4, 8 ... times this. Microseconds. */
export const FIRST_BUCKET_US = 64;
/** The last one holds the rest, above 4.2 seconds. */
export const BUCKETS = 18;

const FIRST_BUCKET_BITS = Math.log2(FIRST_BUCKET_US);
/** Shifts work on 32 bits: a longer time counts as 35 minutes. */
const MICROS_MAX = 2 ** 31;

export class Durations {
  readonly buckets = new Float64Array(BUCKETS);
  totalUs = 0;
  longestUs = 0;

  /** Records `times` samples of `micros` each. */
  add(micros: number, times = 1): void {
    const us = Math.min(Math.max(micros, 1), MICROS_MAX);
    const bucket = Math.min(32 - Math.clz32((us - 1) >> FIRST_BUCKET_BITS), BUCKETS - 1);
    this.buckets[bucket] = (this.buckets[bucket] as number) + times;
    this.totalUs += us * times;
    if (us > this.longestUs) {
      this.longestUs = us;
    }
  }

  /** Adds all that `other` holds. */
  include(other: Durations): void {
    for (const [i, count] of other.buckets.entries()) {
      this.buckets[i] = (this.buckets[i] as number) + count;
    }
    this.totalUs += other.totalUs;
    this.longestUs = Math.max(this.longestUs, other.longestUs);
  }

  clear(): void {
    this.buckets.fill(0);
    this.totalUs = 0;
    this.longestUs = 0;
  }
}
