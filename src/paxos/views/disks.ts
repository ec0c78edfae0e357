/** Sentences about voters whose disks take no new values, as this server knows them. Changes nothing, and no rule may depend on it. */

import { currentConfiguration } from "../safety/log.ts";
import { hasIdentity, hasQuorum, otherVoters, peerOf } from "../safety/peers.ts";
import { answers, ownDisk } from "../safety/suspicion.ts";
import type { Configuration } from "../terms/configuration.ts";
import type { ReplicaId } from "../terms/ids.ts";
import type { DiskState } from "../terms/message.ts";
import type { ReplicaState } from "../terms/state.ts";

/** The last reported state of a member's disk, even if the member no longer answers. */
export function diskOf(state: ReplicaState, replica: ReplicaId): DiskState {
  return replica === state.durable.replica ? ownDisk(state) : (peerOf(state, replica)?.disk ?? "ok");
}

/** Explains why no new value can be decided although a quorum answers; null if a quorum has working disks. */
export function disksSentence(state: ReplicaState, configuration: Configuration = currentConfiguration(state)): string | null {
  const isQuorumWithout = (unfit: readonly ReplicaId[]): boolean =>
    hasQuorum(state, (replica) => answers(state, replica) && !unfit.includes(replica), configuration);
  const full = answeringWith(state, configuration, "full");
  const stalled = isProgressing(state) ? [] : answeringWith(state, configuration, "stalled");
  if (isQuorumWithout([...full, ...stalled])) {
    return null;
  }
  const parts = [
    ...(full.length === 0 ? [] : [`${disksOf(configuration, full)} full: free space there`]),
    ...(stalled.length === 0
      ? []
      : [`${disksOf(configuration, stalled)} slow or not answering: check the hardware, and the load of that machine`]),
  ];
  return `No write can be stored. ${parts.join("; ")}.`;
}

/**
 * The same, but only if freeing space is the sole remedy, whichever servers return. A write can then fail without waiting for its deadline.
 */
export function fullDisksSentence(state: ReplicaState): string | null {
  if (!hasIdentity(state)) {
    return null;
  }
  const configuration = currentConfiguration(state);
  const full = answeringWith(state, configuration, "full");
  return full.length === 0 || hasQuorum(state, (replica) => !full.includes(replica)) ? null : disksSentence(state);
}

/** Whether a slot was decided as recently as the known pace of the disks allows. They are then slow, and no obstacle. */
function isProgressing(state: ReplicaState): boolean {
  const pace = Math.max(state.syncTime, ...otherVoters(state).map((peer) => peer.diskTime));
  return state.now - state.decidedAt <= 2 * pace;
}

function answeringWith(state: ReplicaState, { voters }: Configuration, disk: DiskState): readonly ReplicaId[] {
  return voters.filter((voter) => answers(state, voter) && diskOf(state, voter) === disk);
}

/** `The disks of 10.0.0.1:9000 and 10.0.0.2:9000 are`. */
function disksOf({ roster }: Configuration, replicas: readonly ReplicaId[]): string {
  const addresses = roster.filter(({ replica }) => replicas.includes(replica)).map(({ address }) => address);
  return addresses.length === 1 ? `The disk of ${addresses[0]} is` : `The disks of ${addresses.join(", ")} are`;
}
