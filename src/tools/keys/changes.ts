/** Reads many keys, compares them with the values that they should have, and writes the difference. It must never write an unchanged key. */
import type { Caller } from "../../client/calls/caller.js";
import { readPages } from "../../client/store/reads.js";
import { type KeyValue, KV, type RequestOp } from "../../client/wire/etcd.js";
import type { Span } from "../../client/wire/keys.js";
import type { Change } from "../../terminal/output/change.js";
import { bytesOf, textOf } from "../../terminal/output/text.js";

/** By default a server takes 128 requests and 1.5 MiB in one transaction. */
const BATCH_KEYS_MAX = 128;
const BATCH_BYTES_MAX = 1024 * 1024;

/** Stored pairs by the text of their keys. */
export type Pairs = ReadonlyMap<string, KeyValue>;
/** Values by their keys, both as `textOf` gives them. */
export type Values = ReadonlyMap<string, string>;

/** All pairs of a span at one revision: `at`, or the newest. */
export async function readPairs(caller: Caller, span: Required<Span>, at?: number): Promise<Pairs> {
  const all = new Map<string, KeyValue>();
  for await (const { pairs } of readPages(caller, span, { at })) {
    for (const pair of pairs) {
      all.set(textOf(pair.key), pair);
    }
  }
  return all;
}

/** The values of `pairs`. */
export function valuesOf(pairs: Pairs): Values {
  return new Map(Array.from(pairs, ([key, { value }]) => [key, textOf(value)]));
}

/** The changes that turn `pairs` into `wanted`, sorted by key. */
export function changesBetween(pairs: Pairs, wanted: Values): readonly Change[] {
  const values = valuesOf(pairs);
  return [...new Set([...values.keys(), ...wanted.keys()])]
    .sort()
    .map((key) => ({ key, before: values.get(key), after: wanted.get(key) }))
    .filter(({ before, after }) => before !== after);
}

/** The request that makes a change. */
export function requestFor({ key, after }: Change, lease?: bigint): RequestOp {
  return after === undefined
    ? { requestDeleteRange: { key: bytesOf(key) } }
    : { requestPut: { key: bytesOf(key), value: bytesOf(after), lease } };
}

/** Writes changes of different keys in as few transactions as a server accepts. `onWritten` gets the changes of each. */
export async function writeInBatches(
  caller: Pick<Caller, "write">,
  changes: readonly Change[],
  onWritten: (batch: readonly Change[]) => unknown,
  keysMax = BATCH_KEYS_MAX,
): Promise<void> {
  for (const batch of batchesOf(changes, ({ key, after = "" }) => Buffer.byteLength(key) + Buffer.byteLength(after), keysMax)) {
    await caller.write(KV.txn, { success: batch.map((change) => requestFor(change)) });
    await onWritten(batch);
  }
}

/** Cuts `items` into batches that a server with the default limits accepts as one transaction each. */
export function* batchesOf<T>(items: Iterable<T>, sizeOf: (item: T) => number, keysMax = BATCH_KEYS_MAX): Generator<readonly T[], void> {
  let batch: T[] = [];
  let batchBytes = 0;
  for (const item of items) {
    const bytes = sizeOf(item);
    if (batch.length === keysMax || (batch.length > 0 && batchBytes + bytes > BATCH_BYTES_MAX)) {
      yield batch;
      [batch, batchBytes] = [[], 0];
    }
    batch.push(item);
    batchBytes += bytes;
  }
  if (batch.length > 0) {
    yield batch;
  }
}
