/** How many disks hold an acknowledged write, and a sentence where that is fewer than an operator would expect. Changes nothing. */
import { canShrink } from "../../base/shrinking.ts";
import { currentConfiguration } from "../safety/log.ts";
import { hasIdentity, policyOf } from "../safety/peers.ts";
import { isVoter, rosterEntry } from "../terms/configuration.ts";
import type { ReplicaState } from "../terms/state.ts";
import { sentencesOf, troubleOf } from "./absence.ts";

/** The size of the smallest quorum under this server's policy; 0 without a configuration. */
export function quorumDisks(state: ReplicaState): number {
  if (!hasIdentity(state)) {
    return 0;
  }
  const { length } = currentConfiguration(state).voters;
  return canShrink(state.options, length) ? Math.ceil(length / 2) : Math.floor(length / 2) + 1;
}

/** The risk that the present voters carry, and its remedy. Null without one, and for a cluster that never had a second server. */
export function riskSentence(state: ReplicaState): string | null {
  const sentences = hasIdentity(state) ? [oneDiskSentence(state), voteless(state)].filter((text) => text !== null) : [];
  return sentences.length === 0 ? null : sentences.join(" ");
}

function oneDiskSentence(state: ReplicaState): string | null {
  const configuration = currentConfiguration(state);
  if (quorumDisks(state) > 1 || configuration.nextReplicaId <= 2) {
    return null;
  }
  const address = rosterEntry(configuration, configuration.tieBreak)?.address;
  const isAlone = configuration.voters.length === 1;
  const risk = isAlone
    ? `One voter is left, ${address}: every write is on its disk alone.`
    : `Two voters are left, and ${address} is a quorum alone: if the other fails, writes are on one disk.`;
  const [trouble] = sentencesOf(configuration.roster.map((entry) => troubleOf(state, entry)));
  return `${risk} ${trouble ?? wayToMoreVoters(state, isAlone)}`.trim();
}

/** Empty if a member may get a vote. It may be starting just now, so only `synod status`, which asks it, advises to start it. */
function wayToMoreVoters(state: ReplicaState, isAlone: boolean): string {
  const configuration = currentConfiguration(state);
  if (configuration.roster.some(({ replica, electable }) => electable && !isVoter(configuration, replica))) {
    return "";
  }
  return isAlone ? "Add servers with `synod server --join`." : "Add a third server, or leave min_voters at its default.";
}

/** Under `majority`, any majority of the members serves only if all of them vote. Learners do not count. */
function voteless(state: ReplicaState): string | null {
  const configuration = currentConfiguration(state);
  const waiting = configuration.roster.filter(
    (entry) => entry.electable && entry.diskId !== null && !isVoter(configuration, entry.replica),
  );
  if (policyOf(state) !== "majority" || waiting.length === 0) {
    return null;
  }
  const addresses = waiting.map(({ address }) => address).join(", ");
  return `Not all members vote yet: ${addresses} must run and catch up to get a vote.`;
}
