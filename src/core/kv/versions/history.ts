/**
 * Reads the history event by event, for watches.
 * It never changes the state; a following reader only delays the reclaiming of unread events.
 */
import { assert } from "../../../base/assert.js";
import type { EventsWanted, HistoryReader, PinnedPairs } from "../kv-store.js";
import { type HistoryEvent, type Pair, type PairList, revision } from "../model.js";
import type { Mvcc } from "./mvcc.js";
import { Rows } from "./rows.js";
import { NO_BYTES, NO_ROW, type Row } from "./versions.js";

/** The events that take as long as a short slice. */
const SLICE_EVENTS = 1000;

export class HistoryWalk implements HistoryReader {
  revision = 0;
  isDelete = false;
  isLast = false;
  bytes: Uint8Array = NO_BYTES;
  keyFrom = 0;
  keyLength = 0;
  private readonly mvcc: Mvcc;
  private readonly follows: boolean;
  private readonly oldestRevision: number;
  /** The position of the next event in the log. */
  private position: number;
  private row: Row = NO_ROW;

  /** Begins at the events of revision `from`, which must be in memory. Those up to `oldestRevision` have no previous pair. */
  constructor(mvcc: Mvcc, from: number, follows: boolean, oldestRevision = mvcc.oldestRevision) {
    this.oldestRevision = oldestRevision;
    this.mvcc = mvcc;
    this.follows = follows;
    this.position = mvcc.log.after(from - 1);
    if (follows) {
      assert(mvcc.log.keptFrom === Number.POSITIVE_INFINITY, "one walk follows at a time");
      mvcc.log.keptFrom = this.position;
    }
  }

  next(): boolean {
    const { log, versions, visibleRevision } = this.mvcc;
    if (this.follows && this.isLast) {
      log.keptFrom = this.position; // a revision stays whole until the reader goes beyond it
    }
    if (this.position === log.end) {
      return false;
    }
    const row = log.at(this.position);
    const at = versions.revisionOf(row);
    if (at > visibleRevision) {
      return false;
    }
    this.position++;
    versions.open(row);
    this.row = row;
    this.revision = at;
    this.isDelete = versions.isTombstone(row);
    this.isLast = this.position === log.end || versions.revisionOf(log.at(this.position)) !== at;
    this.bytes = versions.bytes;
    this.keyFrom = versions.keyFrom;
    this.keyLength = versions.keyLength;
    return true;
  }

  event(withPrevious: boolean): HistoryEvent {
    const { mvcc, row } = this;
    const previous = withPrevious ? this.previous() : NO_ROW;
    const event: HistoryEvent & { previous?: Pair } = this.isDelete
      ? { kind: "delete", key: mvcc.versions.keyOf(row), modRevision: revision(this.revision) }
      : { kind: "put", pair: mvcc.pairOf(row) };
    if (previous !== NO_ROW) {
      event.previous = mvcc.pairOf(previous);
    }
    return event;
  }

  /** Adds the event's pair to `rows`, and the previous pair or a gap. */
  addTo(rows: Rows, withPrevious: boolean): void {
    rows.add(this.row);
    rows.add(withPrevious ? this.previous() : NO_ROW);
  }

  close(): void {
    if (this.follows) {
      this.mvcc.log.keptFrom = Number.POSITIVE_INFINITY;
    }
  }

  /** The pair as it was before this event's revision, in which a transaction may have written the key twice. */
  private previous(): Row {
    const { mvcc, row } = this;
    const last = this.revision > this.oldestRevision ? mvcc.versions.previousOf(row) : NO_ROW;
    return last === NO_ROW ? NO_ROW : mvcc.existingAt(last, this.revision - 1);
  }
}

/** See `KvStore.pinEvents`. */
export function pinEvents(mvcc: Mvcc, { from, last, wants, withPrevious, isFollowed }: EventsWanted): PinnedPairs {
  const oldestRevision = isFollowed === true ? 0 : mvcc.oldestRevision;
  const rows = new Rows(mvcc);
  function* slices(): Generator<PairList, undefined> {
    const walk = new HistoryWalk(mvcc, from, false, oldestRevision);
    rows.clear();
    for (let read = 1; walk.next() && walk.revision <= last; read++) {
      if (wants(walk)) {
        walk.addTo(rows, withPrevious);
      }
      if (read % SLICE_EVENTS === 0) {
        yield rows;
        rows.clear();
      }
    }
    yield rows;
  }
  return { pin: mvcc.pin(from - 1), memoryBytes: 8 * SLICE_EVENTS, slices };
}
