/** Writes keys in bulk, remembers what the store must hold, and checks answers against that. */
import assert from "node:assert/strict";
import type { KeyValue } from "../../src/api/gen/etcd/data_pb.ts";
import { KV, type ResponseHeader } from "../../src/api/gen/etcd/rpc_pb.ts";
import { eachOf } from "../../test/support/wait.ts";
import { bytesField, numberField } from "../common/load/protobuf.ts";
import { type Place, times } from "./row.ts";

const PUTS_PER_CALL = 100;
const CALLS_IN_FLIGHT = 8;

/** A key as the store must have it. */
export type Pair = { readonly key: Buffer; value: Buffer; version: number; createRevision: number; modRevision: number };

export const revisionOf = ({ header }: { readonly header?: Pick<ResponseHeader, "revision"> | undefined }): number =>
  Number(header?.revision ?? 0);

/** The range of the keys that begin with `prefix`. */
export function under(prefix: string): { readonly key: Buffer; readonly rangeEnd: Buffer } {
  const rangeEnd = prefix.replace(/.$/, (last) => String.fromCharCode(last.charCodeAt(0) + 1));
  return { key: Buffer.from(prefix), rangeEnd: Buffer.from(rangeEnd) };
}

export async function countUnder({ grpc, prefix: own }: Place, prefix = own): Promise<number> {
  return Number((await grpc.call(KV.method.range, { ...under(prefix), countOnly: true })).count);
}

/** Gives each pair a new small value, in random order. */
export async function overwrite({ grpc, input }: Place, pairs: readonly Pair[], lease = 0): Promise<void> {
  const mixed = input.shuffled(pairs);
  const batches = times(Math.ceil(mixed.length / PUTS_PER_CALL), (at) => mixed.slice(at * PUTS_PER_CALL, (at + 1) * PUTS_PER_CALL));
  // By hand, because the library would take longer than the servers. TxnRequest: 2 success, 2 request_put.
  const putOf = ({ key, value }: Pair): Buffer =>
    bytesField(2, bytesField(2, Buffer.concat([bytesField(1, key), bytesField(2, value), numberField(3, lease)])));
  await eachOf(batches, CALLS_IN_FLIGHT, async (batch) => {
    for (const pair of batch) {
      pair.value = input.value();
    }
    const answer = await grpc.send(KV.method.txn, Buffer.concat(batch.map(putOf)));
    const revision = revisionOf(grpc.decode(KV.method.txn, answer));
    for (const pair of batch) {
      pair.version++;
      pair.createRevision ||= revision;
      pair.modRevision = revision;
    }
  });
}

/** Puts new keys with small values. */
export async function putAll(place: Place, keys: readonly Buffer[], lease = 0): Promise<readonly Pair[]> {
  const pairs = keys.map((key) => ({ key, value: key, version: 0, createRevision: 0, modRevision: 0 }));
  await overwrite(place, pairs, lease);
  return pairs;
}

/** Does not build a message unless it fails, and never prints a long value. */
export function checkBytes(got: Uint8Array | undefined, wanted: Buffer, what: string): void {
  if (got === undefined || !wanted.equals(got)) {
    assert.fail(`${what} is ${got && Buffer.from(got.subarray(0, 60))}, not ${wanted.subarray(0, 60)}`);
  }
}

const NO_VALUE = Buffer.alloc(0);

/** Checks that an answer has exactly these pairs, in this order. */
export function checkPairs(kvs: readonly KeyValue[], pairs: readonly Pair[], keysOnly = false): void {
  assert.equal(kvs.length, pairs.length, "the number of keys");
  pairs.forEach((pair, at) => {
    const kv = kvs[at] as KeyValue;
    checkBytes(kv.key, pair.key, "a key");
    checkBytes(kv.value, keysOnly ? NO_VALUE : pair.value, "a value");
    assert.equal(Number(kv.modRevision), pair.modRevision, "a mod_revision");
    assert.equal(Number(kv.createRevision), pair.createRevision, "a create_revision");
    assert.equal(Number(kv.version), pair.version, "a version");
  });
}

/** Wraps writes, and checks that each has a later revision than all that were acknowledged before it began. */
export function rising(): <T extends Parameters<typeof revisionOf>[0]>(write: () => Promise<T>) => Promise<T> {
  let acknowledged = 0;
  return async (write) => {
    const before = acknowledged;
    const answer = await write();
    assert.ok(revisionOf(answer) > before, "a write has no new revision");
    acknowledged = Math.max(acknowledged, revisionOf(answer));
    return answer;
  };
}
