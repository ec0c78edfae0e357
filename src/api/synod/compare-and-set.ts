/** CompareAndSet as a transaction of the state machine, and its reply as a response. */

import { assert } from "../../base/assert.ts";
import { isUtf8 } from "../../base/native.ts";
import type { Compare, TxnRequest } from "../../core/kv/model.ts";
import type { Reply } from "../../core/kv/operations/reply.ts";
import { CompareAndSetResponseSchema } from "../gen/keyvaluestore_pb.ts";
import { valuesIn } from "../rpc/long/forms.ts";
import { LongAnswer } from "../rpc/long/long-answer.ts";
import { items, message } from "../rpc/long/parts.ts";
import { encode, LENIENT } from "../rpc/messages.ts";
import type { Clocked } from "../rpc/per-server.ts";

/** The field of a CompareAndSetResponse. */
const CURRENT = valuesIn(2);

/** Stores `value` if the key has `expected`, or does not exist where that is undefined; otherwise reads its current value. */
export function compareAndSetTxn(key: Uint8Array, expected: Uint8Array | undefined, value: Uint8Array): TxnRequest {
  const compare: Compare =
    expected === undefined
      ? { result: "equal", key, target: "create", operand: 0n }
      : { result: "equal", key, target: "value", operand: expected };
  return { compares: [compare], success: [{ kind: "put", key, value }], failure: [{ kind: "range", key }] };
}

/**
 * The response for the reply to such a transaction.
 * A value that is not valid text, written by other means, is shown with replacement characters.
 */
export function encodeCompareAndSet(reply: Reply, server: Clocked, copyBytesMax: number): Uint8Array | LongAnswer {
  assert(reply.kind === "txn", "the reply to a transaction is one of a transaction");
  const [result] = reply.results;
  const { pairs: [found] = [], list } = result?.kind === "range" ? result : {};
  if (found !== undefined && list !== undefined && found.value.length > copyBytesMax && isUtf8(found.value)) {
    return new LongAnswer(server, { pin: list.pin(), memoryBytes: list.memoryBytes }, message([items(() => [list], CURRENT)]));
  }
  const current = found === undefined ? {} : { current: LENIENT.decode(found.value) };
  return encode(CompareAndSetResponseSchema, { swapped: reply.succeeded, ...current });
}
