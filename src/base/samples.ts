import { partitionPoint } from "./arrays.ts";

/** A thinning walks all samples, so it waits for this many new ones. */
const THIN_EVERY = 1000;

/**
 * Samples in order of time, which are thinned by age. One is dropped only if its neighbours are then closer together than a fixed share of
 * their age. So the error at every age stays within that share, and the number of samples grows only with the logarithm of the time.
 */
export class Samples<Sample extends { readonly at: number }> {
  private readonly errorShare: number;
  private kept: Sample[] = [];
  private added = 0;

  constructor(errorShare: number) {
    this.errorShare = errorShare;
  }

  /** The oldest first. */
  get all(): readonly Sample[] {
    return this.kept;
  }

  add(sample: Sample): void {
    this.kept.push(sample);
    if (++this.added % THIN_EVERY === 0) {
      this.thin(sample.at);
    }
  }

  /** The newest sample that was taken at `time` or before. */
  at(time: number): Sample | undefined {
    return this.kept[partitionPoint(this.kept, ({ at }) => at <= time) - 1];
  }

  private thin(now: number): void {
    const kept: Sample[] = [];
    for (const [index, sample] of this.kept.entries()) {
      const older = kept.at(-1);
      const newer = this.kept[index + 1];
      if (older === undefined || newer === undefined || Math.abs(newer.at - older.at) >= (now - newer.at) * this.errorShare) {
        kept.push(sample);
      }
    }
    this.kept = kept;
  }
}
