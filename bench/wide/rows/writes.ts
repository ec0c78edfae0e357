/** Puts, deletes, transactions and compactions. */
import assert from "node:assert/strict";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Compare_CompareTarget, KV, type RequestOpSchema, type TxnResponse } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { checkBytes, checkPairs, overwrite, type Pair, putAll, revisionOf, rising, under } from "../pairs.ts";
import { BOTH, casesOf, inTurn, MANY, type Operation, type Place, type Prepared, times } from "../row.ts";

type Step = MessageInitShape<typeof RequestOpSchema>;
type Put = { readonly key: Buffer; readonly value: Buffer };

/** A transaction has 12 or 120 steps, because etcd takes at most 128. */
const STEPS = 12;

const putStep = (value: Put): Step => ({ request: { case: "requestPut", value } });
const getStep = (key: Buffer): Step => ({ request: { case: "requestRange", value: { key } } });
const unchanged = ({ key, modRevision }: Pick<Pair, "key" | "modRevision">) =>
  ({ key, target: Compare_CompareTarget.MOD, targetUnion: { case: "modRevision", value: BigInt(modRevision) } }) as const;

/** After the row, a get must return the value of this put. */
function readBack({ grpc, atEnd }: Place, { key, value }: Put): void {
  atEnd(async () => checkBytes((await grpc.call(KV.method.range, { key })).kvs[0]?.value, value, "the value that was put"));
}

/** Puts to each of `keys` in turn. */
export function puts(place: Place, keys: readonly Buffer[], valueBytes: number): Operation {
  const requests = keys.map((key) => ({ key, value: place.input.text(valueBytes) }));
  const write = rising();
  readBack(place, requests[0] as Put);
  const calls = requests.map((request) => place.api.prepare(KV.method.put, request));
  return inTurn(calls.map((call) => () => write(call)));
}

export const smallPuts = (place: Place): Operation => puts(place, place.input.keys(place.prefix, 256), place.input.sized(100));
export const largePuts = (place: Place): Operation => puts(place, place.input.keys(place.prefix, 8), place.input.sized(100_000));

function newKeys({ api, input, prefix }: Place): Operation {
  const [write, valueBytes] = [rising(), input.sized(100)];
  return (turn) =>
    write(api.prepare(KV.method.put, { key: Buffer.from(`${prefix}${input.text(8)}${turn}`), value: input.text(valueBytes) }));
}

/** Each lane updates its key if that still has the revision of the lane's last update, as Kubernetes does. */
export function guardedUpdates({ api, input, prefix }: Place): Operation {
  const revisions = times(MANY, () => 0);
  const valueBytes = input.sized(2000);
  return async (_, lane) => {
    const key = Buffer.from(`${prefix}${lane}`);
    const compare = [unchanged({ key, modRevision: revisions[lane] ?? 0 })];
    const answer = await api.call(KV.method.txn, {
      compare,
      success: [putStep({ key, value: input.text(valueBytes) })],
      failure: [getStep(key)],
    });
    assert.ok(answer.succeeded, "a guard failed, though nobody else writes its key");
    revisions[lane] = revisionOf(answer);
  };
}

function putAndDelete({ api, input, prefix }: Place): Operation {
  const lanes = input.keys(prefix, MANY).map((key) => {
    const value = input.text(input.sized(1000));
    const [put, remove] = [api.prepare(KV.method.put, { key, value }), api.prepare(KV.method.deleteRange, { key, prevKv: true })];
    return async () => {
      await put();
      checkBytes((await remove()).prevKvs[0]?.value, value, "the deleted value");
    };
  });
  return (_, lane) => inTurn(lanes)(lane, lane);
}

export function txnPuts(place: Place): Operation {
  const { api, input, prefix } = place;
  const requests = input.keys(prefix, STEPS * input.scale).map((key) => ({ key, value: input.value() }));
  const [write, call] = [rising(), api.prepare(KV.method.txn, { success: requests.map(putStep) })];
  readBack(place, input.pick(requests));
  return async () => assert.equal((await write(call)).responses.length, requests.length, "the number of responses");
}

const gotBy = ({ responses }: TxnResponse) =>
  responses.flatMap(({ response }) => (response.case === "responseRange" ? response.value.kvs : []));

async function txnGets(place: Place): Promise<Operation> {
  const pairs = await putAll(place, place.input.keys(place.prefix, STEPS * place.input.scale));
  return place.api.read(KV.method.txn, { success: pairs.map(({ key }) => getStep(key)) }, (answer) => checkPairs(gotBy(answer), pairs));
}

async function txnCompares(place: Place): Promise<Operation> {
  const pairs = await putAll(place, place.input.keys(place.prefix, STEPS * place.input.scale));
  return place.api.read(KV.method.txn, { compare: pairs.map(unchanged) }, ({ succeeded }) => assert.ok(succeeded, "a compare failed"));
}

/** Transactions side by side in one, each of which compares and gets a key. */
async function txnNested(place: Place): Promise<Operation> {
  const pairs = await putAll(place, place.input.keys(place.prefix, (STEPS / 2) * place.input.scale));
  const inner = (pair: Pair): Step => ({
    request: { case: "requestTxn", value: { compare: [unchanged(pair)], success: [getStep(pair.key)] } },
  });
  return place.api.read(KV.method.txn, { success: pairs.map(inner) }, ({ responses }) => {
    checkPairs(
      responses.flatMap(({ response }) => (response.case === "responseTxn" ? gotBy(response.value) : [])),
      pairs,
    );
  });
}

function deleteMany(prevKv: boolean) {
  return (place: Place): Prepared => {
    const { api, input, prefix } = place;
    let pairs: readonly Pair[] = [];
    return {
      before: async () => {
        pairs = await putAll(place, input.keys(prefix, input.sized(3000)));
      },
      run: async () => {
        const { deleted, prevKvs } = await api.call(KV.method.deleteRange, { ...under(prefix), prevKv });
        assert.equal(Number(deleted), pairs.length, "the number of deleted keys");
        checkPairs(prevKvs, prevKv ? pairs : []);
      },
    };
  };
}

/** Drops one old version of each of 3,000 keys. */
async function compaction(place: Place): Promise<Prepared> {
  const { api, grpc, input, prefix } = place;
  const pairs = await putAll(place, input.keys(prefix, input.sized(3000)));
  const key = Buffer.from(prefix);
  return {
    before: () => overwrite(place, pairs),
    run: async () => {
      const revision = BigInt(revisionOf(await grpc.call(KV.method.range, { key })));
      await api.call(KV.method.compact, { revision, physical: true });
      await assert.rejects(grpc.call(KV.method.range, { key, revision: revision - 1n }), /compacted/);
    },
  };
}

export const WRITES = casesOf({ fill: async () => {} }, [
  { name: "write/put", via: BOTH, width: MANY, work: smallPuts },
  { name: "write/put-one-client", via: BOTH, work: smallPuts },
  { name: "write/put-new-keys", width: MANY, work: newKeys },
  { name: "write/put-hot-key", width: MANY, work: (place) => puts(place, place.input.keys(place.prefix, 1), place.input.sized(100)) },
  {
    name: "write/put-1KB-keys",
    width: MANY,
    work: (place) => puts(place, place.input.keys(place.prefix.padEnd(984, "k"), place.input.sized(200)), 100),
  },
  { name: "write/put-and-delete", via: BOTH, width: MANY, work: putAndDelete },
  { name: "write/put-100KB", via: BOTH, width: 4, length: 4, isApart: true, work: largePuts },
  { name: "txn/gets", via: BOTH, width: MANY, work: txnGets },
  { name: "txn/compares", width: MANY, work: txnCompares },
  { name: "txn/nested", width: MANY, work: txnNested },
  { name: "txn/puts", via: BOTH, width: MANY, work: txnPuts },
  { name: "txn/guarded-update", width: MANY, length: 2, work: guardedUpdates },
  { name: "write/delete-3000", work: deleteMany(false) },
  { name: "write/delete-3000-prev-kv", work: deleteMany(true) },
  { name: "write/compact", isApart: true, work: compaction },
]);
