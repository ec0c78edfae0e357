/**
 * Rising positions in the event log, as runs. A run passes over short gaps, so its reader must skip the events that it does not want.
 * The list takes at most four bytes for each position, and eight for every GAP_MAX events of the log. A range that is deleted is one run.
 */

/** Skipping this many events takes a few times as long as sending one. */
const GAP_MAX = 32;
const ENTRIES_MIN = 4;

export class Positions {
  /** The number of entries. Each is the first or the last position of a run. */
  length = 0;
  /** The number of events in all runs. */
  covered = 0;
  /** The long answers that have used this list. They share the charge for its memory. */
  users = 0;
  private readonly first: number;
  private last = Number.NEGATIVE_INFINITY;
  /** Twice the distance from the first position, plus one if the entry continues the run of the entry before it. */
  private entries = new Uint32Array(ENTRIES_MIN);

  /** `first`: no lower position will be added. */
  constructor(first: number) {
    this.first = first;
  }

  get memoryBytes(): number {
    return this.entries.byteLength;
  }

  /** The last position may be added again. */
  add(position: number): void {
    const gap = position - this.last;
    if (gap === 0) {
      return;
    }
    const continues = gap <= GAP_MAX;
    if (!continues || !this.continuesAt(this.length - 1)) {
      this.addEntry();
    }
    this.entries[this.length - 1] = 2 * (position - this.first) + Number(continues);
    this.covered += continues ? gap : 1;
    this.last = position;
  }

  positionAt(entry: number): number {
    return this.first + ((this.entries[entry] as number) >>> 1);
  }

  /** Whether the events between this entry and the one before it belong to a run. */
  continuesAt(entry: number): boolean {
    return ((this.entries[entry] as number) & 1) === 1;
  }

  private addEntry(): void {
    if (this.length === this.entries.length) {
      const longer = new Uint32Array(2 * this.length);
      longer.set(this.entries);
      this.entries = longer;
    }
    this.length++;
  }
}
