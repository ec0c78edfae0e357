/** Between whole messages and outflows, for callers that have only the one and need the other. */
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.js";
import { MESSAGE_PREFIX_BYTES, messagePrefix } from "../../../base/message-prefix.js";
import type { Outflow, OutflowSink } from "../../../grpc/terms/service.js";

const PIECE_BYTES = 128 * 1024;

/** How many outflows hold each array: they share the charge for it. */
const holders = new WeakMap<Uint8Array, number>();

/** An outflow of the message that `bytes` and a short `rest` make. Neither is copied, or may change. */
export function outflowOf(bytes: Uint8Array, rest: Uint8Array = EMPTY_BYTES): Outflow {
  let to: OutflowSink | undefined;
  let pieces = [messagePrefix(bytes.length + rest.length)];
  for (let from = 0; from < bytes.length; from += PIECE_BYTES) {
    pieces.push(bytes.subarray(from, from + PIECE_BYTES));
  }
  pieces.push(rest);
  const count = (change: number): void => void holders.set(bytes, (holders.get(bytes) ?? 0) + change);
  const close = (): void => {
    count(pieces.length > 0 ? -1 : 0);
    pieces = [];
  };
  count(1);
  return {
    get heldBytes(): number {
      return Math.ceil(bytes.length / Math.max(1, holders.get(bytes) ?? 0));
    },
    begin: (sink) => {
      to = sink;
    },
    pull: () => {
      const isLast = pieces.length === 1;
      const piece = isLast ? rest : (pieces.shift() ?? rest);
      if (isLast) {
        close();
      }
      to?.take(piece, isLast);
    },
    close,
  };
}

/** Reads the one message of `outflow` into memory. */
export function gather(outflow: Outflow, done: (message: Uint8Array) => void, fail: OutflowSink["fail"]): void {
  const pieces: Uint8Array[] = [];
  outflow.begin({
    take: (piece, isLast) => {
      pieces.push(piece);
      isLast ? done(concatBytes(pieces).subarray(MESSAGE_PREFIX_BYTES)) : outflow.pull();
    },
    fail,
  });
  outflow.pull();
}
