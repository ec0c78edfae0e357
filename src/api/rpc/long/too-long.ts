/** The errors for an answer that no message can hold. */

import { formatBytes } from "../../../base/quantities.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import type { Failure } from "../terms/failure.ts";
import { trailersOf } from "../terms/synod-errors.ts";

/** The longest message that protobuf allows, and that etcd sends. gRPC's prefix has one bit more, but few clients could parse that. */
export const ANSWER_BYTES_MAX = 2 ** 31 - 1;

/** For a read, a watch or a list. etcd has this status too. */
export function tooLongRead(bytes: number): Failure {
  const remedy = "Ask for fewer keys at a time: give a range a limit, a watch the option fragment, or leave out the keys of a lease.";
  const text = `The answer is too large: ${sizesOf(bytes)}. ${remedy}`;
  return { status: GRPC_STATUS.RESOURCE_EXHAUSTED, text, trailers: trailersOf("not-applied", "too-large") };
}

/** For a write, which has taken effect: as for a reply that its session has dropped, nothing in the error may stand for a refusal. */
export function tooLongWrite(bytes: number): Failure {
  const remedy = "Do not repeat it. In future, leave out prev_kv, or read outside of the transaction.";
  const text = `The write was applied, but its answer cannot be sent: ${sizesOf(bytes)}. ${remedy}`;
  return { status: GRPC_STATUS.INTERNAL, text, trailers: trailersOf("unknown", "reply-dropped") };
}

function sizesOf(bytes: number): string {
  return `it has ${formatBytes(bytes)}, and a message must stay below ${formatBytes(ANSWER_BYTES_MAX + 1)}`;
}
