/** The consequences of removing a member, and the button that does it. */
import type { JSX } from "preact";
import type { Member, StatusResponse } from "../../../src/api/gen/admin_pb.ts";
import { removalLines } from "../../../src/api/operator/removal.ts";
import { Question } from "./question.tsx";

type Props = {
  readonly view: StatusResponse;
  readonly member: Member;
  readonly onRemove: (member: Member) => void;
  readonly onClose: () => void;
};

export function Removal({ view, member, onRemove, onClose }: Props): JSX.Element {
  const name = `server ${member.replicaId}`;
  const remove = { label: `Remove ${name}`, isHarmful: true, act: () => onRemove(member) };
  return (
    <Question title={`Remove ${name} for good?`} answers={[remove]} refusal="Keep it" onClose={onClose}>
      {removalLines(view, member).map((line) => (
        <p key={line}>{line}</p>
      ))}
    </Question>
  );
}
