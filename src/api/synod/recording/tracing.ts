/** The answer to Trace: the moments of one slot or one election, as this server saw them. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Subject } from "../../../core/server/recording/recorder.ts";
import type { Server } from "../../../core/server/server.ts";
import { SLOTS_END, slot } from "../../../paxos/terms/ids.ts";
import type { TraceRequest, TraceResponseSchema } from "../../gen/recording_pb.ts";

export function tracing(
  { recorder, identity }: Pick<Server, "recorder" | "identity">,
  { subject }: TraceRequest,
): MessageInitShape<typeof TraceResponseSchema> {
  const replicaId = BigInt(identity?.replica ?? 0);
  const trace = recorder.trace(subjectOf(subject));
  if (trace === null) {
    return { replicaId };
  }
  return {
    replicaId,
    slot: BigInt(trace.slot),
    writes: trace.writes,
    atMs: BigInt(trace.wallMs),
    voters: trace.voters.map(BigInt),
    tieBreak: BigInt(trace.tieBreak),
    moments: trace.moments.map(({ at, step, message, peer }) => ({ atUs: BigInt(at), step, message, peer: BigInt(peer) })),
    ...("ballot" in trace ? { ballot: trace.ballot, gapUs: BigInt(trace.gap) } : {}),
  };
}

/** Nothing is recorded of a slot above SLOTS_END. */
function subjectOf(subject: TraceRequest["subject"]): Subject {
  switch (subject.case) {
    case "slowest":
      return { kind: "slowest" };
    case "election":
      return { kind: "election", ballot: subject.value };
    default:
      return { kind: "slot", slot: slot(Math.min(Number(subject.value ?? 0n), SLOTS_END)) };
  }
}
