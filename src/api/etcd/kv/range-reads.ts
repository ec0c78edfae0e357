/** Ranges as long answers: whole, or as a stream of parts. */
import type { Keys } from "../../../core/kv/auth/rights.ts";
import type { PinnedRange } from "../../../core/kv/kv-store.ts";
import type { Server } from "../../../core/server/server.ts";
import type { Call } from "../../rpc/calls.ts";
import { pairsIn } from "../../rpc/long/forms.ts";
import { copyBytesMax, LongAnswer } from "../../rpc/long/long-answer.ts";
import { fixed, inRuns, items, message, nested, type Run } from "../../rpc/long/parts.ts";
import type { Writing } from "../../rpc/long/piece.ts";
import { encodeResult, encodeShortRange } from "./kv-responses.ts";

/** The fields `kvs` of a RangeResponse, and `range_response` of a RangeStreamResponse. */
const PAIRS = pairsIn(2);
const RESPONSE = 1;
/** etcd begins a stream with so many pairs in a message. Then it doubles or halves their number to come near a size. */
const FIRST_PAIRS = 10;
const AIM_BYTES = 1.5 * 1024 * 1024;
/** gRPC's clients refuse more than 4 MiB by default. etcd may send that much; we do so only for a single pair. */
const PAIRS_BYTES_MAX = 4 * 1024 * 1024 - 1024;

/** Answers with a RangeResponse: at once if the range is short, as most are. Returns the bytes that were queued. */
export function answerRange(range: PinnedRange, server: Pick<Server, "identity" | "term" | "clock">, call: Call, keys?: Keys): number {
  const { responder, stream } = call;
  const few = range.few();
  const short = few === undefined ? undefined : encodeShortRange(range.result(), few, server, copyBytesMax(responder));
  if (short === undefined) {
    const writing = message([items(() => range.slices(), PAIRS), fixed(() => restOf(range, server))]);
    new LongAnswer(server, range, writing).loggedFor(call, keys).reply(responder, stream);
  } else {
    range.pin.release();
    responder.reply(stream, short);
  }
  return short?.length ?? 0;
}

/** RangeStreamResponses. Header, `more` and `count` come with the last pairs, because Kubernetes stops reading once its page is full. */
export function streamedRange(range: PinnedRange, server: Pick<Server, "identity" | "term" | "clock">): LongAnswer {
  let countMax = FIRST_PAIRS;
  const isFull = ({ count, bytes }: Run, nextBytes: number): boolean => {
    if (count < countMax && bytes + nextBytes <= PAIRS_BYTES_MAX) {
      return false;
    }
    countMax = bytes < AIM_BYTES / 2 ? count * 2 : bytes > AIM_BYTES * 2 ? Math.floor(count / 2) : count;
    return true;
  };
  function* responses(): Writing {
    const runs = yield* inRuns(() => range.slices(), PAIRS, isFull);
    const rest = fixed(restOf(range, server));
    for (const run of runs) {
      yield* message([nested(RESPONSE, run === runs.at(-1) ? [run, rest] : [run])]);
    }
  }
  return new LongAnswer(server, range, responses());
}

function restOf(range: PinnedRange, server: Pick<Server, "identity" | "term">): Uint8Array {
  return encodeResult({ kind: "range", ...range.result() }, server).slice();
}
