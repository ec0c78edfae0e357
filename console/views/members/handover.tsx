/** The choice of the next coordinator. */
import type { JSX } from "preact";
import type { Member, StatusResponse } from "../../../src/api/gen/admin_pb.ts";
import { membersOf } from "../../../src/api/operator/members.ts";
import { Question } from "./question.tsx";

type Props = {
  readonly view: StatusResponse;
  readonly onChoose: (successor: Member) => void;
  readonly onClose: () => void;
};

export function Handover({ view, onChoose, onClose }: Props): JSX.Element {
  const successors = membersOf(view).filter(
    ({ kind, live, paxosAddress }) => kind === "voter" && live && paxosAddress !== view.coordinator,
  );
  const answers = successors.map((member) => ({
    label: `Server ${member.replicaId} (${member.clientAddress})`,
    act: () => onChoose(member),
  }));
  return (
    <Question title="Which server shall coordinate?" answers={answers} refusal="Cancel" onClose={onClose}>
      <p>{answers.length === 0 ? "No other voter answers, so none can take over." : "Writes wait for a moment while it takes over."}</p>
    </Question>
  );
}
