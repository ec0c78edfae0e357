/** Reads of a store that nobody writes to. */
import assert from "node:assert/strict";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { KeyValue } from "../../../src/api/gen/etcd/data_pb.ts";
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  KV,
  RangeRequest_SortOrder as Order,
  type RangeRequestSchema,
  RangeRequest_SortTarget as Target,
} from "../../../src/api/gen/etcd/rpc_pb.ts";
import { eachOf } from "../../../test/support/wait.ts";
import { checkBytes, checkPairs, overwrite, type Pair, putAll, revisionOf, under } from "../pairs.ts";
import { BOTH, type Case, casesOf, inTurn, MANY, type Operation, type Place, type Scene, times } from "../row.ts";

type Request = Exclude<MessageInitShape<typeof RangeRequestSchema>, { $typeName: string }>;

/** `old` are the pairs as they were at `oldRevision`. */
export type Keys = {
  readonly pairs: readonly Pair[];
  readonly old: readonly Pair[];
  readonly oldRevision: number;
  readonly revision: number;
};

export const PREFIX = "/app/";
const ALL = under(PREFIX);
const PAGE = 500;
const DESCENDING = { sortOrder: Order.DESCEND };

const lastRevision = (pairs: readonly Pair[]): number => pairs.reduce((last, { modRevision }) => Math.max(last, modRevision), 0);

/** 10,000 small keys, of which a fifth were written twice. */
export const KEYS: Scene<Keys> = {
  async fill(place) {
    const { input } = place;
    const pairs = await putAll(place, input.keys(PREFIX, input.sized(10_000)));
    const old = pairs.map((pair) => ({ ...pair }));
    await overwrite(place, input.shuffled(pairs).slice(0, Math.ceil(pairs.length / 5)));
    return { pairs, old, oldRevision: lastRevision(old), revision: lastRevision(pairs) };
  },
};

/** A range that must return `wanted`. */
export function range({ api }: Pick<Place, "api">, request: Request, wanted: readonly Pair[], count?: number): Operation {
  return api.read(KV.method.range, request, (answer) => {
    checkPairs(answer.kvs, wanted, request.keysOnly);
    assert.equal(Number(answer.count), count ?? Number(answer.count), "the count");
  });
}

/** Gets of single keys, at random. */
export function gets(place: Pick<Place, "api" | "input">, pairs: readonly Pair[], options: Request = {}): Operation {
  const chosen = times(256, () => place.input.pick(pairs));
  return inTurn(chosen.map((pair) => range(place, { key: pair.key, ...options }, [pair], 1)));
}

function tenKeys(place: Place, { pairs }: Keys): Operation {
  const from = (at: number): Operation =>
    range(place, { key: (pairs[at] as Pair).key, rangeEnd: (pairs[at + 10] as Pair).key }, pairs.slice(at, at + 10), 10);
  return inTurn(times(64, () => from(place.input.below(pairs.length - 10))));
}

type Sortable = Pick<Pair, "version" | "createRevision" | "modRevision"> & { readonly value: Uint8Array };
const ORDERS = {
  [Target.VERSION]: (a: Sortable, b: Sortable) => a.version - b.version,
  [Target.CREATE]: (a: Sortable, b: Sortable) => a.createRevision - b.createRevision,
  [Target.MOD]: (a: Sortable, b: Sortable) => a.modRevision - b.modRevision,
  [Target.VALUE]: (a: Sortable, b: Sortable) => Buffer.compare(a.value, b.value),
};

/** A sorted list. etcd puts ties in any order, so each place must hold a pair that ties with the expected one. */
function sorted(sortTarget: keyof typeof ORDERS, sortOrder: Order = Order.ASCEND, limit = 0) {
  return ({ api }: Place, { pairs }: Keys): Operation => {
    const order = ORDERS[sortTarget];
    const ascending = pairs.toSorted(order);
    const wanted = (sortOrder === Order.DESCEND ? ascending.reverse() : ascending).slice(0, limit || undefined);
    return api.read(KV.method.range, { ...ALL, sortTarget, sortOrder, limit: BigInt(limit) }, ({ kvs }) => {
      const unseen = new Map(pairs.map((pair) => [pair.key.toString(), pair]));
      const got = kvs.map(({ key }, at) => {
        const name = Buffer.from(key).toString();
        const pair = unseen.get(name) ?? assert.fail(`${name} is unknown, or came twice`);
        unseen.delete(name);
        assert.equal(order(pair, wanted[at] as Pair), 0, "the order");
        return pair;
      });
      assert.equal(kvs.length, wanted.length, "the number of keys");
      checkPairs(kvs, got);
    });
  };
}

/** Reads keys in pages, each of which begins where the last one ended. It takes only a fifth of them, because etcd's time is quadratic. */
function pages(place: Place, all: readonly Pair[], isDescending: boolean): Operation {
  const pairs = all.slice(0, all.length / 5);
  const justAfter = ({ key }: Pair): Buffer => Buffer.concat([key, Buffer.of(0)]);
  const reads = times(Math.ceil(pairs.length / PAGE), (page) => {
    const rest = isDescending ? pairs.slice(0, pairs.length - page * PAGE) : pairs.slice(page * PAGE);
    const request = { key: (rest[0] as Pair).key, rangeEnd: justAfter(rest.at(-1) as Pair), limit: BigInt(PAGE) };
    const wanted = isDescending ? rest.slice(-PAGE).reverse() : rest.slice(0, PAGE);
    return range(place, { ...request, ...(isDescending && DESCENDING) }, wanted, rest.length);
  });
  return (turn, lane) => eachOf(reads, 1, async (read) => void (await read(turn, lane)));
}

function streamed({ api }: Place, { pairs }: Keys): Operation {
  return async () => {
    const answers = await api.open(KV.method.rangeStream, ALL).answers.rest();
    checkPairs(
      answers.flatMap(({ rangeResponse }): KeyValue[] => rangeResponse?.kvs ?? []),
      pairs,
    );
  };
}

function rangeCompare({ api }: Place): Operation {
  const targetUnion = { case: "version", value: 0n } as const;
  const compare = [{ ...ALL, target: Compare_CompareTarget.VERSION, result: Compare_CompareResult.GREATER, targetUnion }];
  return api.read(KV.method.txn, { compare }, ({ succeeded }) => assert.ok(succeeded, "every key has a version"));
}

function newest(place: Place, { pairs, revision }: Keys): Operation {
  return range(
    place,
    { ...ALL, minModRevision: BigInt(revision) },
    pairs.filter(({ modRevision }) => modRevision === revision),
  );
}

function oldest(place: Place, { pairs }: Keys): Operation {
  const first = pairs.reduce((least, { createRevision }) => Math.min(least, createRevision), Infinity);
  return range(
    place,
    { ...ALL, maxCreateRevision: BigInt(first) },
    pairs.filter(({ createRevision }) => createRevision === first),
  );
}

const lastTen = (place: Place, prefix: string, pairs: readonly Pair[]): Operation =>
  range(place, { ...under(prefix), ...DESCENDING, limit: 10n }, pairs.slice(-10).reverse(), pairs.length);

const OF_KEYS = casesOf(KEYS, [
  { name: "range/one-key", via: BOTH, width: MANY, work: (place, { pairs }) => gets(place, pairs) },
  { name: "range/one-key-serializable", width: MANY, work: (place, { pairs }) => gets(place, pairs, { serializable: true }) },
  { name: "range/one-key-one-client", work: (place, { pairs }) => gets(place, pairs) },
  { name: "range/ten-keys", width: MANY, work: tenKeys },
  { name: "range/limit-1", work: (place, { pairs }) => range(place, { ...ALL, limit: 1n }, pairs.slice(0, 1), pairs.length) },
  { name: "range/count-only", work: (place, { pairs }) => range(place, { ...ALL, countOnly: true }, [], pairs.length) },
  { name: "range/all", via: BOTH, work: (place, { pairs }) => range(place, ALL, pairs, pairs.length) },
  { name: "range/all-streamed", work: streamed },
  { name: "range/keys-only", work: (place, { pairs }) => range(place, { ...ALL, keysOnly: true }, pairs, pairs.length) },
  { name: "range/old-revision", work: (place, { old, oldRevision }) => range(place, { ...ALL, revision: BigInt(oldRevision) }, old) },
  { name: "range/pages", work: (place, { pairs }) => pages(place, pairs, false) },
  { name: "range/pages-descending", work: (place, { pairs }) => pages(place, pairs, true) },
  { name: "range/descending", work: (place, { pairs }) => range(place, { ...ALL, ...DESCENDING }, pairs.toReversed()) },
  { name: "range/last-ten", work: (place, { pairs }) => lastTen(place, PREFIX, pairs) },
  { name: "range/sort-by-value", work: sorted(Target.VALUE) },
  { name: "range/sort-by-version", work: sorted(Target.VERSION) },
  { name: "range/sort-by-mod", work: sorted(Target.MOD) },
  { name: "range/sort-newest-ten", work: sorted(Target.MOD, Order.DESCEND, 10) },
  { name: "range/min-mod-revision", work: newest },
  { name: "range/max-create-revision", work: oldest },
  { name: "range/compare", work: rangeCompare },
]);

/** Keys that differ only in their last bytes. */
const longPrefix = (bytes: number): string => `/${bytes}/`.padEnd(bytes - 16, "k");
const [PREFIX_200, PREFIX_1000] = [longPrefix(200), longPrefix(1000)];

const LONG_KEYS: Scene<Readonly<Record<"of200" | "of1000", readonly Pair[]>>> = {
  async fill(place) {
    const count = place.input.sized(2000);
    const of200 = await putAll(place, place.input.keys(PREFIX_200, count));
    return { of200, of1000: await putAll(place, place.input.keys(PREFIX_1000, count)) };
  },
};

const OF_LONG_KEYS = casesOf(LONG_KEYS, [
  { name: "range/200B-keys-all", work: (place, { of200 }) => range(place, under(PREFIX_200), of200) },
  { name: "range/1KB-keys-get", width: MANY, work: (place, { of1000 }) => gets(place, of1000) },
  {
    name: "range/1KB-keys-count",
    work: (place, { of1000 }) => range(place, { ...under(PREFIX_1000), countOnly: true }, [], of1000.length),
  },
  { name: "range/1KB-keys-last-ten", work: (place, { of1000 }) => lastTen(place, PREFIX_1000, of1000) },
]);

/** Lists a prefix with ten keys, and 5,000 deleted ones before them. */
async function tombstones(place: Place): Promise<Operation> {
  const { grpc, input, prefix } = place;
  const pairs = await putAll(place, input.keys(prefix, input.sized(5000) + 10));
  const left = pairs.slice(-10);
  await grpc.call(KV.method.deleteRange, { key: under(prefix).key, rangeEnd: (left[0] as Pair).key });
  return range(place, under(prefix), left, left.length);
}

/** Reads old versions of a key that has 1,000. */
async function hotKeysPast({ api, grpc, input, prefix }: Place): Promise<Operation> {
  const key = Buffer.from(prefix);
  const versions: { readonly revision: bigint; readonly value: Buffer }[] = [];
  await eachOf(
    times(input.sized(1000), () => input.value()),
    256,
    async (value) => {
      versions.push({ value, revision: BigInt(revisionOf(await grpc.call(KV.method.put, { key, value }))) });
    },
  );
  const chosen = times(256, () => input.pick(versions));
  return inTurn(
    chosen.map(({ revision, value }) =>
      api.read(KV.method.range, { key, revision }, ({ kvs }) => checkBytes(kvs[0]?.value, value, "a value")),
    ),
  );
}

async function largeValue({ api, grpc, input, prefix }: Place): Promise<Operation> {
  const [key, value] = [Buffer.from(prefix), input.text(input.sized(100_000))];
  await grpc.call(KV.method.put, { key, value });
  return api.read(KV.method.range, { key }, ({ kvs }) => checkBytes(kvs[0]?.value, value, "the value"));
}

const OF_OWN_KEYS = casesOf({ fill: async () => {} }, [
  { name: "range/hot-keys-past", width: MANY, work: hotKeysPast },
  { name: "range/tombstones", work: tombstones },
  { name: "range/get-100KB", via: BOTH, width: 4, work: largeValue },
]);

export const RANGES: readonly Case[] = [...OF_KEYS, ...OF_LONG_KEYS, ...OF_OWN_KEYS];
