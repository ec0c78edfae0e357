/** Opening watchers, and the events that they get. */
import assert from "node:assert/strict";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Event, Event_EventType } from "../../../src/api/gen/etcd/data_pb.ts";
import { KV, Watch, type WatchCreateRequestSchema, type WatchResponse } from "../../../src/api/gen/etcd/rpc_pb.ts";
import type { Api, Stream } from "../api.ts";
import { checkBytes, checkPairs, type Pair, putAll, revisionOf, under } from "../pairs.ts";
import { BOTH, casesOf, MANY, type Operation, type Place, type Prepared, times } from "../row.ts";

type Create = Exclude<MessageInitShape<typeof WatchCreateRequestSchema>, { $typeName: string }>;
type Watches = Stream<WatchResponse>;

const { watch } = Watch.method;
const creation = (value: Create) => ({ requestUnion: { case: "createRequest", value } }) as const;
const cancellation = (watchId: bigint) => ({ requestUnion: { case: "cancelRequest", value: { watchId } } }) as const;

/** Reads `count` responses, which must say that a watcher was created, or cancelled. */
async function expect(stream: Watches, count: number, what: "created" | "canceled"): Promise<void> {
  for (let taken = 0; taken < count; taken++) {
    const { created, canceled, cancelReason } = await stream.answers.next();
    assert.ok(created === (what === "created") && canceled !== created, cancelReason || `a watcher was not ${what}`);
  }
}

/** A stream with these watchers, which stays until the row ends. */
async function watching({ atEnd }: Place, api: Api, [first = {}, ...others]: readonly Create[]): Promise<Watches> {
  const stream = api.open(watch, creation(first));
  atEnd(stream.close);
  for (const other of others) {
    stream.send(api.encode(watch, creation(other)));
  }
  await expect(stream, 1 + others.length, "created");
  return stream;
}

/** Reads responses until `count` events have come. */
async function eventsOf(stream: Watches, count: number): Promise<Event[]> {
  const responses: Event[][] = [];
  let total = 0;
  while (total < count) {
    const { events, canceled, cancelReason } = await stream.answers.next();
    assert.ok(!canceled, cancelReason);
    total += events.length;
    responses.push(events);
  }
  assert.equal(total, count, "the number of events");
  return responses.flat();
}

const keyWatchers = ({ input, prefix }: Place, count: number): Create[] =>
  input.shuffled(input.keys(prefix, count)).map((key) => ({ key }));
const rangeWatchers = (place: Place, count: number): Create[] => keyWatchers(place, count).map(({ key }) => under(`${key}/`));
const prefixWatchers = ({ prefix }: Place, count: number): Create[] => times(count, () => under(prefix));

/** Opens `watchers` on one stream, and cancels them. */
async function openAndCancel(place: Place, watchers: readonly Create[]): Promise<Operation> {
  const { api, prefix } = place;
  const stream = await watching(place, api, [{ key: Buffer.from(prefix) }]);
  const creations = watchers.map((watcher, at) => api.encode(watch, creation({ ...watcher, watchId: BigInt(at + 1) })));
  const cancellations = watchers.map((_, at) => api.encode(watch, cancellation(BigInt(at + 1))));
  return async () => {
    creations.forEach(stream.send);
    await expect(stream, watchers.length, "created");
    cancellations.forEach(stream.send);
    await expect(stream, watchers.length, "canceled");
  };
}

const opening = (watchersOf: typeof keyWatchers) => (place: Place) => openAndCancel(place, watchersOf(place, place.input.sized(1000)));

/** One watcher comes and goes beside 1,000 that stay. */
async function churn(place: Place): Promise<Operation> {
  await watching(place, place.grpc, rangeWatchers(place, place.input.sized(1000)));
  return openAndCancel(place, rangeWatchers(place, 1));
}

/** Opens a stream for one watcher, and closes it. */
function newStream({ api, prefix }: Place): Operation {
  return async () => {
    const stream = api.open(watch, creation(under(prefix)));
    await expect(stream, 1, "created");
    stream.close();
  };
}

/** Puts a key, and waits until each of `streams` has had `count` events of it. */
async function putAndSee({ grpc }: Place, put: Pick<Pair, "key" | "value">, streams: readonly Watches[], count: number): Promise<Event[]> {
  const revision = revisionOf(await grpc.call(KV.method.put, put));
  const events = (await Promise.all(streams.map((stream) => eventsOf(stream, count)))).flat();
  for (const { kv } of events) {
    checkBytes(kv?.value, put.value, "an event's value");
    assert.equal(Number(kv?.modRevision), revision, "an event's revision");
  }
  return events;
}

/** Each put concerns one of 1,000 watchers. A lane has a stream with its share of them. */
function oneOfMany(watchersOf: typeof keyWatchers) {
  return async (place: Place): Promise<Operation> => {
    const { api, input } = place;
    const all = watchersOf(place, MANY * input.sized(1000 / MANY));
    const shares = times(MANY, (lane) => all.filter((_, at) => at % MANY === lane));
    const streams = await Promise.all(shares.map((share) => watching(place, api, share)));
    return (_, lane) => {
      const key = Buffer.from(input.pick(shares[lane] ?? []).key ?? []);
      return putAndSee(place, { key, value: input.value() }, streams.slice(lane, lane + 1), 1);
    };
  };
}

/** Each put concerns all of 100 watchers on one stream. */
function allOnOneStream(prevKv: boolean) {
  return async (place: Place): Promise<Operation> => {
    const { api, grpc, input, prefix } = place;
    const key = Buffer.from(`${prefix}key`);
    let last = input.value();
    await grpc.call(KV.method.put, { key, value: last });
    const watchers = times(input.sized(100), (at) => ({ key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix}z${at}`), prevKv }));
    const stream = await watching(place, api, watchers);
    return async () => {
      const value = input.value();
      for (const event of await putAndSee(place, { key, value }, [stream], watchers.length)) {
        assert.ok(prevKv ? event.prevKv && last.equals(event.prevKv.value) : !event.prevKv, "an event's previous value");
      }
      last = value;
    };
  };
}

const crowdOf = (place: Place, count: number, watcher: Create): Promise<Watches[]> =>
  Promise.all(times(count, () => watching(place, place.connect(), [watcher])));

/** Each put of 1 KB concerns all of 20 clients, which have a connection each. */
async function crowd(place: Place): Promise<Operation> {
  const { input, prefix } = place;
  const streams = await crowdOf(place, input.sized(20), under(prefix));
  return () => putAndSee(place, { key: Buffer.from(`${prefix}key`), value: input.text(1000) }, streams, 1);
}

/** Ten clients see a delete of 500 keys. */
function crowdSeesDelete(place: Place): Prepared {
  const { grpc, input, prefix } = place;
  const keys = input.keys(prefix, input.sized(500));
  let streams: readonly Watches[] = [];
  return {
    before: async () => {
      await putAll(place, keys);
      streams = await crowdOf(place, 10, under(prefix));
    },
    run: async () => {
      await grpc.call(KV.method.deleteRange, under(prefix));
      for (const stream of streams) {
        const events = await eventsOf(stream, keys.length);
        assert.ok(
          events.every(({ type, kv }, at) => type === Event_EventType.DELETE && kv && keys[at]?.equals(kv.key)),
          "the deletes",
        );
        stream.close();
      }
    },
  };
}

async function progress(place: Place): Promise<Operation> {
  const { api, grpc, input, prefix } = place;
  const revision = revisionOf(await grpc.call(KV.method.put, { key: Buffer.from(prefix) }));
  const stream = await watching(place, api, keyWatchers(place, input.sized(1000)));
  const request = api.encode(watch, { requestUnion: { case: "progressRequest", value: {} } });
  return async () => {
    stream.send(request);
    assert.equal(revisionOf(await stream.answers.next()), revision, "the revision of the progress");
  };
}

const byRevision = (a: Pair, b: Pair): number => a.modRevision - b.modRevision;

/** One watcher catches up with 2,000 puts. */
async function resumeOne(place: Place): Promise<Operation> {
  const { api, input, prefix } = place;
  const pairs = (await putAll(place, input.keys(prefix, input.sized(2000)))).toSorted(byRevision);
  return async () => {
    const stream = api.open(watch, creation({ ...under(prefix), startRevision: BigInt(pairs[0]?.modRevision ?? 0) }));
    const events = await eventsOf(stream, pairs.length);
    assert.ok(
      events.every(({ kv }, at) => Number(kv?.modRevision) === pairs[at]?.modRevision),
      "the events' revisions",
    );
    stream.close();
  };
}

/** 500 watchers of one key each catch up with its put. */
async function resumeMany(place: Place): Promise<Operation> {
  const { api, input, prefix } = place;
  const pairs = await putAll(place, input.keys(prefix, input.sized(500)));
  const startRevision = BigInt(pairs.toSorted(byRevision)[0]?.modRevision ?? 0);
  const creations = pairs.map(({ key }) => api.encode(watch, creation({ key, startRevision })));
  return async () => {
    const stream = api.open(watch, creation({ key: Buffer.from(prefix) }));
    creations.forEach(stream.send);
    const events = await eventsOf(stream, pairs.length);
    events.sort((a, b) => Buffer.compare(a.kv?.key ?? Buffer.of(), b.kv?.key ?? Buffer.of()));
    checkPairs(
      events.flatMap(({ kv }) => kv ?? []),
      pairs,
    );
    stream.close();
  };
}

export const putToWatcher = oneOfMany(keyWatchers);

export const WATCHES = casesOf({ fill: async () => {} }, [
  { name: "watch/open-keys", work: opening(keyWatchers) },
  { name: "watch/open-ranges", work: opening(rangeWatchers) },
  { name: "watch/open-one-prefix", work: opening(prefixWatchers) },
  { name: "watch/open-stream", via: BOTH, width: 4, isFixed: true, work: newStream },
  { name: "watch/churn", work: churn },
  { name: "watch/progress", work: progress },
  { name: "watch/put-one-of-keys", width: MANY, work: putToWatcher },
  { name: "watch/put-one-of-ranges", width: MANY, work: oneOfMany(rangeWatchers) },
  { name: "watch/put-overlapping", work: allOnOneStream(false) },
  { name: "watch/put-prev-kv", work: allOnOneStream(true) },
  { name: "watch/put-crowd", via: BOTH, work: crowd },
  { name: "watch/delete-crowd", via: BOTH, work: crowdSeesDelete },
  { name: "watch/resume-one", via: BOTH, work: resumeOne },
  { name: "watch/resume-500", work: resumeMany },
]);
