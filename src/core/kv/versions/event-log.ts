/**
 * The history as a queue of versions in the order in which they were written, from the oldest that compaction has not passed.
 * Watches read it, and compaction walks it.
 * Each chunk stores the total freed by compacting up to it, so that a compaction can be accounted at once and reclaimed later, in slices.
 */
import { assert } from "../../../base/assert.ts";
import { HashSum } from "./state-hash.ts";
import type { Row, Versions } from "./versions.ts";

const CHUNK_EVENTS = 1024;

type Chunk = { readonly rows: Uint32Array; readonly freedBefore: HashSum };

export class EventLog {
  /** Reclaiming stops here: a watch has yet to read from this position on. */
  keptFrom = Number.POSITIVE_INFINITY;
  private readonly versions: Versions;
  private chunks: Chunk[] = [];
  /** Position of the first event of chunks[0]. */
  private base = 0;
  private firstEvent = 0;
  private endEvent = 0;
  /** The total freed by compacting up to the first event. */
  private readonly freedBeforeFirst = new HashSum();

  constructor(versions: Versions) {
    this.versions = versions;
  }

  /** Positions of the events kept: [first, end). They grow for ever. */
  get first(): number {
    return this.firstEvent;
  }

  get end(): number {
    return this.endEvent;
  }

  get memoryBytes(): number {
    return this.chunks.length * CHUNK_EVENTS * 4;
  }

  /** `freed`: the total freed by compacting up to, but not including, this event. */
  append(row: Row, freed: HashSum): void {
    const at = this.endEvent - this.base;
    if (at === this.chunks.length * CHUNK_EVENTS) {
      const freedBefore = new HashSum();
      freedBefore.copyFrom(freed);
      this.chunks.push({ rows: new Uint32Array(CHUNK_EVENTS), freedBefore });
    }
    this.chunkAt(at).rows[at % CHUNK_EVENTS] = row;
    this.endEvent++;
  }

  at(position: number): Row {
    assert(position >= this.firstEvent && position < this.endEvent, "the event is kept");
    const at = position - this.base;
    return this.chunkAt(at).rows[at % CHUNK_EVENTS] as Row;
  }

  /** Takes back the newest event. */
  pop(): Row {
    const row = this.at(this.endEvent - 1);
    this.endEvent--;
    if ((this.endEvent - this.base) % CHUNK_EVENTS === 0) {
      this.chunks.pop();
    }
    return row;
  }

  /** Forgets the oldest event. Call it before freeing the event's versions. */
  shift(): void {
    addFreed(this.versions, this.at(this.firstEvent), this.freedBeforeFirst);
    this.firstEvent++;
    if (this.firstEvent - this.base >= CHUNK_EVENTS) {
      this.chunks.shift();
      this.base += CHUNK_EVENTS;
    }
  }

  /**
   * Call it before freeing `replaced`, the version before the event at `position`, which stays. Walks no longer find that version, so the
   * totals that they begin with take it in. `freedAt` stays exact from the event's revision on.
   */
  forgetReplaced(position: number, replaced: Row): void {
    const { versions } = this;
    for (const sum of [this.freedBeforeFirst, this.chunkAt(position - this.base).freedBefore]) {
      sum.add(versions.hashHighOf(replaced), versions.hashLowOf(replaced), versions.weightOf(replaced));
    }
  }

  /** The first position whose event is above `revision`. */
  after(revision: number): number {
    let low = this.firstEvent;
    let high = this.endEvent;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.versions.revisionOf(this.at(middle)) <= revision) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /** The total freed by compacting to `revision`: a chunk's stored total plus a walk within that chunk. `freed` is the current total. */
  freedAt(revision: number, freed: HashSum): HashSum {
    const end = this.after(revision);
    const sum = new HashSum();
    if (end === this.endEvent) {
      sum.copyFrom(freed);
      return sum;
    }
    const at = end - this.base;
    const chunk = this.chunkAt(at);
    const chunkFrom = end - (at % CHUNK_EVENTS);
    const from = Math.max(chunkFrom, this.firstEvent);
    sum.copyFrom(from === chunkFrom ? chunk.freedBefore : this.freedBeforeFirst);
    for (let position = from; position < end; position++) {
      addFreed(this.versions, this.at(position), sum);
    }
    return sum;
  }

  private chunkAt(at: number): Chunk {
    return this.chunks[Math.floor(at / CHUNK_EVENTS)] as Chunk;
  }
}

/** Adds what compacting past the event of `row` frees: the version it replaced, and itself where it is a tombstone. */
export function addFreed(versions: Versions, row: Row, sum: HashSum): void {
  const previous = versions.previousOf(row);
  if (previous !== 0 && !versions.isTombstone(previous)) {
    sum.add(versions.hashHighOf(previous), versions.hashLowOf(previous), versions.weightOf(previous));
  }
  if (versions.isTombstone(row)) {
    sum.add(versions.hashHighOf(row), versions.hashLowOf(row), versions.weightOf(row));
  }
}

/** Takes back what `addFreed` added. */
export function subtractFreed(versions: Versions, row: Row, sum: HashSum): void {
  const previous = versions.previousOf(row);
  if (previous !== 0 && !versions.isTombstone(previous)) {
    sum.subtract(versions.hashHighOf(previous), versions.hashLowOf(previous), versions.weightOf(previous));
  }
  if (versions.isTombstone(row)) {
    sum.subtract(versions.hashHighOf(row), versions.hashLowOf(row), versions.weightOf(row));
  }
}
