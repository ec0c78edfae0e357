/** Reads many keys, compares them with the values that they should have, and writes the difference. It must never write an unchanged key. */

import type { Pages } from "../../client/api.js";
import type { Caller } from "../../client/calls/caller.js";
import { pagesOf, readPages } from "../../client/store/reads.js";
import type { KeyValue, RequestOp } from "../../client/wire/etcd.js";
import { idOf, type Span } from "../../client/wire/keys.js";
import type { Change } from "../../terminal/output/change.js";
import { bytesOf, textOf } from "../../terminal/output/text.js";
import { paired } from "../compare/differences.js";

/** By default a server takes 128 requests and 1.5 MiB in one transaction. */
const BATCH_KEYS_MAX = 128;
const BATCH_BYTES_MAX = 1024 * 1024;

/** Stored pairs by the text of their keys. */
export type Pairs = ReadonlyMap<string, KeyValue>;
/** Values by their keys, both as `textOf` gives them. */
export type Values = ReadonlyMap<string, string>;

/** A key at two revisions. Undefined means absent. */
export type Versions = { readonly key: string; readonly before: KeyValue | undefined; readonly after: KeyValue | undefined };

/** The pairs of a span at one revision, `at` or the newest, as `itemOf` gives them. Only one page is in memory at a time. */
export function readEach<T>(caller: Caller, span: Required<Span>, itemOf: (pair: KeyValue) => T, at?: number): Pages<T> {
  return pagesOf(() => readPages(caller, span, { at }), itemOf);
}

/** All pairs of a span at the newest revision. */
export async function readPairs(caller: Caller, span: Required<Span>): Promise<Pairs> {
  return new Map(await readEach(caller, span, (pair) => [textOf(pair.key), pair] as const).toArray());
}

/** The keys whose values differ between two revisions, in order. Undefined is the newest. */
export async function* readDifferences(
  caller: Caller,
  span: Required<Span>,
  [from, to]: ReadonlyArray<number | undefined>,
): AsyncGenerator<Versions, void> {
  const read = (at: number | undefined) => readEach(caller, span, (pair) => ({ key: idOf(pair.key), pair }), at)[Symbol.asyncIterator]();
  for await (const [id, one, other] of paired(read(from), read(to))) {
    if (one === undefined || other === undefined || Buffer.compare(one.pair.value, other.pair.value) !== 0) {
      yield { key: textOf(Buffer.from(id, "latin1")), before: one?.pair, after: other?.pair };
    }
  }
}

/** The values of `versions`. */
export function changeOf({ key, before, after }: Versions): Change {
  return { key, before: before && textOf(before.value), after: after && textOf(after.value) };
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
