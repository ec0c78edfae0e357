/** The choice of the next coordinator. */
import type { JSX } from "preact";
import type { Member } from "../../../src/api/gen/admin_pb.ts";
import { Question } from "../../parts/question.tsx";

type Props = {
  readonly successors: readonly Member[];
  readonly onChoose: (successor: Member) => void;
  readonly onClose: () => void;
};

export function Handover({ successors, onChoose, onClose }: Props): JSX.Element {
  const answers = successors.map((member) => ({
    label: `Server ${member.replicaId} (${member.clientAddress})`,
    act: () => onChoose(member),
  }));
  return (
    <Question title="Which server shall coordinate?" answers={answers} refusal="Cancel" onClose={onClose}>
      <p>Writes wait for a moment while it takes over.</p>
    </Question>
  );
}
