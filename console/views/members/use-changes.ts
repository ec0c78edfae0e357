/** The calls that change the members. Each is made once, for the members that the person saw: a server that knows newer ones refuses. */
import { useState } from "preact/hooks";
import { Admin, type ChangeMembersRequest, type Member, type StatusResponse } from "../../../src/api/gen/admin_pb.ts";
import { isQuorumIn } from "../../../src/api/operator/members.ts";
import { messageOf } from "../../../src/base/errors.ts";
import { CallError } from "../../members/call-error.ts";
import { useMembers } from "../../members/context.ts";
import { timeOfDay } from "../../parts/format.ts";
import { useFailure } from "../../parts/use-failure.ts";

/** A server gives up before that, and says why. */
const ANSWER_MS_MAX = 10_000;

export type Changes = {
  /** The outcome of the last change, told as the past: the table shows the present. No text before the first. */
  readonly outcome: string;
  readonly hasFailed: boolean;
  /** Whether the user may change the members, and a quorum is there to do it. */
  readonly isOffered: boolean;
  /** One change at a time. */
  readonly isBusy: boolean;
  /** Resolves to whether it was done. */
  readonly remove: (member: Member) => Promise<boolean>;
  readonly promote: (member: Member) => void;
  readonly handOver: (successor: Member) => void;
};

const ASKING = "Asking the servers ...";

export function useChanges(view: StatusResponse | undefined, onBegin: () => void): Changes {
  const members = useMembers();
  const [outcome, setOutcome] = useState("");
  const [failure, setFailure] = useFailure();
  const target = { clusterId: view?.clusterId ?? "", epoch: view?.configuration?.epoch ?? 0n };
  const options = { timeoutMs: ANSWER_MS_MAX };
  const tell = async (asked: Promise<unknown>, done: string): Promise<boolean> => {
    setOutcome(ASKING);
    setFailure("");
    onBegin();
    try {
      await asked;
      setOutcome(`${done} at ${timeOfDay(Date.now())}.`);
      return true;
    } catch (error) {
      setOutcome("");
      setFailure(failureText(error));
      return false;
    }
  };
  const change = (wanted: ChangeMembersRequest["change"], done: string): Promise<boolean> =>
    tell(members.write(Admin.method.changeMembers, { change: wanted, target }, options), done);
  return {
    outcome: failure || outcome,
    hasFailed: failure !== "",
    isOffered: members.identity.isRoot && view !== undefined && isQuorumIn(view, ({ live }) => live),
    isBusy: outcome === ASKING,
    remove: ({ replicaId }) => change({ case: "remove", value: replicaId }, `Server ${replicaId} was removed`),
    promote: ({ replicaId }) => change({ case: "promote", value: replicaId }, `Server ${replicaId} was promoted`),
    handOver: ({ replicaId, paxosAddress }) =>
      tell(members.write(Admin.method.handover, { successor: paxosAddress, target }, options), `Server ${replicaId} took over`),
  };
}

function failureText(error: unknown): string {
  return error instanceof CallError && !error.isAnswered ? "No answer came. The table shows whether it was done." : messageOf(error);
}
