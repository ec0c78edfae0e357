/** The calls that change the members. Each is made once, for the members that the person saw: a server that knows newer ones refuses. */
import { useState } from "preact/hooks";
import { Admin, type ChangeMembersRequest, type Member, type StatusResponse } from "../../../src/api/gen/admin_pb.ts";
import { messageOf } from "../../../src/base/errors.ts";
import { CallError } from "../../members/call-error.ts";
import { useMembers } from "../../members/context.ts";
import { timeOfDay } from "../../parts/format.ts";

/** A server gives up before that, and says why. */
const ANSWER_MS_MAX = 10_000;

export type Changes = {
  /** The outcome of the last change, told as the past: the table shows the present. No text before the first. */
  readonly outcome: { readonly text: string; readonly isProblem: boolean };
  /** Whether the user may change the members. */
  readonly isOffered: boolean;
  /** One change at a time. */
  readonly isBusy: boolean;
  readonly remove: (member: Member) => void;
  readonly promote: (member: Member) => void;
  readonly handOver: (successor: Member) => void;
};

const ASKING = { text: "Asking the servers ...", isProblem: false };

export function useChanges(view: StatusResponse | undefined, onBegin: () => void): Changes {
  const members = useMembers();
  const [outcome, setOutcome] = useState<Changes["outcome"]>({ text: "", isProblem: false });
  const target = { clusterId: view?.clusterId ?? "", epoch: view?.configuration?.epoch ?? 0n };
  const options = { timeoutMs: ANSWER_MS_MAX };
  const tell = (asked: Promise<unknown>, done: string): void => {
    setOutcome(ASKING);
    onBegin();
    asked.then(
      () => setOutcome({ text: `${done} at ${timeOfDay(Date.now())}.`, isProblem: false }),
      (error: unknown) => setOutcome({ text: failureText(error, timeOfDay(Date.now())), isProblem: true }),
    );
  };
  const change = (wanted: ChangeMembersRequest["change"], done: string): void =>
    tell(members.write(Admin.method.changeMembers, { change: wanted, target }, options), done);
  return {
    outcome,
    isOffered: members.identity.isRoot,
    isBusy: outcome === ASKING,
    remove: ({ replicaId }) => change({ case: "remove", value: replicaId }, `Server ${replicaId} was removed`),
    promote: ({ replicaId }) => change({ case: "promote", value: replicaId }, `Server ${replicaId} was promoted`),
    handOver: ({ replicaId, paxosAddress }) =>
      tell(members.write(Admin.method.handover, { successor: paxosAddress, target }, options), `Server ${replicaId} took over`),
  };
}

function failureText(error: unknown, time: string): string {
  return error instanceof CallError && !error.isAnswered
    ? `No answer had come at ${time}. The table shows whether it was done.`
    : `The answer at ${time} was: ${messageOf(error)}`;
}
