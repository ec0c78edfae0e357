/** Ranges as long answers: whole, or as a stream of parts. */
import type { PinnedRange } from "../../../kv/kv-store.js";
import type { Server } from "../../../server/server.js";
import type { CallOf } from "../../rpc/calls.js";
import { pairsIn } from "../../rpc/long/forms.js";
import { LongAnswer } from "../../rpc/long/long-answer.js";
import { fixed, inRuns, items, message, nested } from "../../rpc/long/parts.js";
import type { Writing } from "../../rpc/long/piece.js";
import { encodeResult, encodeShortRange } from "./kv-responses.js";

/** The fields `kvs` of a RangeResponse, and `range_response` of a RangeStreamResponse. */
const PAIRS = pairsIn(2);
const RESPONSE = 1;
/** The pairs of one part of a stream, unless a single one has more. */
const PART_BYTES_MAX = 128 * 1024;

/** Answers with a RangeResponse: at once if the range is short, as most are. Returns the bytes that were queued. */
export function answerRange(range: PinnedRange, server: Pick<Server, "identity" | "clock">, { responder, stream }: CallOf): number {
  const few = responder.isBehind === true ? undefined : range.few();
  const short = few === undefined ? undefined : encodeShortRange(range.result(), few, server);
  if (short === undefined) {
    new LongAnswer(server, range, message([items(() => range.slices(), PAIRS), fixed(() => restOf(range, server))])).reply(
      responder,
      stream,
    );
  } else {
    range.pin.release();
    responder.reply(stream, short);
  }
  return short?.length ?? 0;
}

/** RangeStreamResponses, of which the last has all but the pairs. */
export function streamedRange(range: PinnedRange, server: Pick<Server, "identity" | "clock">): LongAnswer {
  function* parts(): Writing {
    yield* inRuns(range.slices(), PAIRS, PART_BYTES_MAX, (run) => message([nested(RESPONSE, [run])]));
    yield* message([nested(RESPONSE, [fixed(restOf(range, server))])]);
  }
  return new LongAnswer(server, range, parts());
}

function restOf(range: PinnedRange, server: Pick<Server, "identity">): Uint8Array {
  return encodeResult({ kind: "range", ...range.result() }, server).slice();
}
