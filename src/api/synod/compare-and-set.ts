/** CompareAndSet as a transaction of the state machine, and its reply as a response. */

import { create, toBinary } from "@bufbuild/protobuf";
import { assert } from "../../base/assert.js";
import type { Compare, TxnRequest } from "../../core/kv/model.js";
import type { Reply } from "../../core/kv/operations/reply.js";
import { CompareAndSetResponseSchema } from "../gen/keyvaluestore_pb.js";
import { LENIENT } from "../rpc/messages.js";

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
export function encodeCompareAndSet(reply: Reply): Uint8Array {
  assert(reply.kind === "txn", "the reply to a transaction is one of a transaction");
  const [result] = reply.results;
  const found = result?.kind === "range" ? result.pairs[0] : undefined;
  const current = found === undefined ? {} : { current: LENIENT.decode(found.value) };
  return toBinary(CompareAndSetResponseSchema, create(CompareAndSetResponseSchema, { swapped: reply.succeeded, ...current }));
}
