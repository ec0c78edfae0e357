/** The calls that change the members. Each is made once, for the members that the person saw: a server that knows newer ones refuses. */
import { useState } from "preact/hooks";
import { Admin, type ChangeMembersRequest, type Member, type StatusResponse } from "../../../src/api/gen/admin_pb.js";
import { messageOf } from "../../../src/base/errors.js";
import { CallError } from "../../members/call-error.js";
import { useMembers } from "../../members/context.js";

/** A server gives up before that, and says why. */
const ANSWER_MS_MAX = 10_000;

export type Changes = {
  /** The outcome of the last change; no text before the first. */
  readonly outcome: { readonly text: string; readonly isProblem: boolean };
  /** One change at a time, and only with a token. */
  readonly isOpen: boolean;
  remove(member: Member): void;
  promote(member: Member): void;
  handOver(): void;
};

export function useChanges(view: StatusResponse | undefined): Changes {
  const members = useMembers();
  const [outcome, setOutcome] = useState<Changes["outcome"]>({ text: "", isProblem: false });
  const [isBusy, setBusy] = useState(false);
  const target = { clusterId: view?.clusterId ?? "", epoch: view?.configuration?.epoch ?? 0n };
  const options = { timeoutMs: ANSWER_MS_MAX };
  const tell = (asked: Promise<string>): void => {
    setBusy(true);
    asked
      .then(
        (text) => setOutcome({ text, isProblem: false }),
        (error: unknown) => setOutcome({ text: textOf(error), isProblem: true }),
      )
      .finally(() => setBusy(false));
  };
  const change = (wanted: ChangeMembersRequest["change"], done: string): void =>
    tell(members.write(Admin.method.changeMembers, { change: wanted, target }, options).then(() => done));
  return {
    outcome,
    isOpen: members.identity.isRoot && !isBusy,
    remove: ({ replicaId }) => change({ case: "remove", value: replicaId }, `Server ${replicaId} was removed.`),
    promote: ({ replicaId }) => change({ case: "promote", value: replicaId }, `Server ${replicaId} votes.`),
    handOver: () =>
      tell(
        members.write(Admin.method.handover, { target }, options).then(({ coordinator }) => {
          const successor = view?.members.find(({ paxosAddress }) => paxosAddress === coordinator);
          return `Server ${successor?.replicaId ?? coordinator} coordinates now.`;
        }),
      ),
  };
}

function textOf(error: unknown): string {
  const text = messageOf(error);
  return error instanceof CallError && !error.isAnswered ? `No answer: ${text}. The table shows whether it was done.` : text;
}
