/**
 * Checks senders against the roster (the list of members), and selects the recipients of messages.
 * A sender counts towards a quorum only if its replica id and its disk id both match the roster (PROTOCOL §1.3, invariant 19).
 */
import { assert } from "../../base/assert.ts";
import { LEVEL_SERVING } from "../../base/levels.ts";
import { canShrink } from "../../base/shrinking.ts";
import { type Batch, configurationAfter } from "../terms/batch.ts";
import {
  type Configuration,
  FOUNDING_EPOCH,
  isMajority,
  isQuorum,
  isVoter,
  levelOf,
  type QuorumPolicy,
  rosterEntry,
} from "../terms/configuration.ts";
import { type Address, BOOTS_END, type ReplicaId, UNASSIGNED } from "../terms/ids.ts";
import { kinshipOf, type Origin } from "../terms/kinship.ts";
import type { Peer, ReplicaState } from "../terms/state.ts";
import { currentConfiguration } from "./log.ts";

/** Whether a cluster has assigned a replica id to this disk. A server on a new disk gets a new id. */
export function hasIdentity(state: ReplicaState): boolean {
  return state.durable.replica !== UNASSIGNED;
}

/** The lowest level at which this server takes writes. */
export function levelServingOf({ options }: ReplicaState): number {
  return options.levelServing ?? LEVEL_SERVING;
}

/** The cluster's level as far as this replica knows. */
export function currentLevel(state: ReplicaState): number {
  return hasIdentity(state) ? levelOf(currentConfiguration(state)) : levelServingOf(state);
}

/**
 * The peer with the id `replica`, if the roster lists it and it is not this server.
 *
 * Two members can share an address: a voter that lost its disk, and the replica on the new disk.
 * A message from that address counts only for the id that sent it.
 */
export function peerOf(state: ReplicaState, replica: ReplicaId): Peer | undefined {
  if (!hasIdentity(state)) {
    return undefined;
  }
  const entry = rosterEntry(currentConfiguration(state), replica);
  const peer = entry === undefined ? undefined : state.peers.get(entry.address);
  return peer === undefined || peer.replica === replica || peer.replica === UNASSIGNED ? peer : undefined;
}

/** Whether the peer shares our history, so that we may learn decided values from it. It need not be a member (PROTOCOL §1.3). */
export function isKin(state: ReplicaState, peer: Peer): boolean {
  return hasIdentity(state) && peer.hello !== null && !peer.foreign && !peer.contradicts && peer.replica !== UNASSIGNED;
}

/** Whether the peer's messages count: it is a member, and its log is not known to contradict ours. */
export function isCounted(state: ReplicaState, peer: Peer): boolean {
  return !peer.contradicts && isListed(state, peer);
}

/** Whether the roster lists the peer's id with its current address and disk, and that disk is not an older copy. */
export function isListed(state: ReplicaState, peer: Peer): boolean {
  if (!hasIdentity(state) || peer.hello === null || peer.foreign || peer.replica === UNASSIGNED) {
    return false;
  }
  const entry = rosterEntry(currentConfiguration(state), peer.replica);
  return entry !== undefined && entry.address === peer.address && entry.diskId === peer.hello.diskId;
}

/** Whether a message or a peer has our cluster id and lineage. The lineage changes when `synod recover` rebuilds the cluster. */
export function sameCluster(state: ReplicaState, origin: Origin): boolean {
  return kinshipOf(state.durable, origin) === "same";
}

/** All other servers. */
export function allPeers(state: ReplicaState): Address[] {
  return [...state.peers.keys()];
}

/** The other voters of the current configuration, as far as `peerOf` knows them. */
export function otherVoters(state: ReplicaState): Peer[] {
  const peers: Peer[] = [];
  for (const voter of currentConfiguration(state).voters) {
    const peer = voter === state.durable.replica ? undefined : peerOf(state, voter);
    if (peer !== undefined) {
      peers.push(peer);
    }
  }
  return peers;
}

/** The observer that gets a vote if `batch` is decided next. */
function promotedBy(state: ReplicaState, batch: Batch | undefined): ReplicaId | undefined {
  if (batch?.kind !== "configuration") {
    return undefined;
  }
  const current = currentConfiguration(state);
  return configurationAfter(current, batch).voters.find((voter) => !isVoter(current, voter));
}

/** Whether our ballot asks `replica`: it votes, or our newest proposal promotes it (PROTOCOL §4.3). */
export function isAcceptor(state: ReplicaState, replica: ReplicaId): boolean {
  return isVoter(currentConfiguration(state), replica) || replica === promotedBy(state, state.coordinator?.newest?.batch);
}

/** The other voters, and the observer that our newest proposal promotes. */
export function otherAcceptors(state: ReplicaState, newest: Batch | undefined = state.coordinator?.newest?.batch): Peer[] {
  const voters = otherVoters(state);
  const promoted = promotedBy(state, newest);
  const peer = promoted === undefined ? undefined : peerOf(state, promoted);
  return peer === undefined || voters.includes(peer) ? voters : [...voters, peer];
}

/**
 * A number that identifies this run of the process, so that a late reply to an earlier run is not mistaken for a current one.
 * It includes the ReplicaId because a replacement disk counts its boots from the start again.
 */
export function lifeOf({ durable }: ReplicaState): number {
  assert(durable.boot < BOOTS_END, "a server starts less often than that");
  return durable.replica * BOOTS_END + durable.boot;
}

/** Whether this replica votes on the next slot. The others count it only at its listed address, so it counts itself only there too. */
export function votes(state: ReplicaState): boolean {
  if (!hasIdentity(state)) {
    return false;
  }
  const configuration = currentConfiguration(state);
  const { replica } = state.durable;
  const isInPlace = configuration.roster.length === 1 || rosterEntry(configuration, replica)?.address === state.options.address;
  return isInPlace && isVoter(configuration, replica);
}

/**
 * Whether the voters for which `isIn` holds are a quorum under this server's policy. Every rule of the replica counts here.
 * `majority` only leaves out some quorums of `shrinking`, so any two quorums meet, whatever policies their servers have.
 */
export function hasQuorum(
  state: ReplicaState,
  isIn: (replica: ReplicaId) => boolean,
  configuration: Configuration = currentConfiguration(state),
): boolean {
  if (state.founding.claimants.size > 0) {
    return false;
  }
  return canShrink(state.options, configuration.voters.length) ? isQuorum(configuration, isIn) : isMajority(configuration, isIn);
}

/**
 * The policy by which this server treats the members. Up to `minVoters` servers can never shrink, so they run as under `majority`, unless
 * only operators may change the voters. Learners do not count, and a server counts once although its lost disk is still listed.
 */
export function policyOf(state: ReplicaState): QuorumPolicy {
  const { options } = state;
  if (options.removeAfterMs === 0 || !hasIdentity(state)) {
    return options.quorum;
  }
  const configuration = currentConfiguration(state);
  const eligible = configuration.roster.filter(({ replica, electable }) => electable || isVoter(configuration, replica));
  const servers = new Set(eligible.map(({ address }) => address));
  // A lone server has the policy that it will have with a second one.
  return canShrink(options, Math.max(2, servers.size)) ? "shrinking" : "majority";
}

/** Whether the other voters for which `isIn` holds make a quorum together with this replica. */
export function quorumWithMe(state: ReplicaState, isIn: (peer: Peer) => boolean): boolean {
  return hasQuorum(state, (replica) => {
    if (replica === state.durable.replica) {
      return true;
    }
    const peer = peerOf(state, replica);
    return peer !== undefined && isCounted(state, peer) && isIn(peer);
  });
}

/**
 * Whether elections may begin: all initial members have the first configuration (Genesis) on disk, or a ballot already exists.
 * Without this wait, one member could decide a value alone and then lose its disk. With no trace of the cluster left, it would create the
 * cluster a second time (PROTOCOL §4.8, invariant 39). A founder that lost its disk is not waited for, if a majority has Genesis.
 */
export function isFounded(state: ReplicaState): boolean {
  if (state.highestRound > 0) {
    return true;
  }
  const { holders, replaced } = state.founding;
  const { roster } = currentConfiguration(state);
  const lacking = roster.filter(({ replica }) => replica !== state.durable.replica && !holders.has(replica));
  return 2 * lacking.length < roster.length && lacking.every(({ replica }) => replaced.has(replica));
}

/**
 * Whether this server founded an empty cluster, whose configuration has never changed. A restored directory of level 13 or below may
 * hold such a first configuration too, but without the label, which only a running server has.
 */
export function isFounder(state: ReplicaState): boolean {
  const configuration = hasIdentity(state) ? currentConfiguration(state) : null;
  return configuration?.epoch === FOUNDING_EPOCH && configuration.roster[0]?.label !== undefined;
}

export function isLoneFounder(state: ReplicaState): boolean {
  return isFounder(state) && currentConfiguration(state).roster.length === 1;
}

/** The servers in `join`, if this server has founded its cluster alone, empty or restored, and nobody has joined since. */
export function awaitedJoiners(state: ReplicaState): readonly Address[] {
  const { options, durable } = state;
  if (options.join.length === 0 || !hasIdentity(state) || durable.lineage.number > 1) {
    return [];
  }
  const { epoch, roster, nextReplicaId } = currentConfiguration(state);
  const isAlone = roster.every(({ replica, diskId }) => replica === durable.replica || diskId === null);
  const hasOnlyReservedIds = isAlone && epoch === FOUNDING_EPOCH + roster.length - 1;
  return nextReplicaId <= 2 || hasOnlyReservedIds ? options.join : [];
}
