/**
 * The events that watchers of one interest are handed: where they lie in the history, and how large they are. They are not copied, so this
 * takes the same memory for one event as for a million.
 */
import { present } from "../../../base/assert.ts";
import type { EventsWanted, HistoryReader, PinnedPairs } from "../../kv/kv-store.ts";
import { type HistoryEvent, type LeaseId, newFound, type Pair, type PairList, revision } from "../../kv/model.ts";
import type { Positions } from "../../kv/versions/positions.ts";
import { type Interest, wants } from "./interest.ts";

/** The cost of reading an event again and of encoding it, in units of about a microsecond, and the bytes that are encoded in one unit. */
const READ_UNITS = 0.1;
const ENCODE_UNITS = 0.5;
const UNIT_BYTES = 2048;

/** How far the gathering of some events had come. */
export type EventsMark = Pick<Events, "count" | "pairBytes" | "positionLast">;

export class Events implements EventsWanted {
  /** Stands for these events in a cache. Unlike them, it does not keep the store in memory. */
  readonly token = {};
  readonly positions: Positions;
  count = 0;
  /** The bytes of all keys and values, including the previous ones. */
  pairBytes = 0;
  entryFrom: number;
  positionFrom: number;
  positionLast: number;
  revisionFrom: number;
  private readonly interest: Interest;
  private readonly reader: HistoryReader;
  private firstCopy: HistoryEvent | undefined;

  /** They begin with the event of `reader`, which is the last of `positions`. */
  constructor(interest: Interest, reader: HistoryReader, positions: Positions) {
    this.interest = interest;
    this.reader = reader;
    this.positions = positions;
    this.entryFrom = positions.length - 1;
    this.positionFrom = reader.position;
    this.positionLast = reader.position;
    this.revisionFrom = reader.revision;
  }

  get withPrevious(): boolean {
    return this.interest.withPrevious;
  }

  /** The most events that `slices` reads, wanted or not. */
  get readsMax(): number {
    return Math.min(this.positionLast + 1 - this.positionFrom, this.positions.covered);
  }

  /** The work of encoding them, in units of about a microsecond. */
  get units(): number {
    return this.readsMax * READ_UNITS + this.count * ENCODE_UNITS + this.pairBytes / UNIT_BYTES;
  }

  /** Whether `other` is sure to have the same events. It does, whatever its interest, if both have all of one stretch of the history. */
  areSame(other: Events): boolean {
    const isSameStretch = this.reader === other.reader && this.positionFrom === other.positionFrom && this.count === other.count;
    return this === other || (isSameStretch && this.hasAll && other.hasAll && this.withPrevious === other.withPrevious);
  }

  private get hasAll(): boolean {
    return this.count === this.positionLast + 1 - this.positionFrom;
  }

  wants(event: HistoryReader): boolean {
    return wants(this.interest, event);
  }

  add(position: number, pairBytes: number): void {
    this.count++;
    this.pairBytes += pairBytes;
    this.positionLast = position;
  }

  mark(): EventsMark {
    return { count: this.count, pairBytes: this.pairBytes, positionLast: this.positionLast };
  }

  /** The events that were added after `mark`; undefined if there are none. */
  after(mark: EventsMark): Events | undefined {
    if (mark.count === this.count) {
      return undefined;
    }
    const later = new Events(this.interest, this.reader, this.positions);
    later.count = this.count - mark.count;
    later.pairBytes = this.pairBytes - mark.pairBytes;
    later.entryFrom = this.entryFrom;
    later.positionFrom = mark.positionLast + 1;
    later.positionLast = this.positionLast;
    later.revisionFrom = this.revisionFrom;
    return later;
  }

  /** See `HistoryReader.list`. */
  slices(): Iterable<PairList> {
    return this.reader.list(this);
  }

  /** Keeps the events in the store, for a long answer. */
  pin(): PinnedPairs {
    return this.reader.pin(this);
  }

  /** A copy of the first event. All watchers share it, because a value may have a megabyte. */
  first(): HistoryEvent {
    this.firstCopy ??= present(this.copies().next().value, "a watcher is handed at least one event");
    return this.firstCopy;
  }

  *copies(): Generator<HistoryEvent, undefined> {
    for (const list of this.slices()) {
      for (let index = 0; index < list.length; index += 2) {
        const pair = present(copyOf(list, index), "an event has a pair");
        const previous = copyOf(list, index + 1);
        const event: HistoryEvent =
          pair.version === 0 ? { kind: "delete", key: pair.key, modRevision: pair.modRevision } : { kind: "put", pair };
        yield previous === undefined ? event : { ...event, previous };
      }
    }
  }
}

function copyOf(list: PairList, index: number): Pair | undefined {
  const found = newFound();
  if (!list.find(index, found)) {
    return undefined;
  }
  return {
    key: found.bytes.slice(found.keyFrom, found.valueFrom),
    value: found.bytes.slice(found.valueFrom, found.valueEnd),
    createRevision: revision(found.createRevision),
    modRevision: revision(found.modRevision),
    version: found.version,
    lease: found.lease as LeaseId,
  };
}
