/**
 * Reads the history event by event, for watches.
 * It never changes the state; a following reader only delays the reclaiming of unread events.
 */
import { assert } from "../../../base/assert.ts";
import type { EventsWanted, HistoryReader, PinnedPairs } from "../kv-store.ts";
import { type HistoryEvent, type Pair, type PairList, revision } from "../model.ts";
import type { Mvcc } from "./mvcc.ts";
import { Rows } from "./rows.ts";
import { NO_BYTES, NO_ROW, type Row } from "./versions.ts";

/** The events that take as long as a short slice. */
const SLICE_EVENTS = 1000;
/** The memory of their rows. */
const SLICE_BYTES = 8 * SLICE_EVENTS;

export class HistoryWalk implements HistoryReader {
  /** Before the first `next`, the position before the first event. */
  position: number;
  revision = 0;
  isDelete = false;
  isLast = false;
  bytes: Uint8Array = NO_BYTES;
  keyFrom = 0;
  keyLength = 0;
  private readonly mvcc: Mvcc;
  private readonly follows: boolean;
  private readonly oldestRevision: number;
  private row: Row = NO_ROW;

  /** Begins at the event at position `from`, which must be in memory. Events up to `oldestRevision` have no previous pair. */
  constructor(mvcc: Mvcc, from: number, follows: boolean, oldestRevision = mvcc.oldestRevision) {
    this.oldestRevision = oldestRevision;
    this.mvcc = mvcc;
    this.follows = follows;
    this.position = from - 1;
    if (follows) {
      assert(mvcc.log.keptFrom === Number.POSITIVE_INFINITY, "one walk follows at a time");
      mvcc.log.keptFrom = from;
    }
  }

  next(): boolean {
    const { log, versions, visibleRevision } = this.mvcc;
    const position = this.position + 1;
    if (this.follows && this.isLast) {
      log.keptFrom = position; // a revision stays whole until the reader goes beyond it
    }
    if (position === log.end) {
      return false;
    }
    const row = log.at(position);
    const at = versions.revisionOf(row);
    if (at > visibleRevision) {
      return false;
    }
    this.position = position;
    versions.open(row);
    this.row = row;
    this.revision = at;
    this.isDelete = versions.isTombstone(row);
    this.isLast = position + 1 === log.end || versions.revisionOf(log.at(position + 1)) !== at;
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

  pairBytes(withPrevious: boolean): number {
    const previous = withPrevious ? this.previous() : NO_ROW;
    return this.bytesOf(this.row) + (previous === NO_ROW ? 0 : this.bytesOf(previous));
  }

  list(wanted: EventsWanted): Iterable<PairList> {
    return this.again(wanted, this.oldestShown).slices(wanted);
  }

  pin(wanted: EventsWanted): PinnedPairs {
    const { oldestShown } = this;
    const { positions } = wanted;
    positions.users++;
    return {
      pin: this.mvcc.pin(wanted.revisionFrom - 1),
      get memoryBytes(): number {
        return SLICE_BYTES + Math.ceil(positions.memoryBytes / positions.users);
      },
      slices: () => this.again(wanted, oldestShown).slices(wanted),
    };
  }

  close(): void {
    if (this.follows) {
      this.mvcc.log.keptFrom = Number.POSITIVE_INFINITY;
    }
  }

  /** A reader that follows keeps the previous pairs that it has shown. Another one loses them to a compaction. */
  private get oldestShown(): number {
    return this.follows ? this.oldestRevision : this.mvcc.oldestRevision;
  }

  private again({ positionFrom }: EventsWanted, oldestRevision: number): HistoryWalk {
    return new HistoryWalk(this.mvcc, positionFrom, false, oldestRevision);
  }

  private *slices(wanted: EventsWanted): Generator<PairList, undefined> {
    const { positions, positionLast, withPrevious } = wanted;
    const rows = new Rows(this.mvcc);
    let read = 0;
    for (let entry = wanted.entryFrom; entry < positions.length && this.position < positionLast; entry++) {
      const position = positions.positionAt(entry);
      if (!positions.continuesAt(entry)) {
        this.position = Math.max(this.position, position - 1);
      }
      while (this.position < Math.min(position, positionLast)) {
        const isThere = this.next();
        assert(isThere, "an event that was read before is still there");
        if (wanted.wants(this)) {
          rows.add(this.row);
          rows.add(withPrevious ? this.previous() : NO_ROW);
        }
        if (++read % SLICE_EVENTS === 0) {
          yield rows;
          rows.clear();
        }
      }
    }
    yield rows;
  }

  private bytesOf(row: Row): number {
    const { versions } = this.mvcc;
    versions.open(row);
    return versions.keyLength + versions.valueLength;
  }

  /** The pair as it was before this event's revision, in which a transaction may have written the key twice. */
  private previous(): Row {
    const { mvcc, row } = this;
    const last = this.revision > this.oldestRevision ? mvcc.versions.previousOf(row) : NO_ROW;
    return last === NO_ROW ? NO_ROW : mvcc.existingAt(last, this.revision - 1);
  }
}
