/**
 * Watches over a real state machine, in virtual time. Random watchers follow random commands, held against the reference model: clients take
 * nothing for a while, history is compacted under them, snapshots replace the state. Then the promises one by one.
 */

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { Model } from "../../../../sim/model/model.ts";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { compareBytes } from "../../../base/bytes.ts";
import { LEVEL_MAX, LEVEL_MIN } from "../../../base/levels.ts";
import { nextChance, nextInt, type Prng, seedPrng } from "../../../base/prng.ts";
import { ONLY_IN_FULL, SLOW, sized } from "../../../base/testing/run-settings.ts";
import { utf8Decode } from "../../../base/utf8.ts";
import type { KvStore, PinnedPairs } from "../../kv/kv-store.ts";
import { type HistoryEvent, isOpenEnd, type LeaseId, newFound, OPEN_END, prefixEnd, type Revision } from "../../kv/model.ts";
import type { Command } from "../../kv/operations/command.ts";
import { SESSION_LIMITS } from "../../kv/sessions/session-table.ts";
import { Store } from "../../kv/store.ts";
import { randomCommand, randomKey } from "../../kv/testing/generate.ts";
import { bytes, chunksOf, DEAF, payloadOf, restoreFrom } from "../../kv/testing/kit.ts";
import { buffersWithin } from "../terms/memory.ts";
import { StoreError } from "../terms/store-error.ts";
import type { Events } from "./events.ts";
import type { Interest } from "./interest.ts";
import { REVISIONS_BEHIND_MAX, WatchHub } from "./watch-hub.ts";
import { type WatchClient, Watcher } from "./watcher.ts";

const GONE = new StoreError("unavailable", "not-applied", "gone");

function revisionOf(event: HistoryEvent): number {
  return event.kind === "put" ? event.pair.modRevision : event.modRevision;
}

function bytesOf(event: HistoryEvent): number {
  const pairs = [event.kind === "put" ? event.pair : { key: event.key, value: [] }, ...(event.previous ? [event.previous] : [])];
  return pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}

/** A state machine, the hub over it, and the clock that both wait for. */
class World {
  readonly clock = new TestClock();
  readonly applier: { store: KvStore } = { store: Store.empty() };
  readonly hub: WatchHub;
  level = LEVEL_MIN;

  constructor(sliceUnits?: number) {
    const life = {
      after: (millis: number, work: () => void) => this.clock.after(millis, work),
      endOfTurn: (work: () => void) => this.clock.endOfTurn(work),
      takesStreams: true,
      absence: () => GONE,
    } as const;
    this.hub = new WatchHub({
      buffers: buffersWithin(2 ** 40),
      applier: this.applier,
      life,
      ...(sliceUnits === undefined ? {} : { sliceUnits }),
    });
  }

  /** Applies one batch and tells the hub. */
  apply(...commands: readonly Command[]): void {
    const { store } = this.applier;
    const requests = commands.map((command) => ({ session: 0, seq: 1, firstUnacked: 0, command }));
    store.applyBatch(store.appliedSlot + 1, payloadOf(requests), DEAF, this.level);
    this.hub.onApplied();
  }

  put(key: string, value = ""): void {
    this.apply({ kind: "put", key: bytes(key), value: bytes(value) });
  }

  watch(interest: Interest, from = 0): Client {
    const client = new Client();
    const watcher = this.hub.watch(interest, from, client);
    ok(watcher instanceof Watcher);
    client.watcher = watcher;
    return client;
  }

  /** Gives all lagging watchers time to catch up. */
  settle(): void {
    this.clock.advance(1000);
  }
}

class Client implements WatchClient {
  watcher: Watcher | undefined;
  readonly events: HistoryEvent[] = [];
  /** The revisions up to which each handing over reached. */
  readonly reached: number[] = [];
  isFull = false;
  lowest: number | undefined;
  error: StoreError | undefined;

  onEvents(handed: Events, revision: Revision): boolean {
    if (this.isFull) {
      return false;
    }
    const events = [...handed.copies()];
    equal(handed.count, events.length);
    ok(handed.pairBytes >= events.reduce((sum, event) => sum + bytesOf(event), 0));
    ok(events.length > 0 && this.lowest === undefined && this.error === undefined);
    ok(events.every((event) => revisionOf(event) <= revision && revisionOf(event) > (this.reached.at(-1) ?? 0)));
    this.events.push(...events);
    this.reached.push(revision);
    return true;
  }

  onCompacted(lowest: Revision): void {
    this.lowest = lowest;
  }

  onEnd(error: StoreError): void {
    this.error = error;
  }

  get keys(): string {
    return this.events
      .map((event) => (event.kind === "put" ? new TextDecoder().decode(event.pair.key) : `-${new TextDecoder().decode(event.key)}`))
      .join(" ");
  }
}

const request = (key: string) =>
  ({ session: 0, seq: 1, firstUnacked: 0, command: { kind: "put", key: bytes(key), value: bytes("") } }) as const;

const ALL_KINDS = { puts: true, deletes: true, withPrevious: false };
const ofKey = (key: string): Interest => ({ key: bytes(key), ...ALL_KINDS });
const ofPrefix = (key: string): Interest => ({ key: bytes(key), rangeEnd: prefixEnd(bytes(key)), ...ALL_KINDS });
const EVERYTHING: Interest = { key: OPEN_END, rangeEnd: OPEN_END, ...ALL_KINDS };

function randomInterest(prng: Prng): Interest {
  const key = randomKey(prng, false);
  const kinds = { puts: nextChance(prng, 0.9), deletes: nextChance(prng, 0.9), withPrevious: nextChance(prng, 0.5) };
  const end = nextChance(prng, 0.5) ? prefixEnd(key) : randomKey(prng, false);
  const isRange = nextChance(prng, 0.7) && (isOpenEnd(end) || compareBytes(key, end) < 0);
  return isRange ? { key, rangeEnd: end, ...kinds } : { key, ...kinds };
}

/** The part of `history` that a watcher must have been given. Its events name the pair before them. */
function expected({ key, rangeEnd, puts, deletes, withPrevious }: Interest, history: readonly HistoryEvent[]): HistoryEvent[] {
  return history
    .filter((event) => {
      const at = event.kind === "put" ? event.pair.key : event.key;
      const isIn =
        rangeEnd === undefined
          ? compareBytes(at, key) === 0
          : compareBytes(at, key) >= 0 && (isOpenEnd(rangeEnd) || compareBytes(at, rangeEnd) < 0);
      return isIn && (event.kind === "put" ? puts : deletes);
    })
    .map(({ previous, ...event }) => (withPrevious && previous !== undefined ? { ...event, previous } : event));
}

function runSeed(seed: number): { readonly events: number; readonly compacted: number } {
  const prng = seedPrng(seed);
  const world = new World(seed % 2 === 0 ? undefined : nextInt(prng, 1, 10)); // the live walk lags in every other run
  const model = new Model(SESSION_LIMITS.sessions);
  model.level = world.level;
  const clients: { readonly client: Client; readonly from: number }[] = [];
  for (let batch = 0; batch < 150; batch++) {
    if (nextChance(prng, 0.3)) {
      const from = nextChance(prng, 0.5) ? 0 : nextInt(prng, 1, model.revision + 8);
      clients.push({ client: world.watch(randomInterest(prng), from), from: from === 0 ? model.revision + 1 : from });
    }
    const commands: Command[] = [];
    for (let left = nextInt(prng, 1, 5); left > 0; left--) {
      const command = randomCommand(prng, model.revision, 1);
      if (command.kind !== "registerSession" && command.kind !== "expireSessions" && command.kind !== "closeSession") {
        model.request({ slot: batch + 1, session: 0, seq: 1, firstUnacked: 0 }, command);
        commands.push(command);
      }
    }
    world.apply(...commands);
    for (const { client } of clients) {
      if (nextChance(prng, 0.1)) {
        client.isFull = !client.isFull;
        if (!client.isFull && client.watcher !== undefined) {
          world.hub.resume(client.watcher);
        }
      }
    }
    if (nextChance(prng, 0.05)) {
      world.applier.store = restoreFrom(chunksOf(world.applier.store.openReadView()));
      world.hub.onApplied();
    }
    world.clock.advance(nextInt(prng, 0, 3));
    while (nextChance(prng, 0.5)) {
      world.applier.store.maintain(50);
    }
  }
  for (const { client } of clients) {
    client.isFull = false;
    world.hub.resume(client.watcher as Watcher);
  }
  world.settle();
  const history = model.versions.eventsFrom(1, 0);
  for (const { client, from } of clients) {
    const { interest, next, state } = client.watcher as Watcher;
    const end = client.lowest === undefined ? Number.POSITIVE_INFINITY : next;
    const due = history.filter((event) => revisionOf(event) >= from && revisionOf(event) < end);
    deepEqual(client.events, expected(interest, due), `seed ${seed}`);
    ok(client.lowest === undefined ? state === "live" : client.lowest > next && state === "over", `seed ${seed}`);
  }
  return {
    events: clients.reduce((sum, { client }) => sum + client.events.length, 0),
    compacted: clients.filter(({ client }) => client.lowest !== undefined).length,
  };
}

test("random watchers see exactly the history, in order, or are told that it was compacted", SLOW, () => {
  let events = 0;
  let compacted = 0;
  for (let seed = 1; seed <= sized({ short: 12, full: 40 }); seed++) {
    const seen = runSeed(seed);
    events += seen.events;
    compacted += seen.compacted;
  }
  ok(events > 1000 && compacted > 100, `${events} events, ${compacted} compacted`);
});

test("a start in the future waits; one from now on begins behind what the server had applied", () => {
  const world = new World();
  world.put("a");
  const future = world.watch(EVERYTHING, 5);
  const now = world.watch(EVERYTHING);
  equal(now.watcher?.since, 2);
  for (const key of ["b", "c", "d"]) {
    world.put(key);
  }
  deepEqual([future.keys, now.keys], ["d", "b c d"]);
});

test("a live watcher gets what a compaction in the same batch removes; one that starts below it is told where history begins", () => {
  const world = new World();
  const live = world.watch(ofPrefix("k"));
  world.apply(
    { kind: "put", key: bytes("k1"), value: bytes("1") },
    { kind: "put", key: bytes("k1"), value: bytes("2") },
    { kind: "deleteRange", key: bytes("k1") },
    { kind: "compact", revision: 4 },
  );
  equal(live.keys, "k1 k1 -k1");
  const late = world.watch(EVERYTHING, 4);
  const inTime = world.watch(EVERYTHING, 5);
  world.settle();
  world.put("x");
  deepEqual([late.lowest, late.keys, inTime.lowest, inTime.keys], [5, "", undefined, "x"]);
});

test("while the live walk lags behind a compaction, only those who watched before it get the previous pairs of its revision", () => {
  const world = new World(1);
  world.level = LEVEL_MAX;
  const interest = { ...EVERYTHING, withPrevious: true };
  const live = world.watch(interest);
  world.apply(...["a", "b", "c", "c"].map((key) => request(key).command), { kind: "compact", revision: 4 });
  const [inTime, late] = [world.watch(interest, 5), world.watch(interest, 4)];
  world.settle();
  world.put("c");
  world.settle();
  const previous = ({ events }: Client) => events.map((event) => event.previous?.modRevision);
  deepEqual([previous(live).slice(3), previous(inTime), late.lowest, late.keys], [[4, 5], [undefined, 5], 5, ""]);
});

test("a client that takes nothing delays nobody, and goes on where it was", () => {
  const world = new World();
  const [slow, quick] = [world.watch(EVERYTHING), world.watch(EVERYTHING)];
  world.put("a");
  slow.isFull = true;
  for (const key of ["b", "c", "d"]) {
    world.put(key);
    world.settle();
  }
  deepEqual([slow.keys, quick.keys], ["a", "a b c d"]);
  slow.isFull = false;
  world.hub.resume(slow.watcher as Watcher);
  world.settle();
  world.put("e");
  deepEqual([slow.keys, slow.reached], ["a b c d e", [2, 5, 6]]);
});

test("progress is told once everybody it speaks for was handed everything", () => {
  const world = new World();
  const [slow, quick] = [world.watch(EVERYTHING), world.watch(ofKey("x"))];
  const both = new Set([slow.watcher as Watcher, quick.watcher as Watcher]);
  const told: string[] = [];
  world.hub.askProgress(both, (revision) => told.push(`both ${revision}`));
  slow.isFull = true;
  world.put("a");
  world.hub.askProgress(both, (revision) => told.push(`both ${revision}`));
  world.hub.askProgress(new Set([quick.watcher as Watcher]), (revision) => told.push(`quick ${revision}`));
  world.put("b");
  deepEqual(told, ["both 1", "quick 2"]);
  slow.isFull = false;
  world.hub.resume(slow.watcher as Watcher);
  world.settle();
  deepEqual(told, ["both 1", "quick 2", "both 3"]);
  const future = world.watch(EVERYTHING, 5);
  world.hub.askProgress(new Set([future.watcher as Watcher]), (revision) => told.push(`future ${revision}`));
  equal(told.length, 3, "an answer of revision 3 would have its client go on from 4");
  world.put("c");
  deepEqual(told.slice(3), ["future 4"]);
});

test("progress never falls behind the events that a watcher has, and is told while slices still end inside revisions", () => {
  const world = new World(1);
  const [first] = [world.watch(EVERYTHING), world.watch(EVERYTHING)] as const;
  world.apply(...["a", "b", "c"].map((key) => request(key).command));
  const told: (Revision | null)[] = [];
  deepEqual(first.reached, [2]);
  world.hub.askProgress(new Set([first.watcher as Watcher]), (revision) => told.push(revision));
  world.settle();
  deepEqual(told, [2]);
});

test("a question for progress ends with the last watcher", () => {
  const world = new World();
  const future = world.watch(EVERYTHING, 9).watcher as Watcher;
  const told: (Revision | null)[] = [];
  world.hub.askProgress(new Set([future]), (revision) => told.push(revision));
  world.hub.end(future);
  deepEqual(told, [null]);
});

test("a revision with more events than a turn bears comes in one piece, and so does what is written meanwhile", () => {
  const world = new World();
  const keys = Array.from({ length: 10_000 }, (_, i) => `k${i}`);
  world.apply(...keys.map((key) => ({ kind: "put", key: bytes(key), value: bytes("") }) as const));
  const client = world.watch(EVERYTHING);
  world.apply({ kind: "deleteRange", key: OPEN_END, rangeEnd: OPEN_END });
  world.put("after");
  deepEqual([world.hub.isBehind, client.events.length], [false, 0]);
  world.clock.advance(0);
  deepEqual([client.events.length, client.reached.length], [keys.length + 1, 2]);
});

test("watchers of one key hear of it in slices, in order; only if very much is behind, writes wait", () => {
  const world = new World(100);
  const clients = Array.from({ length: 1000 }, () => world.watch(ofKey("a")));
  const heard = (): number => clients.filter(({ events }) => events.length > 0).length;
  world.put("a");
  equal(heard(), 100);
  world.put("a");
  equal(heard(), 100, "a write hands out nothing while slices are due");
  world.applier.store.applyBatch(3, payloadOf(Array.from({ length: REVISIONS_BEHIND_MAX }, () => request("b"))), DEAF);
  world.hub.onApplied();
  equal(world.hub.isBehind, true);
  world.clock.advance(0);
  deepEqual([world.hub.isBehind, clients.every(({ keys }) => keys === "a a")], [false, true]);
});

test("writes wait while memory that compaction freed is kept for watchers who have yet to hear of it", () => {
  const world = new World(10);
  const clients = Array.from({ length: 100 }, () => world.watch(ofKey("a")));
  world.put("a");
  world.put("a");
  equal(world.hub.isBehind, false);
  world.apply({ kind: "compact", revision: 3 });
  equal(world.hub.isBehind, true);
  world.clock.advance(0);
  deepEqual([world.hub.isBehind, clients.every(({ keys }) => keys === "a a")], [false, true]);
});

test("only events that a watcher was given are counted", () => {
  const world = new World();
  world.watch(EVERYTHING);
  world.watch(EVERYTHING, 4);
  for (const key of ["a", "b", "c"]) {
    world.put(key);
  }
  equal(world.hub.counts().events, 4, "all three, and the last one");
});

test("one connection cannot have all watchers, and there is room for the next", { skip: ONLY_IN_FULL }, () => {
  const world = new World();
  const interest = { ...ofKey(""), key: new Uint8Array(1024 * 1024) };
  const begin = (owner: object): number => {
    let count = 0;
    while (world.hub.watch(interest, 0, new Client(), owner) instanceof Watcher) {
      count++;
    }
    return count;
  };
  const [first, second] = [{}, {}];
  deepEqual([begin(first), begin(second), begin(first)], [127, 64, 0]);
});

/** Fills `folders` folders in turn, with keys of one lease. So the end of the lease deletes them in another order than a range does. */
function fillFolders(world: World, folders: number, keys: number): void {
  world.level = LEVEL_MAX;
  world.apply({ kind: "grantLease", lease: LEASE, ttlSeconds: 60 });
  const keyOf = (i: number): Uint8Array => bytes(`f/${100 + (i % folders)}/${i}`);
  world.apply(...Array.from({ length: keys }, (_, i) => ({ kind: "put", key: keyOf(i), value: bytes("v"), lease: LEASE }) as const));
}

const LEASE = 7n as LeaseId;
const DELETIONS: Readonly<Record<string, Command>> = {
  "a range": { kind: "deleteRange", key: OPEN_END, rangeEnd: OPEN_END },
  "a lease": { kind: "revokeLease", lease: LEASE },
};

for (const [name, deletion] of Object.entries(DELETIONS)) {
  for (const isLive of [true, false]) {
    test(`the deletion of ${name} takes a few bytes an event, however the interests of ${isLive ? "live" : "late"} watchers overlap`, () => {
      const [folders, keys] = [40, 2000];
      const world = new World();
      fillFolders(world, folders, keys);
      const at = world.applier.store.revision + 1;
      const lists = new Set<Events["positions"]>();
      const watch = (interest: Interest): Client => {
        const client = world.watch({ ...interest, withPrevious: true }, at);
        const take = client.onEvents.bind(client);
        client.onEvents = (events, revision) => {
          lists.add(events.positions);
          ok(events.readsMax <= 2 * events.count, "a watcher does not read the whole revision again");
          return take(events, revision);
        };
        return client;
      };
      if (!isLive) {
        world.apply(deletion);
      }
      const ofFolders = Array.from({ length: folders }, (_, i) => watch(ofPrefix(`f/${100 + i}/`)));
      const overlapping = Array.from({ length: 20 }, (_, i) => watch({ ...ofKey(`a${i}`), rangeEnd: bytes("f/101") }));
      if (isLive) {
        world.apply(deletion);
      }
      world.settle();
      for (const [i, { events, reached }] of [...ofFolders, ...overlapping].entries()) {
        deepEqual([events.length, reached], [keys / folders, [at]]);
        ok(events.every(({ previous }) => new TextDecoder().decode(previous?.key).startsWith(`f/${100 + (i < folders ? i : 0)}/`)));
      }
      equal(lists.size, folders + 1, "the overlapping interests share one list");
      ok([...lists].reduce((sum, { memoryBytes }) => sum + memoryBytes, 0) <= (name === "a range" ? 1 : 8) * keys);
    });
  }
}

test("pinned events outlast a compaction, with their previous pairs", () => {
  const world = new World();
  world.level = LEVEL_MAX;
  world.apply(...["a", "b", "c"].map((key) => ({ kind: "put", key: bytes(key), value: bytes("old") }) as const));
  const pinned: PinnedPairs[] = [];
  const client = world.watch({ ...ofKey("b"), rangeEnd: OPEN_END, withPrevious: true });
  client.onEvents = (events) => pinned.push(events.pin()) > 0;
  world.apply({ kind: "deleteRange", key: OPEN_END, rangeEnd: OPEN_END }, { kind: "compact", revision: 4 });
  world.put("a", "new");
  world.apply({ kind: "compact", revision: 5 });
  world.applier.store.maintain(1e6);
  const found = newFound();
  const texts = [...(pinned[0]?.slices() ?? [])].flatMap((list) =>
    Array.from({ length: list.length }, (_, i) => list.find(i, found) && utf8Decode(found.bytes.subarray(found.keyFrom, found.valueEnd))),
  );
  deepEqual(texts, ["b", "bold", "c", "cold"]);
});

test("a watcher is told of a compaction that comes while its turn is handed out", () => {
  const world = new World(1);
  world.put("a");
  world.put("a");
  const clients = [world.watch(EVERYTHING, 2), world.watch(EVERYTHING, 2)] as const;
  while (clients[0].events.length === 0) {
    world.clock.advance(1);
  }
  world.apply({ kind: "compact", revision: 3 });
  world.applier.store.maintain(1e6);
  world.settle();
  deepEqual([clients[0].keys, clients[1].keys, clients[1].lowest], ["a a", "", 4]);
});

test("a question for progress looks at one watcher after each batch, while that one lags", () => {
  const world = new World();
  let looks = 0;
  class Watched extends Set<Watcher> {
    override [Symbol.iterator](): SetIterator<Watcher> {
      looks++;
      return super[Symbol.iterator]();
    }
  }
  const watchers = new Watched([world.watch(EVERYTHING).watcher as Watcher, world.watch(EVERYTHING, 9).watcher as Watcher]);
  const told: (Revision | null)[] = [];
  world.hub.askProgress(watchers, (revision) => told.push(revision));
  equal(looks, 1);
  for (let i = 0; i < 6; i++) {
    world.put("k");
  }
  deepEqual([looks, told], [1, []]);
  world.put("k");
  deepEqual(told, [8]);
});

test("large values are caught up with in many turns of the event loop", () => {
  const world = new World();
  for (let i = 0; i < 20; i++) {
    world.apply({ kind: "put", key: bytes("k"), value: new Uint8Array(1024 * 1024) });
  }
  const client = world.watch(EVERYTHING, 1);
  const handedOver: number[] = [];
  while (client.events.length < 20) {
    const before = client.events.length;
    world.clock.advance(1);
    handedOver.push(client.events.length - before);
  }
  ok(Math.max(...handedOver) <= 2, `${handedOver}`);
});

test("a snapshot in the middle of a revision that nobody watches any more holds up nothing", () => {
  const world = new World();
  world.apply(...Array.from({ length: 20_000 }, (_, i) => ({ kind: "put", key: bytes(`k${i}`), value: bytes("") }) as const));
  const client = world.watch(EVERYTHING);
  world.apply({ kind: "deleteRange", key: OPEN_END, rangeEnd: OPEN_END });
  equal(client.events.length, 0);
  world.hub.end(client.watcher as Watcher);
  world.applier.store = restoreFrom(chunksOf(world.applier.store.openReadView()));
  world.hub.onApplied();
  const next = world.watch(EVERYTHING);
  world.clock.advance(0);
  world.put("after");
  deepEqual([client.events.length, next.keys], [0, "after"]);
});

test("a client may end its watcher while it is handed events", () => {
  const world = new World();
  world.put("a");
  for (const from of [0, 1]) {
    for (const isTaken of [true, false]) {
      const client = world.watch(EVERYTHING, from);
      let calls = 0;
      client.onEvents = () => {
        calls++;
        world.hub.end(client.watcher as Watcher);
        return isTaken;
      };
      world.put("b");
      world.settle();
      world.put("c");
      world.hub.resume(client.watcher as Watcher);
      world.settle();
      deepEqual([calls, client.watcher?.state], [1, "over"]);
    }
  }
});

test("watchers of the same keys share their events", () => {
  const world = new World();
  const shared: unknown[] = [];
  for (let i = 0; i < 3; i++) {
    const client = new Client();
    client.onEvents = (events) => shared.push(events) > 0;
    world.hub.watch(ofPrefix("a"), 0, client);
  }
  world.put("ab");
  equal(new Set(shared).size, 1);
  equal(shared.length, 3);
});

test("watchers of other keys are not looked at where another begins or ends", () => {
  const world = new World();
  let looks = 0;
  const clients = ["a", "b", "c"].map((from) => {
    const key = bytes(from);
    const interest = { rangeEnd: bytes("x"), ...ALL_KINDS };
    Object.defineProperty(interest, "key", { get: () => ++looks && key });
    return world.watch(interest as unknown as Interest);
  });
  looks = 0;
  const another = world.watch({ key: bytes("d"), rangeEnd: bytes("x"), ...ALL_KINDS });
  world.hub.end(another.watcher as Watcher);
  equal(looks, 0, "a hundred thousand may overlap");
  world.hub.end(clients[0]?.watcher as Watcher);
  world.put("e");
  deepEqual([clients[0]?.keys, clients[1]?.keys, clients[2]?.keys], ["", "e", "e"]);
});

test("the end of the server ends every watcher, with its reason", () => {
  const world = new World();
  const client = world.watch(EVERYTHING);
  world.hub.endAll(GONE);
  world.put("a");
  deepEqual([client.error, client.keys], [GONE, ""]);
});

test("watchers that are behind share one walk of the history, wherever in it they start, and whenever they come", SLOW, () => {
  const world = new World();
  const old = 30_000;
  world.apply(...Array.from({ length: old }, (_, i) => request(`old${i}`).command));
  world.apply(...Array.from({ length: 200 }, (_, i) => request(`quiet${i}`).command));
  const { store } = world.applier;
  const history = store.history.bind(store);
  let read = 0;
  store.history = (from, follows) => {
    const reader = history(from, follows);
    const next = reader.next.bind(reader);
    reader.next = () => ++read > 0 && next();
    return reader;
  };
  const clients = Array.from({ length: 200 }, (_, i) => world.watch(ofKey(`quiet${i}`), 2 + 7 * i));
  const [early, late] = [world.watch(ofPrefix("old"), 2), world.watch(ofPrefix("old"), 502)];
  world.settle();
  ok(clients.every(({ keys }, i) => keys === `quiet${i}`));
  deepEqual([early.events.length, late.events.length], [old, old - 500]);
  ok(read < 3 * old, `${read} events were read`);
  read = 0;
  const oneByOne = clients.map((_, i) => {
    world.clock.advance(1);
    return world.watch(ofKey(`quiet${i}`), 2);
  });
  world.settle();
  ok(oneByOne.every(({ keys }, i) => keys === `quiet${i}`));
  ok(read < 12 * old, `${read} events were read for watchers that came one by one`);
});
