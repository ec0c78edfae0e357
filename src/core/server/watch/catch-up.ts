/**
 * Serves watchers that lag, because they start in the past or their clients were slow. The history is read in turns, in slices between
 * requests. A turn begins where the longest waiting watcher is, and takes along all that it passes, so they share the work and stay
 * together from then on. A watcher whose next revision has been compacted is told so and ends.
 */
import type { KvStore } from "../../kv/kv-store.ts";
import { type Revision, revision } from "../../kv/model.ts";
import type { Budget, Sliced } from "../../kv/operations/budget.ts";
import type { EventsMark } from "./events.ts";
import { type Topic, TopicIndex } from "./topic-index.ts";
import type { Watcher } from "./watcher.ts";

/** Limits of a turn: bytes and events gathered, and events read. */
const TURN_BYTES = 1024 * 1024;
const TURN_EVENTS = 1000;
const TURN_EVENTS_READ = 200_000;
/** After a turn, one slice is left out for this many events read. Watchers that reconnect one by one gather meanwhile, and share the next. */
const REST_EVENTS_READ = 2000;
/** Each watcher of a turn raises its limits by this share, so that taking them along stays a small part of the work. */
const WATCHER_SHARE = 1 / 1000;
/** The cost of taking a watcher along, in units of about a microsecond. */
const WATCHER_UNITS = 3;

export type CatchUpOptions = {
  readonly store: () => KvStore;
  /** The last revision that live watchers are given now. */
  readonly horizon: () => number;
  /** The watcher has everything up to the horizon. */
  readonly onCaughtUp: (watcher: Watcher) => void;
};

/** A watcher in a turn. It gets the events of its topic but those up to `skipped`, which were gathered before the turn reached it. */
type Rider = { readonly watcher: Watcher; readonly topic: Topic; readonly skipped: EventsMark | undefined };
/** A turn reads the history of `store` from revision `from` on. */
type Turn = { readonly store: KvStore; readonly from: number; readonly index: TopicIndex; readonly riders: Rider[]; read: number };

/**
 * The live walk may lag behind a compaction. It still shows what that has dropped, but only to those who were watching before. Others
 * get the oldest revision from the history.
 */
export function mayJoin({ next }: Watcher, { revision: newest, compactedRevision }: KvStore): boolean {
  return next > Math.min(compactedRevision + 1, newest);
}

export class CatchUp {
  private readonly options: CatchUpOptions;
  /** By their next revision, in the order of arrival. */
  private readonly waiting = new Map<number, Set<Watcher>>();
  private readonly budget: Budget = { left: 0 };
  private work: Sliced<undefined> | null = null;
  /** Events that were given to watchers. */
  handed = 0;

  constructor(options: CatchUpOptions) {
    this.options = options;
  }

  get idle(): boolean {
    return this.work === null && this.waiting.size === 0;
  }

  /** `watcher` goes on from its `next`. */
  add(watcher: Watcher): void {
    watcher.state = "behind";
    this.waiting.set(watcher.next, (this.waiting.get(watcher.next) ?? new Set()).add(watcher));
  }

  /** All watchers have ended. */
  clear(): void {
    this.waiting.clear();
    this.work = null;
  }

  /** Works for about `units` microseconds. */
  step(units: number): void {
    this.budget.left = units;
    this.work ??= this.takeTurns();
    if (this.work.next().done === true) {
      this.work = null;
    }
  }

  /** Charges the slice, and says whether it is used up. */
  private spend(units: number): boolean {
    this.budget.left -= units;
    return this.budget.left <= 0;
  }

  private *takeTurns(): Sliced<undefined> {
    for (const from of this.waiting.keys()) {
      for (let rest = yield* this.takeTurn(from); rest >= REST_EVENTS_READ; rest -= REST_EVENTS_READ) {
        yield;
      }
    }
  }

  /** Returns the number of events that the turn has read. */
  private *takeTurn(from: number): Sliced<number> {
    const turn: Turn = { store: this.options.store(), from, index: new TopicIndex(), riders: [], read: 0 };
    yield* this.board(turn, from);
    const upTo = turn.riders.length === 0 ? from : yield* this.read(turn);
    for (const rider of turn.riders) {
      // The events lie in the history, which may go away between two slices.
      if (this.spend(this.hand(rider, this.isGone(turn) ? null : upTo))) {
        yield;
      }
    }
    return turn.read;
  }

  private isGone({ store, from }: Turn): boolean {
    return this.options.store() !== store || from <= store.compactedRevision;
  }

  /** Takes along the watchers whose next revision is `next`. */
  private *board({ index, riders }: Turn, next: number): Sliced<undefined> {
    const watchers = this.waiting.get(next) ?? [];
    this.waiting.delete(next);
    for (const watcher of watchers) {
      if (watcher.state === "behind") {
        const topic = index.open(watcher.interest);
        riders.push({ watcher, topic, skipped: topic.events?.mark() });
      }
      if (this.spend(WATCHER_UNITS)) {
        yield;
      }
    }
  }

  /** Gathers the events of whole revisions, and returns the last. Null if the history went away before or meanwhile. */
  private *read(turn: Turn): Sliced<number | null> {
    const { store, from, index, riders } = turn;
    if (this.isGone(turn)) {
      return null;
    }
    const reader = store.history(from);
    while (reader.next() && reader.revision <= this.options.horizon()) {
      turn.read++;
      const { revision: at, isLast } = reader;
      if (this.spend(index.gather(reader))) {
        yield;
      }
      const fill = Math.max(index.bytes / TURN_BYTES, index.events / TURN_EVENTS, turn.read / TURN_EVENTS_READ);
      if (isLast && fill >= 1 + riders.length * WATCHER_SHARE) {
        return at;
      }
      if (isLast && this.waiting.has(at + 1)) {
        yield* this.board(turn, at + 1);
      }
      if (this.isGone(turn)) {
        return null;
      }
    }
    return this.options.horizon();
  }

  /** Gives a watcher its part of a turn that reached `upTo`, and finds its next place. Returns the work done. */
  private hand({ watcher, topic, skipped }: Rider, upTo: number | null): number {
    if (watcher.state !== "behind") {
      return 0;
    }
    if (upTo === null) {
      const store = this.options.store();
      if (watcher.next <= store.compactedRevision) {
        watcher.state = "over";
        watcher.client.onCompacted(revision(store.compactedRevision + 1));
      } else {
        this.add(watcher);
      }
      return 1;
    }
    const events = skipped === undefined ? topic.events : topic.events?.after(skipped);
    const isTaken = events === undefined || watcher.client.onEvents(events, upTo as Revision);
    const taken = isTaken ? events : undefined;
    this.handed += taken?.count ?? 0;
    if (watcher.state === "behind" && !isTaken) {
      watcher.state = "full";
    } else if (watcher.state === "behind") {
      watcher.next = Math.max(watcher.next, upTo + 1);
      if (upTo >= this.options.horizon() && mayJoin(watcher, this.options.store())) {
        this.options.onCaughtUp(watcher);
      } else {
        this.add(watcher);
      }
    }
    return 1 + (taken?.units ?? 0);
  }
}
