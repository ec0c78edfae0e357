/** Converts replies to and from the form in which sessions cache them: a few numbers if that suffices, otherwise the encoded bytes. */

import { present } from "../../../base/assert.ts";
import { errorKindOf, errorNumber, kvError } from "../error.ts";
import { CACHED_REPLY_BYTES_MAX, REPLY_BYTES_MAX } from "../limits.ts";
import { revision } from "../model.ts";
import { decodeReply, encodeReply, pairBytesOf, type Reply } from "../operations/reply.ts";
import { type KeptReply, REPLY_STATE } from "./session.ts";

/** Two lengths, three numbers and a lease. */
const PAIR_EXTRA_BYTES_MIN = 13;

/** Fills `kept` with the form of `reply`; the one object is used over and over. */
export function keptForm(reply: Reply, kept: KeptReply): void {
  kept.revision = reply.revision;
  kept.detail = 0;
  kept.bytes = undefined;
  const pairBytes = pairBytesOf(reply);
  if (isDropped(reply, pairBytes)) {
    kept.state = REPLY_STATE.dropped;
  } else if (reply.kind === "put" && pairBytes === 0) {
    kept.state = REPLY_STATE.put;
  } else if (reply.kind === "deleteRange" && pairBytes === 0) {
    kept.state = REPLY_STATE.deleteRange;
    kept.detail = reply.deleted;
  } else if (reply.kind === "error" && reply.error.limit === 0 && reply.error.size === 0) {
    kept.state = REPLY_STATE.error;
    kept.detail = errorNumber(reply.error.kind);
  } else {
    kept.state = REPLY_STATE.bytes;
    kept.bytes = encodeReply(reply);
  }
}

/** The table would drop a reply that exceeds all its room, so that one is not even encoded. */
function isDropped(reply: Reply, pairBytes: number): boolean {
  if (reply.kind === "error") {
    return reply.error.kind === "reply-dropped";
  }
  return pairBytes > REPLY_BYTES_MAX || (pairBytes > 0 && pairBytesOf(reply, PAIR_EXTRA_BYTES_MIN) > CACHED_REPLY_BYTES_MAX);
}

/** The reply that was kept: equal to the one first given, except where it was too large to keep. */
export function replyFromKept(kept: KeptReply): Reply {
  const at = revision(kept.revision);
  switch (kept.state) {
    case REPLY_STATE.put:
      return { kind: "put", revision: at };
    case REPLY_STATE.deleteRange:
      return { kind: "deleteRange", revision: at, deleted: kept.detail, previous: [] };
    case REPLY_STATE.error:
      return { kind: "error", revision: at, error: kvError(errorKindOf(kept.detail)) };
    case REPLY_STATE.dropped:
      return { kind: "error", revision: at, error: kvError("reply-dropped") };
    default:
      return decodeReply(present(kept.bytes, "a reply kept as bytes has bytes"));
  }
}
