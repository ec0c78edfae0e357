/**
 * A client with a few watchers on one stream of etcd's Watch service. Each resumes after its last revision, as in etcd's clients. The client
 * stalls, changes servers, cancels watchers and requests progress. Every response is checked against the log.
 */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Event_EventType, type Event as WireEvent } from "../../src/api/gen/etcd/data_pb.ts";
import {
  WatchCreateRequest_FilterType as Filter,
  Watch,
  type WatchRequestSchema,
  type WatchResponse,
} from "../../src/api/gen/etcd/rpc_pb.ts";
import { EMPTY_BYTES } from "../../src/base/bytes.ts";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { type HistoryEvent, OPEN_END, prefixEnd } from "../../src/core/kv/model.ts";
import { ApiClient, demandShown, revisionOf, type Stream } from "../api/client.ts";
import type { Replay } from "../checkers/store/replay.ts";
import { demandExact, demandProgress, type WatchPosition } from "../checkers/store/watches.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Keys } from "../model/versions.ts";
import { Violation } from "../observer.ts";
import { pick } from "../scenario/random.ts";
import { pairOf } from "./kv-messages.ts";
import type { Key } from "./parts.ts";
import { textBytes } from "./texts.ts";

/** The mean time between two of its decisions, and its longest stall. */
const LOOK_MICROS = 200_000;
const STALL_MICROS = 3_000_000;
/** Chances per response and per decision. */
const STALL_CHANCE = 0.02;
const LEAVE_CHANCE = 0.04;
const REPLACE_CHANCE = 0.03;
const ASK_CHANCE = 0.2;
/** Small windows let the server feel a stall at once. */
const WINDOWS_BYTES = [1, 1, 500, 64 * 1024];
/** The id in a response that is about no single watcher. */
const NO_WATCHER = -1n;

/** The state that all watch clients share. */
export type WatchContext = {
  readonly cluster: Pick<Cluster, "engine" | "machines" | "tally" | "monitor" | "server" | "run">;
  readonly replay: Replay;
  readonly keys: readonly Key[];
};

/** `next` is 0 until a watcher from now on has begun. */
type Watcher = Omit<WatchPosition, "next" | "noticed"> & {
  readonly keys: Keys;
  readonly options: { readonly fragment: boolean; readonly progressNotify: boolean };
  /** Whether the client chooses the id. */
  readonly namesId: boolean;
  next: number;
  noticed: number;
};

/** One stream to one life of a server. */
type Visit = {
  readonly server: number;
  readonly stream: Stream<MessageInitShape<typeof WatchRequestSchema>>;
  /** The server's store when the stream began; a snapshot replaces it. */
  readonly store: unknown;
  /** The watchers that were asked for, in order, each with the revision that the server had shown by then. */
  readonly asked: { readonly watcher: Watcher; readonly shown: number; readonly watchId: bigint }[];
  /** The fragments of a response that is not complete yet. */
  readonly fragments: WatchResponse[];
  readonly created: Map<bigint, Watcher>;
};

export class SimWatchClient {
  readonly name: string;
  private readonly context: WatchContext;
  private readonly api: ApiClient;
  private readonly prng: Prng;
  private readonly watchers: readonly Watcher[];
  private visit: Visit | null = null;
  private stopped = true;
  /** Far above the ids that servers choose. */
  private nextId = 1n << 40n;
  /** The final server, and the revision that it must reach there. */
  private last: { readonly server: number; readonly revision: number } | null = null;

  constructor(id: number, watchers: number, context: WatchContext, prng: Prng) {
    this.name = `onlooker ${id}`;
    this.context = context;
    this.api = new ApiClient(context.cluster);
    this.prng = prng;
    this.watchers = Array.from({ length: watchers }, (_, at) => drawWatcher(`watcher ${at} of ${this.name}`, context.keys, prng));
  }

  /** Whether it has reached the final revision. */
  get isDone(): boolean {
    const { last } = this;
    return last !== null && this.watchers.every(({ next }) => next > last.revision);
  }

  start(): void {
    this.stopped = false;
    this.later();
  }

  stop(): void {
    this.stopped = true;
    this.visit?.stream.cancel();
  }

  /** From now on it stays at `server`, reads at once, and wants to hear of everything up to `revision`. */
  conclude(server: number, revision: number): void {
    this.last = { server, revision };
    this.visit?.stream.cancel();
  }

  private later(): void {
    this.context.cluster.engine.after(nextInt(this.prng, 1, 2 * LOOK_MICROS), () => {
      if (!this.stopped) {
        this.look();
        this.later();
      }
    });
  }

  private look(): void {
    const { visit, prng, last } = this;
    if (visit === null || !visit.stream.isOpen || (last === null && nextChance(prng, LEAVE_CHANCE))) {
      visit?.stream.cancel();
      this.go(last?.server ?? nextInt(prng, 0, this.context.cluster.machines.length));
    } else if (last !== null || nextChance(prng, ASK_CHANCE)) {
      visit.stream.send({ requestUnion: { case: "progressRequest", value: {} } });
    } else if (visit.created.size > 0 && nextChance(prng, REPLACE_CHANCE)) {
      visit.stream.send({ requestUnion: { case: "cancelRequest", value: { watchId: pick(prng, [...visit.created.keys()]) } } });
    }
  }

  private go(server: number): void {
    const stream = this.api.open(server, Watch.method.watch, {
      windowBytes: pick(this.prng, WINDOWS_BYTES),
      onMessage: (response) => this.onMessage(visit, response),
      onEnd: () => {},
    });
    const visit: Visit = {
      server,
      stream,
      store: this.context.cluster.server(server)?.store,
      asked: [],
      fragments: [],
      created: new Map(),
    };
    this.visit = visit;
    // A watcher of a revision that never comes would keep the stream from reporting progress.
    for (const watcher of this.watchers.filter(({ next }) => this.last === null || next <= this.last.revision)) {
      this.create(visit, watcher);
    }
  }

  private create({ server, stream, asked }: Visit, watcher: Watcher): void {
    const { keys, next, kinds, withPrevious } = watcher;
    const filters = [...(kinds.includes("put") ? [] : [Filter.NOPUT]), ...(kinds.includes("delete") ? [] : [Filter.NODELETE])];
    const value = { key: keys.key, rangeEnd: keys.rangeEnd ?? EMPTY_BYTES, startRevision: BigInt(next), prevKv: withPrevious, filters };
    const watchId = watcher.namesId ? this.nextId++ : 0n;
    asked.push({ watcher, watchId, shown: this.context.cluster.machines[server]?.port?.shownRevision ?? 0 });
    stream.send({ requestUnion: { case: "createRequest", value: { ...value, ...watcher.options, watchId } } });
  }

  /** Joins fragments. Go's client takes whatever follows one for its rest, so nothing may come between them. */
  private onMessage(visit: Visit, response: WatchResponse): void {
    const { fragments, created } = visit;
    if (fragments.some(({ watchId }) => watchId !== response.watchId || response.events.length === 0)) {
      throw new Violation("48", `${this.name} gets another response between the fragments of one`);
    }
    fragments.push(response);
    if (!response.fragment) {
      this.onResponse(visit, { ...response, events: fragments.splice(0).flatMap(({ events }) => events) });
    } else if (created.get(response.watchId)?.options.fragment === true) {
      this.note("watch fragment");
    } else {
      throw new Violation("48", `${this.name} gets a fragment for watcher ${response.watchId}, which has not asked for fragments`);
    }
  }

  private onProgress(watcher: Watcher, revision: number): void {
    demandProgress(this.context.replay, watcher, revision);
    watcher.next = revision + 1;
    watcher.noticed = revision;
  }

  private onResponse(visit: Visit, response: WatchResponse): void {
    const { cluster, replay } = this.context;
    const revision = revisionOf(response);
    const watcher = visit.created.get(response.watchId);
    if (response.created) {
      this.onCreated(visit, response);
    } else if (response.watchId === NO_WATCHER) {
      for (const each of visit.created.values()) {
        this.onProgress(each, revision);
      }
      this.note("watch progress");
    } else if (watcher !== undefined && response.canceled) {
      this.onCancelled(visit, watcher, response);
    } else if (watcher !== undefined && response.events.length === 0) {
      this.onProgress(watcher, revision);
      this.note("watch progress unasked");
    } else if (watcher !== undefined) {
      demandExact(replay, watcher, response.events.map(eventOf), revision);
      watcher.next = revision + 1;
      this.note(visit.store === cluster.server(visit.server)?.store ? "watch event" : "watch over a snapshot");
      this.maybeStall(visit);
    } else if (!response.canceled) {
      throw new Violation("48", `${this.name} is told of revision ${revision} for watcher ${response.watchId}, which it does not have`);
    }
  }

  private onCreated({ server, stream, asked, created }: Visit, response: WatchResponse): void {
    const since = revisionOf(response);
    const { watcher, shown = 0, watchId } = asked.shift() ?? {};
    if (watcher === undefined || created.has(response.watchId)) {
      throw new Violation("48", `${this.name} is told that watcher ${response.watchId} is created, which it has not asked for`);
    }
    if (since > this.context.replay.revision) {
      throw new Violation("48", `${watcher.who} is told that revision ${since} is applied, and the log ends before it`);
    }
    demandShown(`n${server + 1} begins a watch`, since, shown);
    if (response.canceled) {
      stream.cancel();
      return;
    }
    if (watcher.namesId && response.watchId !== watchId) {
      throw new Violation("48", `${watcher.who} asks for id ${watchId}, and gets ${response.watchId}`);
    }
    created.set(response.watchId, watcher);
    watcher.next ||= since + 1;
    this.note(watcher.next <= since ? "watch from the past" : "watch from now on");
    if (created.size > 1) {
      this.note("watches on one stream");
    }
  }

  /** The watcher was cancelled by its client, or has fallen behind a compaction. A new one takes its place. */
  private onCancelled(visit: Visit, watcher: Watcher, { watchId, compactRevision }: WatchResponse): void {
    const lowest = Number(compactRevision);
    const { compacted } = this.context.replay.model.versions;
    if (lowest !== 0) {
      if (lowest <= watcher.next || lowest > compacted + 1) {
        const text = `that history begins at ${lowest}; it wants ${watcher.next}, and the log is compacted up to ${compacted}`;
        throw new Violation("48", `${watcher.who} is told ${text}`);
      }
      watcher.next = lowest;
      visit.stream.send({ requestUnion: { case: "cancelRequest", value: { watchId } } });
    }
    this.note(lowest === 0 ? "watch cancelled" : "watch compacted");
    visit.created.delete(watchId);
    this.create(visit, watcher);
  }

  private maybeStall({ stream }: Visit): void {
    if (this.last === null && nextChance(this.prng, STALL_CHANCE)) {
      this.note("watch stalled");
      stream.pause();
      this.context.cluster.engine.after(nextInt(this.prng, 1, STALL_MICROS), () => stream.resume());
    }
  }

  private note(what: string): void {
    this.context.cluster.tally.add(what);
  }
}

/** It watches one key, a prefix or everything, from now on or from an early revision. */
function drawWatcher(who: string, all: readonly Key[], prng: Prng): Watcher {
  const { name, bytes } = pick(prng, all);
  const prefix = textBytes(name, 0);
  const [keys, wants] = pick<readonly [Keys, Watcher["wants"]]>(prng, [
    [{ key: bytes }, (key) => key === name],
    [{ key: prefix, rangeEnd: prefixEnd(prefix) }, (key) => key.startsWith(name)],
    [{ key: OPEN_END, rangeEnd: OPEN_END }, () => true],
  ]);
  const kinds: Watcher["kinds"] = nextChance(prng, 0.8) ? ["put", "delete"] : [pick(prng, ["put", "delete"] as const)];
  const options = { fragment: nextChance(prng, 0.5), progressNotify: nextChance(prng, 0.5) };
  return {
    who,
    keys,
    wants,
    kinds,
    options,
    namesId: nextChance(prng, 0.3),
    noticed: 0,
    withPrevious: nextChance(prng, 0.5),
    next: nextChance(prng, 0.5) ? 0 : nextInt(prng, 1, 30),
  };
}

export function eventOf({ type, kv, prevKv }: WireEvent): HistoryEvent {
  if (kv === undefined) {
    throw new Violation("48", "an event names no key");
  }
  const pair = pairOf(kv);
  const previous = prevKv && { previous: pairOf(prevKv) };
  return type === Event_EventType.PUT
    ? { kind: "put", pair, ...previous }
    : { kind: "delete", key: pair.key, modRevision: pair.modRevision, ...previous };
}
