/** Between whole messages and outflows, for callers that have only the one and need the other. */
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import { MESSAGE_PREFIX_BYTES, messagePrefix } from "../../../base/message-prefix.ts";
import type { Outflow, OutflowSink } from "../../../grpc/terms/service.ts";

/** A connection is charged for a piece that waits for its client, even if other connections have the same bytes. */
const PIECE_BYTES = 32 * 1024;

/** How many outflows hold each array: they share the charge for it. */
const holders = new WeakMap<Uint8Array, number>();

/** The memory of the arrays that some outflows hold. Each array counts once. */
export type HeldArrays = { bytes: number };

/** An outflow of the message that `bytes` and a short `rest` make. Neither is copied, or may change. */
export function outflowOf(bytes: Uint8Array, rest: Uint8Array = EMPTY_BYTES, held: HeldArrays = { bytes: 0 }): Outflow {
  let to: OutflowSink | undefined;
  /** Where the next piece begins; undefined before the prefix. */
  let from: number | undefined;
  let isOpen = true;
  const count = (change: number): void => {
    const before = holders.get(bytes) ?? 0;
    holders.set(bytes, before + change);
    held.bytes += (Math.sign(before + change) - Math.sign(before)) * bytes.buffer.byteLength;
  };
  const close = (): void => {
    count(isOpen ? -1 : 0);
    isOpen = false;
  };
  count(1);
  return {
    get heldBytes(): number {
      return Math.ceil(bytes.length / Math.max(1, holders.get(bytes) ?? 0));
    },
    whole: { message: bytes, rest },
    begin: (sink) => {
      to = sink;
    },
    pull: (bytesMax = PIECE_BYTES) => {
      if (from === undefined) {
        from = 0;
        to?.take(messagePrefix(bytes.length + rest.length), false);
      } else if (from < bytes.length) {
        from += bytesMax;
        to?.take(bytes.subarray(from - bytesMax, from), false);
      } else {
        close();
        to?.take(rest, true);
      }
    },
    close,
  };
}

/** Reads the one message of `outflow` into memory. */
export function gather(outflow: Outflow, done: (message: Uint8Array) => void, fail: OutflowSink["fail"]): void {
  const pieces: Uint8Array[] = [];
  outflow.begin({
    take: (piece, isLast) => {
      pieces.push(new Uint8Array(piece));
      isLast ? done(concatBytes(pieces).subarray(MESSAGE_PREFIX_BYTES)) : outflow.pull();
    },
    fail,
  });
  outflow.pull();
}
