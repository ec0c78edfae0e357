/** Describes the consequences of removing a member. The coordinator decides whether the removal is allowed. */

import { canShrink } from "../../base/shrinking.ts";
import type { Member, StatusResponse } from "../gen/admin_pb.ts";
import { isQuorumIn, promotesByItself, spareOf } from "./members.ts";

type Leaver = Pick<Member, "replicaId" | "paxosAddress" | "kind">;

/** Why the coordinator would refuse the removal, and what to do first; undefined if nothing speaks against it. */
export function removalObstacle(view: StatusResponse, { replicaId }: Leaver): string | undefined {
  const others = view.voters.filter((voter) => voter.replicaId !== replicaId);
  if (others.length === 0) {
    return "It is the only voter, and a cluster needs one. Add a server first.";
  }
  if (!isQuorumIn(view, ({ live }) => live)) {
    return "Too few voters answer for a quorum, and a removal needs one. Bring the missing servers back first.";
  }
  // After a change the coordinator breaks ties, and it answers.
  const answering = others.filter(({ live }) => live).length;
  const isEnough = answering * 2 > others.length || (answering * 2 === others.length && canShrink(view, others.length));
  return isEnough
    ? undefined
    : "Without it, too few voters would answer for a quorum. Bring the missing servers back, or remove them first.";
}

/** Sentences, the most important first. `view`: what the coordinator said. */
export function removalLines(view: StatusResponse, leaver: Leaver): readonly string[] {
  const obstacle = removalObstacle(view, leaver);
  if (obstacle !== undefined) {
    return [obstacle];
  }
  const { replicaId, paxosAddress, kind } = leaver;
  const others = view.voters.filter((voter) => voter.replicaId !== replicaId);
  const votes = kind === "voter";
  const losesVote = view.removeAfterMs > 0n && canShrink(view, view.voters.length);
  const meanwhile = losesVote ? "it loses its vote by itself, and gets it back" : "it keeps its vote, and catches up";
  return [
    votes
      ? `Now ${votersText(view)}. Afterwards ${votersText({ ...view, voters: others })}.`
      : "It has no vote: afterwards as many servers may fail as now.",
    ...(view.coordinator === paxosAddress ? ["It coordinates now, and hands over first."] : []),
    "Its process ends. Its data stays on its disk, and its number is never given again.",
    ...(votes && promotesByItself(view) ? [`Is it only off for a while? Then do nothing: ${meanwhile}.`] : []),
  ];
}

function votersText(view: StatusResponse): string {
  const { length } = view.voters;
  const spare = spareOf(view);
  return `${length} ${length === 1 ? "server votes" : "servers vote"}, and ${spare <= 0 ? "none" : spare} may fail`;
}
