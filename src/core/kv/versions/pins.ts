/**
 * Pins keep compacted versions in memory for answers that are still being sent. They belong to one server, and delay only the reclaiming:
 * no reply, hash or snapshot depends on them.
 */
import type { Pin } from "../model.js";
import type { HashSum } from "./state-hash.js";

export class Pins {
  /** No event above this revision may be reclaimed. */
  lowest = Number.POSITIVE_INFINITY;
  /** The number of pins at each revision. Nearly all are at a compacted one, so there are few. */
  private readonly counts = new Map<number, number>();
  private readonly freed: HashSum;
  private readonly freedCompacted: HashSum;

  /** The totals are those of `Mvcc`. */
  constructor(freed: HashSum, freedCompacted: HashSum) {
    this.freed = freed;
    this.freedCompacted = freedCompacted;
  }

  get revisions(): number {
    return this.counts.size;
  }

  /** Keeps the state at `revision`, and every later event. */
  add(revision: number): Pin {
    const freedBytes = this.freed.bytes;
    let isHeld = true;
    this.counts.set(revision, (this.counts.get(revision) ?? 0) + 1);
    this.lowest = Math.min(this.lowest, revision);
    return {
      costBytes: () => Math.max(0, this.freedCompacted.bytes - freedBytes),
      release: () => {
        if (isHeld) {
          isHeld = false;
          this.remove(revision);
        }
      },
    };
  }

  private remove(revision: number): void {
    const left = (this.counts.get(revision) ?? 0) - 1;
    if (left > 0) {
      this.counts.set(revision, left);
    } else {
      this.counts.delete(revision);
      this.lowest = this.counts.size === 0 ? Number.POSITIVE_INFINITY : Math.min(...this.counts.keys());
    }
  }
}
