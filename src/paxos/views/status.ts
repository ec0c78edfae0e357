/** A replica's view of itself and of the cluster as a plain value: for people, `status`, and the sentences of errors. Changes nothing. */

import { present } from "../../base/assert.ts";
import { CONNECTING } from "../../base/connecting.ts";
import type { Build } from "../../base/levels.ts";
import { highestKnownDecided } from "../liveness/catch-up.ts";
import { followedCoordinator } from "../liveness/grant.ts";
import { ownPriority, priorityOf } from "../liveness/priority-of.ts";
import { labelOf } from "../membership/labels.ts";
import { risingSentence } from "../membership/rising.ts";
import { newestEntrySlot, settlingSlot, unsettledVoters } from "../membership/settling.ts";
import { isRemoved } from "../membership/strangers.ts";
import { buildOf, buildOfMember } from "../membership/upgrade.ts";
import { hasRoundLeft } from "../safety/candidate.ts";
import { currentConfiguration, hasSkippedSnapshot } from "../safety/log.ts";
import { allPeers, currentLevel, hasIdentity, hasQuorum, isFounded, isListed, peerOf, policyOf, votes } from "../safety/peers.ts";
import { isQuarantined, quarantineText } from "../safety/quarantine.ts";
import { answers, isLive } from "../safety/suspicion.ts";
import { type Ballot, equalBallots } from "../terms/ballot.ts";
import { configurationAfter } from "../terms/batch.ts";
import { type Configuration, type QuorumPolicy, type RosterEntry, rosterEntry } from "../terms/configuration.ts";
import { type Address, type ClusterId, type Micros, type ReplicaId, type Slot, slotAfter } from "../terms/ids.ts";
import { kinshipOf } from "../terms/kinship.ts";
import type { Label } from "../terms/label.ts";
import type { DiskState } from "../terms/message.ts";
import type { Peer, ReplicaState } from "../terms/state.ts";
import {
  counts,
  hasAnsweredLately,
  hasJustStarted,
  peersNow,
  refusalOf,
  remedyText,
  seemsDown,
  sentencesOf,
  troubleOf,
} from "./absence.ts";
import { diskOf, disksSentence } from "./disks.ts";
import {
  awaitedForFounding,
  forgedRoundText,
  joiningText,
  peerWarnings,
  removalText,
  SKIPPED_SNAPSHOT,
  turnedAwayText,
} from "./explain.ts";
import { AWAITS_DATA, claimedText, foundingSentence, IF_NO_DATA } from "./founding.ts";
import { quorumDisks, riskSentence } from "./risk.ts";

/** A server that this one knows: a member of the roster, or a non-member (`kind` other). An unknown label is empty. */
export type Member = Label & {
  readonly replica: ReplicaId;
  readonly address: Address;
  /** `unstarted`: its id is reserved, and its server has not joined yet. */
  readonly kind: "voter" | "observer" | "unstarted" | "other";
  /** Whether the autopilot may make it a voter. */
  readonly electable: boolean;
  readonly live: boolean;
  /** Why it does not count although its server runs; null if it counts, or if nothing shows that it runs. */
  readonly absence: string | null;
  /** It is not live, but too briefly for any advice. */
  readonly answeredLately?: boolean;
  /** How many slots it lacked at its last report; null if it never reported, and for this server. */
  readonly lag: number | null;
  /** Whether its disk takes new values, as last reported. */
  readonly disk: DiskState;
  /** What it runs; null until it was heard. */
  readonly build: Build | null;
  /** Its `coordinator_priority`, as last announced. */
  readonly priority: number;
};

export type Divergence = { readonly replicas: readonly ReplicaId[]; readonly text: string };

export type ReplicaStatus = {
  readonly role: "founding" | "replica" | "candidate" | "coordinator" | "observer";
  readonly replica: ReplicaId;
  readonly clusterId: ClusterId;
  readonly boot: number;
  readonly promised: Ballot;
  readonly coordinator: Address | null;
  /** When its last message came; null if there is no coordinator, or if it is this server. */
  readonly coordinatorHeardAt: Micros | null;
  readonly decided: Slot;
  readonly trimmed: Slot;
  readonly snapshotSlot: number;
  /** The highest slot that anyone said is decided. */
  readonly highestKnownDecided: Slot;
  /** The servers that answered a Ping recently, including this one. */
  readonly live: readonly Address[];
  readonly voters: ReadonlyArray<{ readonly replica: ReplicaId; readonly address: Address; readonly live: boolean }>;
  readonly members: readonly Member[];
  /** The newest configuration known here; null while the cluster is being founded, or joined. */
  readonly configuration: {
    readonly epoch: number;
    /** The slot of its entry; 0 for that of the founding, and where the log begins with it. */
    readonly slot: Slot;
    readonly tieBreak: ReplicaId;
    /** Whether it is settled, which the coordinator alone knows; null elsewhere. */
    readonly settled: boolean | null;
    /** The voters that settling waits for, as the coordinator knows. */
    readonly unsettled: readonly ReplicaId[];
  } | null;
  readonly level: number;
  /** Why writes wait for a higher level; null if they do not. */
  readonly rising: string | null;
  readonly quorum: QuorumPolicy;
  readonly minVoters: number;
  /** The fewest disks on which this server, as coordinator, would acknowledge a write; 0 without a configuration. */
  readonly quorumDisks: number;
  /** Servers that founding waits for. */
  readonly awaited: readonly Address[];
  /** Why nothing can be decided now, in a sentence that names what is needed; null when nothing stands in the way. */
  readonly blocked: string | null;
  /** Set while this server is in quarantine, or a member that it hears holds other data: the replicas in doubt, and a sentence. */
  readonly divergence: Divergence | null;
  /** Current problems with other servers. Each disappears when it is resolved. */
  readonly warnings: readonly string[];
};

export function statusOf(state: ReplicaState): ReplicaStatus {
  const { durable } = state;
  const live = [state.options.address, ...[...state.peers.values()].filter((peer) => isLive(state, peer)).map((peer) => peer.address)];
  const coordinator = followedCoordinator(state)?.address ?? null;
  return {
    role: roleOf(state),
    replica: durable.replica,
    clusterId: durable.clusterId,
    boot: durable.boot,
    promised: durable.promised,
    coordinator,
    coordinatorHeardAt: coordinator === null ? null : (state.peers.get(coordinator)?.lastHeard ?? null),
    decided: state.decided,
    trimmed: durable.trimmed,
    snapshotSlot: durable.snapshot?.index ?? 0,
    highestKnownDecided: highestKnownDecided(state),
    live,
    voters: votersOf(state),
    members: membersOf(state),
    configuration: configurationOf(state),
    level: currentLevel(state),
    rising: risingSentence(state),
    quorum: state.options.quorum,
    minVoters: state.options.minVoters,
    quorumDisks: quorumDisks(state),
    awaited: hasIdentity(state) ? unacknowledged(state) : awaitedForFounding(state),
    blocked: blockedSentence(state),
    divergence: divergenceOf(state),
    warnings: [
      ...sentencesOf(allPeers(state).map((address) => refusalOf(state, address))),
      ...(hasIdentity(state) ? [riskSentence(state), risingSentence(state), ...warningsOfPeers(state)] : []),
    ].filter((text) => text !== null),
  };
}

function divergenceOf(state: ReplicaState): Divergence | null {
  if (isQuarantined(state)) {
    return { replicas: [state.durable.replica], text: quarantineText(state) };
  }
  const others = peersNow(state).filter((peer) => isListed(state, peer) && (peer.contradicts || state.disagreeing.has(peer.replica)));
  const text = `${state.options.address} holds other data than ${others.map(({ address }) => address).join(" and ")}.`;
  return others.length === 0 ? null : { replicas: others.map(({ replica }) => replica), text };
}

/** Without duplicates: several peers may cause the same warning about this server. */
function warningsOfPeers(state: ReplicaState): Iterable<string> {
  return new Set(peersNow(state).flatMap((peer) => peerWarnings(state, peer)));
}

function roleOf(state: ReplicaState): ReplicaStatus["role"] {
  if (!hasIdentity(state)) {
    return "founding";
  }
  if (state.coordinator !== null) {
    return "coordinator";
  }
  if (state.candidate !== null) {
    return "candidate";
  }
  return votes(state) ? "replica" : "observer";
}

function votersOf(state: ReplicaState, configuration?: Configuration): ReplicaStatus["voters"] {
  if (!hasIdentity(state)) {
    return [];
  }
  const { voters, roster } = configuration ?? currentConfiguration(state);
  return roster
    .filter((entry) => voters.includes(entry.replica))
    .map(({ replica, address }) => ({ replica, address, live: counts(state, replica) }));
}

function membersOf(state: ReplicaState): readonly Member[] {
  const configuration = hasIdentity(state) ? currentConfiguration(state) : null;
  const roster = configuration?.roster ?? [];
  const members = roster.map((entry) => memberOf(state, entry, configuration?.voters.includes(entry.replica) === true));
  const isListed = (address: Address): boolean => roster.some((entry) => entry.address === address);
  const others = [...state.peers.values()].filter((peer) => !isListed(peer.address)).map((peer) => strangerOf(state, peer));
  const own = isListed(state.options.address) ? [] : [ownStranger(state)];
  return [...own, ...members, ...others];
}

const NO_LABEL: Label = { name: "", clientAddress: "" };

function memberOf(state: ReplicaState, entry: RosterEntry, isVoting: boolean): Member {
  const { replica, address, diskId, electable } = entry;
  const isSelf = replica === state.durable.replica;
  const peer = isSelf ? undefined : peerOf(state, replica);
  const isSpeaker = peer !== undefined && peer.replica === replica;
  return {
    replica,
    address,
    ...(labelOf(state, entry) ?? NO_LABEL),
    kind: isVoting ? "voter" : diskId === null ? "unstarted" : "observer",
    electable,
    live: answers(state, replica),
    absence: sentencesOf([troubleOf(state, entry)])[0] ?? null,
    answeredLately: peer !== undefined && !answers(state, replica) && hasAnsweredLately(state, peer),
    lag: isSpeaker && Number.isFinite(peer.lag) ? peer.lag : null,
    disk: diskOf(state, replica),
    build: buildOfMember(state, entry),
    priority: isSelf ? ownPriority(state) : isSpeaker ? priorityOf(peer) : 0,
  };
}

function strangerOf(state: ReplicaState, peer: Peer): Member {
  const { replica, address, hello } = peer;
  return {
    replica,
    address,
    ...(hello?.label ?? NO_LABEL),
    kind: "other",
    electable: false,
    live: isLive(state, peer),
    absence: null,
    lag: null,
    disk: peer.disk,
    build: hello === null ? null : buildOf(hello),
    priority: 0,
  };
}

function ownStranger({ durable, options }: ReplicaState): Member {
  const { address, label, build } = options;
  return {
    replica: durable.replica,
    address,
    ...label,
    kind: "other",
    electable: false,
    live: true,
    absence: null,
    lag: null,
    disk: "ok",
    build,
    priority: 0,
  };
}

function configurationOf(state: ReplicaState): ReplicaStatus["configuration"] {
  if (!hasIdentity(state)) {
    return null;
  }
  const { epoch, tieBreak } = currentConfiguration(state);
  const coordinates = state.coordinator !== null;
  return {
    epoch,
    tieBreak,
    slot: newestEntrySlot(state),
    settled: coordinates ? settlingSlot(state) === null : null,
    unsettled: coordinates ? unsettledVoters(state) : [],
  };
}

/** Listed replicas that are not known to hold Genesis, while that still matters. */
function unacknowledged(state: ReplicaState): Address[] {
  if (isFounded(state)) {
    return [];
  }
  const { roster } = currentConfiguration(state);
  return roster
    .filter(({ replica }) => replica !== state.durable.replica && !state.founding.holders.has(replica))
    .map(({ address }) => address);
}

/** Whether the server at this voter's address now has another disk. */
function hasLostDisk(state: ReplicaState, replica: ReplicaId): boolean {
  const entry = rosterEntry(currentConfiguration(state), replica);
  const peer = entry === undefined ? undefined : state.peers.get(entry.address);
  const isHere = entry?.address === state.options.address && replica !== state.durable.replica;
  return isHere || (peer !== undefined && peer.hello !== null && !peer.gone && peer.hello.diskId !== entry?.diskId);
}

/** Whether the disk at this voter's address was made from a backup, and waits to bootstrap a new cluster. */
function isRestored(state: ReplicaState, { replica }: Voter): boolean {
  const entry = rosterEntry(currentConfiguration(state), replica);
  return entry !== undefined && state.peers.get(entry.address)?.hello?.restored !== undefined;
}

/** Why nothing can be decided now, and what is needed; null when nothing stands in the way. */
export function blockedSentence(state: ReplicaState): string | null {
  const elsewhere = joiningText(state) ?? claimedText(state);
  if (elsewhere !== null) {
    return elsewhere;
  }
  if (isQuarantined(state)) {
    return quarantineText(state);
  }
  if (!hasIdentity(state) && state.options.join.length > 0) {
    return unansweredJoinSentence(state);
  }
  const awaited = hasIdentity(state) ? unacknowledged(state) : awaitedForFounding(state);
  if (!hasIdentity(state) || awaited.length > 0) {
    return foundingSentence(state, awaited);
  }
  if (isRemoved(state)) {
    return removalText(state);
  }
  if (hasSkippedSnapshot(state)) {
    return SKIPPED_SNAPSHOT;
  }
  if (!hasRoundLeft(state)) {
    return forgedRoundText(state);
  }
  return hasQuorum(state, (replica) => counts(state, replica))
    ? (openChangeSentence(state) ?? disksSentence(state))
    : (leftBehindSentence(state) ?? contradictionSentence(state) ?? `${missingSentence(state)}${wayAlone(state)}`);
}

/** Why this server would have no quorum even if all its members came back; null if nothing shows that (PROTOCOL §5.6). */
export function strandedSentence(state: ReplicaState): string | null {
  if (!hasIdentity(state)) {
    return null;
  }
  const leftBehind = hasQuorum(state, (replica) => counts(state, replica)) ? null : leftBehindSentence(state);
  return claimedText(state) ?? (hasRoundLeft(state) ? leftBehind : forgedRoundText(state));
}

/** Our coordinator proposes a change whose new voters have no quorum, and nothing is decided before it is (PROTOCOL §4.3). */
function openChangeSentence(state: ReplicaState): string | null {
  const open = state.durable.accepted.get(slotAfter(state.decided));
  const ballot = followedCoordinator(state)?.ballot;
  if (open?.batch.kind !== "configuration" || ballot === undefined || !equalBallots(open.ballot, ballot) || !votes(state)) {
    return null;
  }
  const next = configurationAfter(currentConfiguration(state), open.batch);
  return hasQuorum(state, (replica) => counts(state, replica), next)
    ? disksSentence(state, next)
    : `A change of the members waits for its new voters. ${missingSentence(state, next)}`;
}

/** Servers that still found their cluster ignore a new one, so silence alone does not show that they are down. */
function unansweredJoinSentence(state: ReplicaState): string {
  const { join, onlyJoins } = state.options;
  const check = join.every((address) => state.peers.get(address)?.gone)
    ? "Check that they run, and that these are their addresses for servers (my_paxos)."
    : "They answer only at their addresses for servers (my_paxos), and only once their cluster has bootstrapped.";
  const remedy = remedyText(
    state,
    join.every((address) => seemsDown(state, address)) ? check : null,
    join.map((address) => refusalOf(state, address)),
  );
  if (remedy === "" && hasJustStarted(state)) {
    return CONNECTING;
  }
  const waiting = `This server joins a cluster, and no member of it has answered yet: ${join.join(", ")}. ${remedy}`.trim();
  return onlyJoins === true ? `${waiting} ${AWAITS_DATA} ${IF_NO_DATA}` : waiting;
}

/** A voter that answers holds another log, and too few others are there to tell which is right (PROTOCOL §6). */
function contradictionSentence(state: ReplicaState): string | null {
  const other = peersNow(state).find((peer) => peer.contradicts && isListed(state, peer));
  return other === undefined
    ? null
    : `This server and ${other.address} hold different decided values in their logs, and no majority tells which are right. ` +
        "Bring the other voters back. If there are none, choose the server whose data may go, set its data directory aside, and start it with an empty one.";
}

/** A recovery went on without this server: no server of its own lineage will come to help. */
function leftBehindSentence(state: ReplicaState): string | null {
  const successor = peersNow(state).find((peer) => peer.hello !== null && kinshipOf(state.durable, peer) === "newer");
  return successor === undefined ? null : turnedAwayText(state, successor);
}

/** Which voters of `configuration` must come back. Nobody else can help. A silent one may be stopped, paused or loading. */
function missingSentence(state: ReplicaState, configuration: Configuration = currentConfiguration(state)): string {
  const voters = votersOf(state, configuration);
  const silent = voters.filter((voter) => !voter.live);
  const replaced = silent.filter(({ replica }) => hasLostDisk(state, replica));
  const restored = replaced.filter((voter) => isRestored(state, voter));
  const missing = silent.filter((voter) => !replaced.includes(voter));
  const troubles = missing.map(({ replica }) => troubleOf(state, present(rosterEntry(configuration, replica), "a voter is a member")));
  const stopped = missing.filter(({ address }, at) => troubles[at] === null && seemsDown(state, address));
  const answering = voters.length - silent.length;
  const head = `Only ${answering} of ${voters.length} voters ${answering === 1 ? "answers" : "answer"}, too few for a quorum`;
  const lost = `${restoredSentence(restored)}${emptiedSentence(replaced.filter((voter) => !restored.includes(voter)))}`;
  const isEnough = (added: readonly Voter[]): boolean =>
    hasQuorum(state, (replica) => counts(state, replica) || added.some((voter) => voter.replica === replica), configuration);
  if (!isEnough(missing)) {
    return `${head}.${lost} If the data is lost for good, stop all servers and use \`synod recover\`.`;
  }
  const alone = stopped.filter((voter) => isEnough([voter]));
  if (stopped.length > 0) {
    // The missing voters were a quorum, and may have shrunk to any one of them.
    const mayBeOld = policyOf(state) !== "majority" && state.options.removeAfterMs > 0;
    const start = mayBeOld ? `bring back ${addresses(stopped)}` : serversToStart(stopped, alone);
    return `${head}: ${remedyText(state, `${start}, or check the network.`, troubles)}${lost}`;
  }
  const reasons = remedyText(state, null, troubles);
  if (reasons !== "") {
    return `${head}. ${reasons}${lost}`;
  }
  return lost === "" && hasJustStarted(state) ? CONNECTING : `${head}: waiting for ${addresses(missing)}.${lost}`;
}

function emptiedSentence(voters: readonly Voter[]): string {
  return voters.length === 0
    ? ""
    : ` ${addresses(voters)} came back with an empty disk, which cannot vote for the one that was lost: put the data back where it still exists.`;
}

function restoredSentence(voters: readonly Voter[]): string {
  return voters.length === 0
    ? ""
    : ` A backup was restored on ${addresses(voters)}, but not on this server: finish that restore, which loses the writes since the backup, or put the old data back there.`;
}

/** Names `min_voters: 1` only to the one of two voters that it would let go on. An open change may have moved the tie-break away. */
function wayAlone(state: ReplicaState): string {
  const { options, durable, decided } = state;
  const open = [...durable.accepted].flatMap(([slot, { batch }]) =>
    slot > decided && batch.kind === "configuration" ? [batch.configuration] : [],
  );
  const breaksTie = ({ voters, tieBreak }: Configuration): boolean => voters.length === 2 && tieBreak === durable.replica;
  const isEnoughAlone = [currentConfiguration(state), ...open].every(breaksTie) && votes(state);
  return isEnoughAlone && options.quorum === "shrinking" && !hasJustStarted(state)
    ? ` Or restart ${options.address} with \`min_voters: 1\`: it then goes on alone, with every write on one disk.`
    : "";
}

function serversToStart(missing: readonly Voter[], alone: readonly Voter[]): string {
  if (missing.length === 1 || alone.length === 1) {
    return `bring back ${addresses(alone.length === 1 ? alone : missing)}`;
  }
  return alone.length === missing.length ? `bring back one of ${addresses(missing)}` : `bring back more of ${addresses(missing)}`;
}

type Voter = ReplicaStatus["voters"][number];

function addresses(voters: readonly Voter[]): string {
  return voters.map(({ address }) => address).join(", ");
}
