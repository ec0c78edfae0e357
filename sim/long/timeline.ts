/** When a counter of the cluster, such as the revision, truly reached each value. */
import { partitionPoint } from "../../src/base/arrays.ts";

export class Timeline {
  /** By value. */
  private readonly times: number[] = [];

  get newest(): number {
    return this.times.length - 1;
  }

  /** Some server shows `value` at time `at`. */
  note(value: number, at: number): void {
    while (this.newest < value) {
      this.times.push(at);
    }
  }

  /** Infinite for a value that is yet to come. */
  timeOf(value: number): number {
    return this.times[Math.max(0, value)] ?? Number.POSITIVE_INFINITY;
  }

  valueAt(time: number): number {
    return partitionPoint(this.times, (at) => at <= time) - 1;
  }
}
