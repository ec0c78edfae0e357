/** The consequences of removing a member, and the button that does it. */
import type { JSX } from "preact";
import type { Member, StatusResponse } from "../../../src/api/gen/admin_pb.ts";
import { removalLines, removalObstacle } from "../../../src/api/operator/removal.ts";
import { useCluster, useMembers } from "../../members/context.ts";
import { Question } from "../../parts/question.tsx";
import { moveTo } from "../../shell/new-home.tsx";

type Props = {
  readonly view: StatusResponse;
  readonly member: Member;
  readonly onRemove: (member: Member) => Promise<boolean>;
  readonly onClose: () => void;
};

export function Removal({ view, member, onRemove, onClose }: Props): JSX.Element {
  const members = useMembers();
  const rows = useCluster()?.rows ?? [];
  const home = rows.find(({ endpoint }) => members.originOf(endpoint) === location.origin);
  const newHome = home?.replicaId === Number(member.replicaId) ? rows.find((row) => row !== home && row.status !== undefined) : undefined;
  const act = async (): Promise<void> => {
    if ((await onRemove(member)) && newHome !== undefined) {
      moveTo(members.originOf(newHome.endpoint), members.identity);
    }
  };
  const name = `server ${member.replicaId}`;
  const answers = removalObstacle(view, member) === undefined ? [{ label: `Remove ${name}`, isHarmful: true, act }] : [];
  return (
    <Question title={`Remove ${name} for good?`} answers={answers} refusal="Keep it" onClose={onClose}>
      {removalLines(view, member).map((line) => (
        <p key={line}>{line}</p>
      ))}
      {answers.length > 0 && newHome !== undefined && <p>This page came from it, and will move to {newHome.endpoint}.</p>}
    </Question>
  );
}
