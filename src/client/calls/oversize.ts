/** Completes a refusal for size. Servers name neither their limit nor what they counted, because etcd's clients compare the text. */
import { StoreError } from "../error.ts";
import type { TxnRequest } from "../wire/etcd.ts";
import { hasServerCode } from "./call-error.ts";

/** `error` with the size of `request`, which has `bytes`, if it is such a refusal. */
export function withSize(error: unknown, request: unknown, bytes: number): unknown {
  if (!(error instanceof StoreError)) {
    return error;
  }
  const completed = (text: string): StoreError => new StoreError(`${error.message}: ${text}`, error, error.cause);
  if (hasServerCode(error, "too-many-operations")) {
    const { compare = [], success = [], failure = [] } = request as TxnRequest;
    const counts = `${compare.length} conditions and ${Math.max(success.length, failure.length)} operations`;
    const nested = failure.at(-1)?.requestTxn?.success?.length;
    const onTop = nested === undefined ? "" : `, and ${nested} guarded steps of else count on top of both`;
    return completed(`it has ${counts}${onTop}; servers allow 128 of each by default (--max-txn-ops)`);
  }
  if (/request is too large|received message larger than max/.test(error.message)) {
    return completed(`it has ${bytes} bytes, keys and values together; servers allow 1.5 MiB by default (--max-request-bytes)`);
  }
  return error;
}
