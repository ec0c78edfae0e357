/** Pairs as etcd's KeyValue messages, by hand: a range may have very many of them. */

import { FIELD_BYTES_MAX, type FieldWriter } from "../../../base/field-writer.ts";
import type { Found, Pair } from "../../../core/kv/model.ts";
import { PAIR, writePairFields } from "../../../core/kv/pair-fields.ts";

const { key: KEY, createRevision: CREATE_REVISION, modRevision: MOD_REVISION, version: VERSION, value: VALUE, lease: LEASE } = PAIR;
/** The fields of mvccpb.Event, and the type of a deletion. */
export const EVENT = { type: 1, pair: 2, previous: 3, deleteType: 1 } as const;
/** An upper bound on the size of a pair without its key and value. */
export const PAIR_OVERHEAD_MAX = 7 * FIELD_BYTES_MAX;
/** The typical size of its tags and numbers. */
const PAIR_OVERHEAD = 16;

/** A pair of the store as a message in `field`. */
export function writeFound(writer: FieldWriter, field: number, found: Found): void {
  const mark = writer.open(field, PAIR_OVERHEAD + found.valueEnd - found.keyFrom);
  writePairFields(writer, found).close(mark);
}

/** The room that `writePair` needs at most. */
export function pairBytesMax({ key, value }: Pair): number {
  return PAIR_OVERHEAD_MAX + key.length + value.length;
}

export function pairsBytesMax(pairs: readonly Pair[]): number {
  return pairs.reduce((bytes, pair) => bytes + pairBytesMax(pair), 0);
}

/** A pair as a message in `field`. */
export function writePair(writer: FieldWriter, field: number, { key, value, createRevision, modRevision, version, lease }: Pair): void {
  const mark = writer.open(field, PAIR_OVERHEAD + key.length + value.length);
  writer.slice(KEY, key).number(CREATE_REVISION, createRevision).number(MOD_REVISION, modRevision).number(VERSION, version);
  writer.slice(VALUE, value).int64(LEASE, lease).close(mark);
}

/** Each pair as a message in `field`, one after another. */
export function writePairs(writer: FieldWriter, field: number, pairs: readonly Pair[]): void {
  for (const pair of pairs) {
    writePair(writer, field, pair);
  }
}
