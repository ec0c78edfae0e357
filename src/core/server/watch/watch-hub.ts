/**
 * Watches (PROTOCOL §5.4): hands every event that this server applies to the watchers that want it, a revision's events together and in order.
 * Those that keep up share one walk along the end of the history, those that lag share another. Both work in slices, and writes do not wait
 * for them. A client that takes nothing delays nobody: its watcher remembers where it is, and no event waits in memory for it.
 */
import { present } from "../../../base/assert.ts";
import type { Budget } from "../../../base/budgets.ts";
import { SLICE_UNITS } from "../../../base/slices.ts";
import type { HistoryReader, KvStore } from "../../kv/kv-store.ts";
import { type Revision, revision } from "../../kv/model.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import type { Applier } from "../loop/applier.ts";
import type { Buffers } from "../terms/memory.ts";
import { StoreError } from "../terms/store-error.ts";
import { CatchUp, mayJoin } from "./catch-up.ts";
import type { Events } from "./events.ts";
import type { Interest } from "./interest.ts";
import { TopicIndex } from "./topic-index.ts";
import { type WatchClient, type WatchCounts, Watcher } from "./watcher.ts";

/** Work in one turn of the event loop, in units of about a microsecond, and the pause of those that catch up. */
const TURN_UNITS = 2 * SLICE_UNITS;
const CATCH_UP_PAUSE_MS = 1;
/** The cost of each watcher that receives events. */
const WATCHER_UNITS = 1;

/** With more revisions than this to be handed out, nothing more is applied. */
export const REVISIONS_BEHIND_MAX = 10_000;

/**
 * The memory of a watcher besides its keys. Events stay in the history and do not count.
 * A connection may use as much as is still free, so a single one gets half and there is always room for the next.
 */
const WATCHER_BYTES = 1024;

/** Receives the progress of some watchers; null if none of them is left. */
type Tell = (revision: Revision | null) => void;
/** `laggard`: a watcher that was behind at the last check. It is remembered because the check runs after each batch, over many watchers. */
type Question = { readonly watchers: ReadonlySet<Watcher>; readonly tell: Tell; laggard: Watcher | undefined };

export type WatchHubOptions = {
  readonly applier: Pick<Applier, "store">;
  readonly life: Pick<Lifecycle, "after" | "endOfTurn" | "takesStreams" | "absence">;
  readonly buffers: Buffers;
  /** Less in tests and in the simulator. */
  readonly sliceUnits?: number;
};

export class WatchHub {
  private readonly options: WatchHubOptions;
  private readonly sliceUnits: number;
  private readonly index = new TopicIndex();
  private readonly watchers = new Set<Watcher>();
  private readonly catchUp: CatchUp;
  /** Where the walk is; null while nobody watches. */
  private walk: { readonly store: KvStore; readonly reader: HistoryReader } | null = null;
  /** Every event up to here was handed to the watchers that keep up. */
  private revision = 0;
  /** The revision whose events are being gathered or handed out; else `revision`. */
  private horizon = 0;
  /** The watchers of the last gathered topic that have not received its events yet; null while events are being gathered. */
  private receivers: Iterator<Watcher, undefined> | null = null;
  private questions: Question[] = [];
  private bytes = 0;
  private readonly budget: Budget;
  /** By connection. */
  private readonly bytesOf = new Map<object, number>();
  /** Events that were given to watchers that keep up. */
  private handed = 0;
  /** Another slice is due for what was applied. */
  private lagging = false;
  /** A slice for those that catch up is due. */
  private catchingUp = false;

  constructor(options: WatchHubOptions) {
    this.options = options;
    this.budget = options.buffers.open("watchers", () => this.bytes);
    this.sliceUnits = options.sliceUnits ?? TURN_UNITS;
    this.catchUp = new CatchUp({
      store: () => options.applier.store,
      horizon: () => this.horizon,
      onCaughtUp: (watcher) => this.join(watcher),
    });
  }

  get isWatched(): boolean {
    return this.watchers.size > 0;
  }

  /**
   * Whether delivery is so far behind that applying must pause. That is also the case once compaction overtakes the walk: undelivered
   * events are then kept beyond the history's limits, and one revision can take many megabytes.
   */
  get isBehind(): boolean {
    const { revision: last, compactedRevision } = this.options.applier.store;
    return this.lagging && (last - this.revision > REVISIONS_BEHIND_MAX || compactedRevision > this.revision);
  }

  /**
   * Begins a watcher of all events from revision `from` on, which may be in the past or the future; 0 is from now on. Its client hears nothing
   * before this returns. `owner`: the client's connection.
   */
  watch(interest: Interest, from: number, client: WatchClient, owner: object = client): Watcher | StoreError {
    const { applier, life } = this.options;
    if (!life.takesStreams) {
      return life.absence();
    }
    const weight = weightOf(interest);
    const ownerBytes = (this.bytesOf.get(owner) ?? 0) + weight;
    if (!this.budget.allows(this.bytes + weight + ownerBytes)) {
      const text = "This connection has its share of the watchers that this server can hold: ask another server, or end some of them.";
      return new StoreError("overloaded", "not-applied", text);
    }
    const since = applier.store.revision;
    if (this.walk === null) {
      this.follow(applier.store, since);
    }
    const watcher = new Watcher(interest, client, { owner, since, next: from > 0 ? from : since + 1 });
    this.count(owner, weight);
    this.watchers.add(watcher);
    if (watcher.next > this.horizon && mayJoin(watcher, applier.store)) {
      this.join(watcher);
    } else {
      this.goBehind(watcher);
    }
    return watcher;
  }

  /** The client of `watcher` takes events again. */
  resume(watcher: Watcher): void {
    if (watcher.state === "full") {
      this.goBehind(watcher);
    }
  }

  /** Ends a watcher that is no longer wanted. */
  end(watcher: Watcher): void {
    if (this.watchers.delete(watcher)) {
      this.count(watcher.owner, -weightOf(watcher.interest));
      this.leave(watcher);
      watcher.state = "over";
      // Without watchers, nothing else looks at the questions again.
      for (const { tell } of this.watchers.size === 0 ? this.questions.splice(0) : []) {
        tell(null);
      }
    }
  }

  /** Whether `owner` has a watcher. */
  has(owner: object): boolean {
    return this.bytesOf.has(owner);
  }

  private count(owner: object, bytes: number): void {
    this.bytes += bytes;
    const ofOwner = (this.bytesOf.get(owner) ?? 0) + bytes;
    if (ofOwner === 0) {
      this.bytesOf.delete(owner);
    } else {
      this.bytesOf.set(owner, ofOwner);
    }
  }

  /** The revision up to which each of `watchers` was handed every event; null while one of them lags, or where none is left. */
  progressOf(watchers: ReadonlySet<Watcher>): Revision | null {
    let isEmpty = true;
    for (const watcher of watchers) {
      if (this.lags(watcher)) {
        return null;
      }
      isEmpty &&= watcher.state === "over";
    }
    return isEmpty ? null : revision(this.revision);
  }

  private lags({ state, next }: Watcher): boolean {
    return state !== "over" && (state !== "live" || next > this.revision + 1);
  }

  /** Reports the progress of `watchers` as soon as none of them lags, including any that are added meanwhile. */
  askProgress(watchers: ReadonlySet<Watcher>, tell: Tell): void {
    this.questions.push({ watchers, tell, laggard: undefined });
    this.answer();
  }

  /** For display. There may be very many. */
  get all(): ReadonlySet<Watcher> {
    return this.watchers;
  }

  /** How many revisions `watcher` has yet to be given. */
  missingOf({ state, next }: Watcher): number {
    const from = state === "live" ? Math.max(next, this.revision + 1) : next;
    return Math.max(0, this.options.applier.store.revision + 1 - from);
  }

  inUse(): Readonly<Record<string, number>> {
    const work = { progressRequests: this.questions.length, catchUps: Number(!this.catchUp.idle) };
    return { ...work, watchers: this.watchers.size, watchingConnections: this.bytesOf.size };
  }

  counts(): WatchCounts {
    let slow = 0;
    let missing = 0;
    for (const watcher of this.watchers) {
      if (watcher.state !== "live") {
        slow++;
        missing += this.missingOf(watcher);
      }
    }
    return { watchers: this.watchers.size, slow, missing, events: this.handed + this.catchUp.handed };
  }

  /** A batch was applied, or another state took over. Returns about how many microseconds the watchers took. */
  onApplied(): number {
    const { store } = this.options.applier;
    if (this.walk === null) {
      return 0;
    }
    if (this.watchers.size === 0) {
      this.stopWalk();
      return 0;
    }
    if (this.walk.store !== store) {
      this.changeStore(store);
    }
    return this.lagging ? 0 : this.advance();
  }

  /** Ends all watchers, because this server has stopped serving. Nothing here keeps the store in memory after that. */
  endAll(error: StoreError): void {
    const all = [...this.watchers];
    for (const watcher of all) {
      this.end(watcher);
    }
    this.stopWalk();
    this.catchUp.clear();
    for (const watcher of all) {
      watcher.client.onEnd(error);
    }
  }

  /** Delivers applied events, as many as fit in one turn of the event loop. */
  private advance(): number {
    this.lagging = false;
    const units = this.walk === null ? 0 : this.handOut(this.walk);
    if (this.lagging) {
      this.options.life.endOfTurn(() => this.advance());
    }
    this.answer();
    return units;
  }

  private handOut({ store, reader }: NonNullable<WatchHub["walk"]>): number {
    const { sliceUnits } = this;
    const wasDelivering = this.receivers !== null;
    let units = wasDelivering ? this.deliver(sliceUnits) : 0;
    if (this.receivers === null && wasDelivering) {
      this.answer(); // under load every slice may end inside a revision
    }
    while (units < sliceUnits && this.receivers === null) {
      if (!reader.next()) {
        this.horizon = store.revision;
        this.revision = this.horizon;
        return units;
      }
      this.horizon = reader.revision;
      units += this.index.gather(reader);
      if (reader.isLast) {
        units += this.deliver(sliceUnits - units);
      }
    }
    this.lagging = true;
    return units;
  }

  /** Delivers the gathered events, which are complete up to the horizon, for about `units` microseconds. Returns the work done. */
  private deliver(units: number): number {
    let spent = 0;
    for (let topic = this.index.gathered.at(-1); topic !== undefined; topic = this.index.gathered.at(-1)) {
      const events = present(topic.events, "a gathered topic has events");
      this.receivers ??= topic.watchers.values();
      for (let next = this.receivers.next(); next.value !== undefined; next = this.receivers.next()) {
        this.hand(events, next.value);
        spent += WATCHER_UNITS;
        if (spent >= units) {
          return spent;
        }
      }
      spent += Math.floor(events.units); // small events are part of what their watchers cost
      topic.clear();
      this.index.gathered.pop();
      this.receivers = null;
    }
    this.revision = this.horizon;
    return spent;
  }

  private hand(events: Events, watcher: Watcher): void {
    const { horizon } = this;
    if (watcher.next > horizon) {
      return; // it has them, or begins later
    }
    const isTaken = watcher.client.onEvents(events, horizon as Revision);
    this.handed += isTaken ? events.count : 0;
    if (isTaken) {
      watcher.next = horizon + 1; // so it hears of no progress below these events while others still wait for them
    } else if (watcher.state === "live") {
      this.leave(watcher);
      watcher.next = horizon;
      watcher.state = "full";
    }
  }

  private stopWalk(): void {
    this.walk?.reader.close();
    this.walk = null;
    this.dropGathered();
  }

  /** Nothing is gathered or handed out any more. */
  private dropGathered(): void {
    for (const topic of this.index.gathered.splice(0)) {
      topic.clear();
    }
    this.receivers = null;
  }

  /** `watcher` has every event up to the horizon that it wants, and gets the next ones as they are applied. */
  private join(watcher: Watcher): void {
    watcher.state = "live";
    const topic = this.index.open(watcher.interest);
    topic.watchers.add(watcher);
    watcher.topicName = topic.name;
  }

  /** `watcher` gets nothing from the walk any more. */
  private leave(watcher: Watcher): void {
    if (watcher.state === "live") {
      const topic = present(this.index.named(watcher.topicName), "a live watcher has a topic");
      topic.watchers.delete(watcher);
      if (topic.watchers.size === 0) {
        this.index.remove(topic);
      }
    }
  }

  private goBehind(watcher: Watcher): void {
    this.catchUp.add(watcher);
    if (!this.catchingUp) {
      this.catchingUp = true;
      this.options.life.after(CATCH_UP_PAUSE_MS, () => this.stepCatchUp());
    }
  }

  private stepCatchUp(): void {
    this.catchUp.step(Math.min(this.sliceUnits, SLICE_UNITS));
    this.catchingUp = !this.catchUp.idle;
    if (this.catchingUp) {
      this.options.life.after(CATCH_UP_PAUSE_MS, () => this.stepCatchUp());
    }
    this.answer();
  }

  private follow(store: KvStore, last: number): void {
    this.walk = { store, reader: store.history(last + 1, true) };
    this.revision = last;
    this.horizon = last;
  }

  /** A snapshot replaced the state. The walk continues in the new history, unless that is compacted at our position. */
  private changeStore(store: KvStore): void {
    if (this.receivers !== null) {
      this.deliver(Number.POSITIVE_INFINITY); // some have heard of this revision, and must not hear of it again
    }
    this.dropGathered();
    const { revision: last } = this;
    const { compactedRevision } = store;
    for (const watcher of compactedRevision > last ? this.watchers : []) {
      if (watcher.state === "live" && watcher.next <= compactedRevision) {
        this.leave(watcher);
        watcher.next = Math.max(watcher.next, last + 1);
        this.goBehind(watcher);
      }
    }
    this.follow(store, Math.max(last, compactedRevision));
  }

  private answer(): void {
    if (this.questions.length > 0) {
      this.questions = this.questions.filter((question) => {
        const { watchers, tell, laggard } = question;
        if (laggard === undefined || !watchers.has(laggard) || !this.lags(laggard)) {
          question.laggard = this.laggardOf(watchers);
        }
        if (question.laggard === undefined) {
          tell(this.progressOf(watchers));
        }
        return question.laggard !== undefined;
      });
    }
  }

  private laggardOf(watchers: ReadonlySet<Watcher>): Watcher | undefined {
    for (const watcher of watchers) {
      if (this.lags(watcher)) {
        return watcher;
      }
    }
    return undefined;
  }
}

function weightOf({ key, rangeEnd }: Interest): number {
  return WATCHER_BYTES + key.length + (rangeEnd?.length ?? 0);
}
