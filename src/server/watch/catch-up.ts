/**
 * Serves watchers that lag, because they start in the past or their clients were slow.
 * They take turns reading the history, in slices between requests. A watcher whose next revision has been compacted is told so and ends.
 */
import type { HistoryReader, KvStore } from "../../kv/kv-store.js";
import { type HistoryEvent, type Revision, revision } from "../../kv/model.js";
import { wants } from "./interest.js";
import type { Watcher } from "./watcher.js";

/** Limits of one watcher's turn: bytes and events delivered, and events read. */
const TURN_BYTES = 1024 * 1024;
const TURN_EVENTS = 1000;
const TURN_EVENTS_READ = 20_000;
/**
 * The most memory that one revision's events may take for a watcher. They are delivered together, and one delete can cover every key.
 * A watcher that exceeds this is told that it was compacted, and its client reads the keys again.
 */
export const REVISION_BYTES_MAX = 128 * 1024 * 1024;
/** The memory of an event, besides its keys and values. */
const EVENT_BYTES = 400;
/** Costs in units of about a microsecond: skipping an event, copying one, and the overhead of a turn. */
const READ_UNITS = 0.2;
const COPY_UNITS = 1;
/** Bytes copied and encoded in one such unit. */
const UNIT_BYTES = 2048;
const TURN_UNITS = 5;

export type CatchUpOptions = {
  readonly store: () => KvStore;
  /** The last revision that live watchers are given now. */
  readonly horizon: () => number;
  /** The watcher has everything up to the horizon. */
  readonly onCaughtUp: (watcher: Watcher) => void;
};

/** One watcher's turn. */
type Turn = {
  readonly watcher: Watcher;
  readonly store: KvStore;
  readonly reader: HistoryReader;
  readonly events: HistoryEvent[];
  bytes: number;
  read: number;
  /** The revision of the last event read. */
  revision: number;
};

export class CatchUp {
  private readonly options: CatchUpOptions;
  private readonly waiting = new Set<Watcher>();
  private turn: Turn | null = null;
  /** Events that were given to watchers. */
  handed = 0;

  constructor(options: CatchUpOptions) {
    this.options = options;
  }

  get idle(): boolean {
    return this.turn === null && this.waiting.size === 0;
  }

  /** `watcher` goes on from its `next`. */
  add(watcher: Watcher): void {
    watcher.state = "behind";
    this.waiting.add(watcher);
  }

  /** Works for about `units` microseconds. */
  step(units: number): void {
    const store = this.options.store();
    if (this.turn !== null && (this.turn.store !== store || this.turn.watcher.next <= store.compactedRevision)) {
      this.waiting.add(this.turn.watcher); // its unread events were compacted, or the store was replaced
      this.turn = null;
    }
    let left = units;
    while (left > 0) {
      this.turn ??= this.nextTurn(store);
      if (this.turn === null) {
        return;
      }
      left -= this.read(this.turn, left);
    }
  }

  private nextTurn(store: KvStore): Turn | null {
    for (const watcher of this.waiting) {
      this.waiting.delete(watcher);
      if (watcher.state !== "behind") {
        continue;
      }
      if (watcher.next > store.compactedRevision) {
        return { watcher, store, reader: store.history(watcher.next), events: [], bytes: 0, read: 0, revision: 0 };
      }
      watcher.state = "over";
      watcher.client.onCompacted(revision(store.compactedRevision + 1));
    }
    return null;
  }

  /** Goes on with a turn, to its end where `units` suffice; returns the work done. */
  private read(turn: Turn, units: number): number {
    const { watcher, reader } = turn;
    const horizon = this.options.horizon();
    let spent = 0;
    while (spent < units && watcher.state === "behind") {
      if (!reader.next() || reader.revision > horizon) {
        this.turn = null;
        if (this.hand(turn, horizon)) {
          this.options.onCaughtUp(watcher);
        }
        return spent + TURN_UNITS;
      }
      if (reader.revision !== turn.revision && isLong(turn)) {
        this.turn = null;
        if (this.hand(turn, reader.revision - 1)) {
          this.waiting.add(watcher);
        }
        return spent + TURN_UNITS;
      }
      turn.revision = reader.revision;
      spent += this.take(turn);
    }
    if (watcher.state !== "behind") {
      this.turn = null;
    }
    return spent;
  }

  /** Adds the reader's current event to the turn if the watcher wants it. Returns the work done. */
  private take(turn: Turn): number {
    const { interest } = turn.watcher;
    turn.read++;
    if (!wants(interest, turn.reader)) {
      return READ_UNITS;
    }
    const event = turn.reader.event(interest.withPrevious);
    turn.events.push(event);
    const bytes = bytesOf(event);
    turn.bytes += bytes;
    if (turn.bytes > REVISION_BYTES_MAX) {
      turn.watcher.state = "over";
      turn.watcher.client.onCompacted(revision(turn.revision + 1));
    }
    return COPY_UNITS + bytes / UNIT_BYTES;
  }

  /** Delivers the events read, which are all up to `upTo`. Returns false if the client takes none now, or ended the watcher. */
  private hand({ watcher, events }: Turn, upTo: number): boolean {
    const isTaken = events.length === 0 || watcher.client.onEvents(events, upTo as Revision);
    this.handed += isTaken ? events.length : 0;
    if (watcher.state === "behind") {
      watcher.next = isTaken ? upTo + 1 : watcher.next;
      watcher.state = isTaken ? "behind" : "full";
    }
    return watcher.state === "behind";
  }
}

/** The memory that an event takes. */
export function bytesOf(event: HistoryEvent): number {
  const now = event.kind === "put" ? event.pair.key.length + event.pair.value.length : event.key.length;
  return EVENT_BYTES + now + (event.previous?.value.length ?? 0);
}

function isLong({ events, bytes, read }: Turn): boolean {
  return events.length >= TURN_EVENTS || bytes >= TURN_BYTES || read >= TURN_EVENTS_READ;
}
