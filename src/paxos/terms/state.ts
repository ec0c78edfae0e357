/**
 * The whole state of one replica as one value: the durable part, which only `applyRecord` changes, and the part that a crash loses.
 * The other modules are functions over this value and keep no state of their own.
 */
import { assert } from "../../base/assert.ts";
import { type Hash64, ZERO_HASH } from "../../base/hash64.ts";
import type { Build } from "../../base/levels.ts";
import { type Prng, seedPrng } from "../../base/prng.ts";
import { BALLOT_ZERO, type Ballot } from "./ballot.ts";
import type { Batch } from "./batch.ts";
import type { Configuration, QuorumPolicy } from "./configuration.ts";
import {
  type Address,
  type ClusterId,
  type DiskId,
  diskId,
  type Lineage,
  type Micros,
  NO_CLUSTER,
  NO_LINEAGE,
  type ReplicaId,
  SLOT_ZERO,
  type Slot,
  UNASSIGNED,
} from "./ids.ts";
import type { Label } from "./label.ts";
import {
  type Beginning,
  type ChangeReply,
  type DiskMemory,
  type DiskState,
  EMPTY_BEGINNING,
  type Header,
  type Hello,
  type InformPart,
  type MembershipChange,
  type Priority,
  type PromiseReply,
  type SnapshotMeta,
} from "./message.ts";
import { type Durable, emptyDurable } from "./record.ts";

/** A replica's settings. Times in milliseconds, sizes in bytes. */
export type ReplicaOptions = {
  /** Our Paxos address, as the lists name it. */
  readonly address: Address;
  readonly label: Label;
  readonly build: Build;
  /** Default: LEVEL_SERVING. Tests lower it to make the log of an old cluster. */
  readonly levelServing?: number | undefined;
  /** All servers that found the cluster, this one included, in any order. */
  readonly list: readonly Address[];
  /** What the state machine shall begin with, if this server is a founder. */
  readonly origin?: Uint8Array | undefined;
  /** Set if our disk was restored, and its revisions shall jump at the founding. */
  readonly jump?: Jump | undefined;
  /** Whether a batch may use the disk space that is kept for promises. Such batches must be as small and as rare as those. */
  readonly isVital?: (batch: Batch) => boolean;
  /** Seeds the replica's generator; from true randomness outside tests. */
  readonly seed: number;
  /** h: interval of Pings. Default 100. */
  readonly pingMs: number;
  /** L: how long a grant lasts. Default 600. */
  readonly grantMs: number;
  /** S: a peer silent for this long is suspected. Default 600. */
  readonly suspectMs: number;
  /** W: undecided proposals at most, slots and bytes. Defaults 64 and 8 MiB. */
  readonly windowSlots: number;
  readonly windowBytes: number;
  /** How much log is kept below the snapshot for replicas that lag. Defaults 10,000 slots and 64 MiB. */
  readonly keepSlots: number;
  readonly keepBytes: number;
  readonly quorum: QuorumPolicy;
  /** T: a voter unheard or unfit for this long is made an observer; 0 leaves that to the operator. Default 5,000. */
  readonly removeAfterMs: number;
  /** An electable observer that was fit for this long is made a voter again; doubles with each time it lost its vote. Default 3,000. */
  readonly stableMs: number;
  /** The autopilot never reduces the voters below this number. Default 1. */
  readonly minVoters: number;
  /** Members of the cluster to join if our disk is empty. A server that joins never founds a cluster, and its `list` holds only itself. */
  readonly join: readonly Address[];
  /** Whether a joining server asks to become a voter once it has caught up. */
  readonly electable: boolean;
  /** How long an empty server waits for a call from an existing cluster before it founds one. Default 0. */
  readonly foundingWaitMs?: number;
  /** Tells this server's cluster from another that lists its address (`membership/token.ts`). */
  readonly token?: string | undefined;
  /** The clusters that have shown another token in earlier lives on this disk. */
  readonly otherClusters?: readonly ClusterId[] | undefined;
  /** Whether an empty server was told that its cluster exists, and so takes no part in a founding. */
  readonly onlyJoins?: boolean;
  /** A coordinator hands over to a voter whose priority is higher. Default 0. */
  readonly priority?: number;
};

/** The jump of revisions with which restored founders begin (PROTOCOL §4.8). Both functions are pure. */
export type Jump = {
  /** How far to jump in a founding so many microseconds after this server's start. */
  readonly stepAfter: (elapsed: number) => bigint;
  readonly batchOf: (step: bigint) => Batch;
};

type Changing<T> = { -readonly [K in keyof T]: T[K] };

/** Why a stream between two servers was refused, for people. */
export type StreamRefusal = { readonly reason: string; readonly at: Micros };

/** Our knowledge of another server. Durations and times are microseconds of our clock, or NEVER if the event has not happened. */
export type Peer = {
  readonly address: Address;
  /** The Hello of its newest life that reached us, and the identity that Hello came under. */
  hello: Hello | null;
  replica: ReplicaId;
  clusterId: ClusterId;
  lineage: Lineage;
  /** It belongs to another cluster or lineage, or its disk was rolled back. It is never counted. */
  foreign: boolean;
  /** The last comparison showed that its log has diverged from ours. It is not counted. */
  contradicts: boolean;
  /** Our records of the disks seen at this address. `said` is the record of the disk that `hello` names. */
  readonly disks: Map<DiskId, Changing<DiskMemory>>;
  said: Changing<DiskMemory> | null;
  /** The start numbers seen at this address, newest last. `goesOn` is that of an earlier life that was heard again, or 0. */
  readonly starts: Set<number>;
  goesOn: number;
  /** Set if its last Hello lacks part of `memory` or comes from an earlier life. `isSure`: the Hello cannot merely be late. */
  wentBack: { readonly since: Micros; readonly isSure: boolean; readonly memory: DiskMemory } | null;
  /** Its process is gone: the connection closed and a new one was refused. */
  gone: boolean;
  /** The last refusal of a stream with it, by either side. */
  refusal: StreamRefusal | null;
  /** When this replica heard of it for the first time. */
  readonly heardOf: Micros;
  /** When it was heard again after a silence, or when it or this server stored an identity. Only messages for people depend on it. */
  heardSince: Micros;
  lastHeard: Micros;
  lastPong: Micros;
  /** When a Ping to it was last left out because all was well. Its silence counts from then (liveness/heartbeat.ts). */
  excusedAt: Micros;
  decided: Slot;
  /** As reported in its last Pong. */
  disk: DiskState;
  /** When a Pong last reported a stalled disk. */
  diskStalledAt: Micros;
  /** Its last Pong asked to be told of decisions at once. */
  isEager: boolean;
  /** Smoothed time from a Ping to its Pong. */
  roundTrip: Micros;
  /** The longest of its recent round trips. Our timeouts for it follow this (safety/patience.ts). */
  delay: Micros;
  /** When data that had to wait for the link last moved to or from it. */
  transferAt: Micros;
  /** When its last Propose came. */
  proposedAt: Micros;
  /** When an answer last came after its timeout. */
  overdueAt: Micros;
  /** The longest of the recent times from our Prepare or Propose to its answer, which waits for its disk. */
  diskTime: Micros;
  /** Smoothed time from a Propose to its Accepted, the peer's sync included. */
  acceptTime: Micros;
  /** When we sent the newest Ping whose Pong supported our ballot. */
  okSentAt: Micros;
  /** When its unanswered Prepare or Proposes are resent, and the wait after that. */
  resendAt: Micros;
  resendWait: Micros;
  /** Slots it refused with Nack(failing) (slot 0: the Prepare), and when they are asked for again. */
  readonly failing: Set<Slot>;
  failingAt: Micros;
  failingWait: Micros;
  /** The newest slot that it refused with Nack(behind). It gets no new Propose until it could accept that slot. */
  behindAt: Slot;
  /** Since when it has left our Proposes unanswered, even if they were decided without it; null if it has answered. */
  owesSince: Micros | null;
  /** Our newest Ping to it, and the newest that it answered. */
  pingSeq: number;
  pongSeq: number;
  /** The replicas that it hears, as reported in that Pong or, by a coordinator, in a Ping. */
  hears: readonly ReplicaId[];
  /** The first slot of our unanswered CatchUp to it. We may ask it again, or ask others, in the meantime. */
  asked: Slot | null;
  /** The first slot of each CatchUpReply that it was sent ahead of its request, and then that of the next one to send. */
  servedAhead: Slot[];
  /** When it was last sent entries or a chunk. */
  servedAt: Micros;
  /** The snapshot that it was last sent a chunk of. It may finish that one although there are newer ones. */
  servedSnapshot: SnapshotMeta | null;
  /** How many slots it lacked at its last Pong, of those decided here one Ping interval earlier. */
  lag: number;
  /** Its last announcement of a priority. */
  claim: Priority | null;
  /** When it announced a clean stop in its present life; null if it has not. */
  stoppingSince: Micros | null;
  /** Since when it has been able to take over from us; null if it is not, or has no priority. Coordinator only. */
  readySince: Micros | null;
  /** How often in a row it lost the office of coordinator soon after it got it. */
  losses: number;
};

/** A member of another cluster that calls a founder (membership/callers.ts). `isCleared`: it has said that we are not its member. */
export type Caller = { readonly header: Header; readonly hello: Hello; readonly lastHeard: Micros; isCleared: boolean };

/** The autopilot's observations of one member (autopilot.ts). Each time is null while its condition does not hold. */
export type Watched = {
  absentSince: Micros | null;
  unfitSince: Micros | null;
  unfitDecided: Slot;
  fitSince: Micros | null;
};

export const NEVER: Micros = Number.NEGATIVE_INFINITY;
export const NOT_DUE: Micros = Number.POSITIVE_INFINITY;

/** An acceptor's commitment to the owner of `ballot` to refuse other replicas' Prepares for a while (PROTOCOL §2.2). */
export type Grant = { readonly owner: ReplicaId; readonly ballot: Ballot; until: Micros };

/** One acceptor's answers to our Prepare: the newest complete one counts, a newer one may be coming in. */
export type PromiseCollection = {
  complete: readonly PromiseReply[] | null;
  readonly incoming: Map<number, PromiseReply>;
  incomingId: PromiseReply["replyId"] | null;
};

/** Phase 1 in progress. */
export type Candidate = {
  readonly ballot: Ballot;
  readonly handoverOf: Ballot | null;
  /** Our own promise counts once this is synced. */
  readonly lsn: number;
  readonly promises: Map<ReplicaId, PromiseCollection>;
  readonly refusedBy: Set<ReplicaId>;
  /** When our own promise was synced and the Prepare left; null before that. */
  preparedAt: Micros | null;
  lastProgress: Micros;
};

/** One undecided proposal. */
export type Proposal = {
  readonly slot: Slot;
  readonly batch: Batch;
  readonly lsn: number;
  readonly acks: Set<ReplicaId>;
  readonly sentAt: Micros;
  /** A resend is never synced, so a voter that accepts one needs the Inform. */
  isResent: boolean;
};

/** Phase 2: this replica coordinates. One ballot, one configuration. */
export type Coordinator = {
  readonly ballot: Ballot;
  readonly configuration: Configuration;
  /** Values found in phase 1 that still wait for a place in the window, in slot order from nextSlot on. */
  readonly adopted: Batch[];
  /** The highest slot reported in phase 1 (M). Reads wait until it is decided (PROTOCOL §1.4, step 5). */
  readonly recovered: Slot;
  nextSlot: Slot;
  readonly proposals: Map<Slot, Proposal>;
  /** The latest proposal, decided or not. It is resent to a voter that never answered it, even when nothing is undecided. */
  newest: Proposal | null;
  proposedBytes: number;
  /** The highest slot of a synced Propose in this ballot. Once that has left, a follower may decide up to it before we do. */
  syncedLast: Slot;
  /** A configuration entry was proposed: nothing may follow it in this ballot. */
  isClosed: boolean;
  /** When to send a separate Inform, if no Propose or Ping has announced the new decided slot by then. */
  informDue: Micros;
  lastProgress: Micros;
  /** asked: somebody waits to hear that it is done. */
  handover: { readonly successor: Address | null; readonly deadline: Micros; readonly asked: boolean } | null;
};

/** A membership change that waits for its turn or for the coordinator's reply. Requests are idempotent. */
export type ChangeRequest = {
  /** The requesting server and its life; null for this server. A Join has life 0 and gets no ChangeReply. */
  readonly from: { readonly address: Address; readonly life: number } | null;
  readonly id: number;
  readonly change: MembershipChange;
  /** When the request fails, with the reason for its wait. */
  readonly deadline: Micros;
  /** When it was last forwarded or proposed. NEVER means that it cannot have taken effect. */
  askedAt: Micros;
  /** The coordinator that was asked, and owes the answer. */
  askedOf: Address | null;
  /** An earlier coordinator was asked too, and may have proposed it. */
  wasAskedBefore?: boolean;
};

/** The membership state that is not in the log. */
export type Membership = {
  /** The last configuration that we reacted to, kept to detect a change; null without an identity. */
  noted: Configuration | null;
  /** The replicas that said that their durable decided slot covers the newest entry. Ours does once `lsn` is synced. Coordinator only. */
  settling: { readonly slot: Slot; readonly lsn: number; readonly since: Micros; readonly acks: Set<ReplicaId>; isDone: boolean } | null;
  /** When the configuration changed last. */
  changedAt: Micros;
  /** How often each member lost its vote lately, and when it got it back: a flapping one waits longer each time. */
  readonly flaps: Map<ReplicaId, { times: number; votesSince: Micros | null }>;
  /** Keyed by id, because two members can share an address. Coordinator only. */
  readonly watched: Map<ReplicaId, Watched>;
  requests: ChangeRequest[];
  /** The request whose entry is proposed and not yet decided. */
  proposed: ChangeRequest | null;
  /** The latest requests of other servers that were refused. A late copy of one must not make the change after all. */
  refused: readonly { readonly asker: ReplicaId; readonly reply: ChangeReply }[];
  /** The members that have pinned their disks at `level`. Ours is pinned once `lsn` is synced. Coordinator only. */
  pinning: { readonly level: number; readonly lsn: number; askedAt: Micros; readonly acks: Set<ReplicaId> } | null;
  /** Set once this replica learns of its removal. It stops only when the removal is settled. */
  removal: { since: Micros; isSettled: boolean } | null;
};

/** A snapshot that comes in, chunk by chunk. */
export type Receiving = {
  readonly meta: SnapshotMeta;
  source: Address;
  /** The first chunk that was not asked for, and those before it that have not come. */
  next: number;
  readonly owed: Set<number>;
  readonly stored: Set<number>;
  loading: boolean;
  /** The source has gone silent, so any usable offer may replace it. */
  stalled: boolean;
  /** The source was asked for a new offer since the last chunk. */
  isAskedAnew: boolean;
  /** When the transfer began, and when its latest chunk came. */
  readonly begunAt: Micros;
  chunkAt: Micros;
  at: Micros;
  /** How long the source may be silent before it is asked again. */
  wait: Micros;
};

export type PreVote = { readonly seq: number; readonly deadline: Micros; readonly willing: Set<ReplicaId> };

/** A read waiting at the coordinator: ours (from = null) or a peer's. */
export type ReadRequest = { readonly life: number; readonly id: number; readonly from: Address | null; done: boolean };

/** One Ping round that reads rest on. */
export type ReadRound = {
  readonly seq: number;
  /** The highest slot that any replica can have decided when the round began. */
  readonly index: Slot;
  /** The highest decided slot of this replica then, and in the Pongs since. */
  reported: Slot;
  /** When another round may begin beside it, and when its own reads ask for another. */
  readonly overlapAt: Micros;
  readonly overdueAt: Micros;
  readonly requests: readonly ReadRequest[];
  readonly acks: Set<ReplicaId>;
};

export type ReplicaState = {
  /** They change only when the server takes the roster's spelling of its address. */
  options: ReplicaOptions;
  readonly prng: Prng;
  /** The machine's time, less `stalled`: the time for which this process did not run (safety/patience.ts). */
  now: Micros;
  stalled: Micros;
  /** When the last long stall or suspension ended. */
  wokeAt: Micros;
  started: boolean;
  durable: Durable;
  /** The state of our disk at the start of this life. */
  beginning: Beginning;
  /** The last lsn handed out, and the last one known to be synced. */
  lsn: number;
  persistedLsn: number;
  /** The decided slot of the newest record that was synced in this life. It can be above D (`noteChosen` in safety/learner.ts). */
  syncedHint: Slot;
  /** When each persist that is not yet synced was handed out, oldest first. `hint`: the decided slot on disk once it is synced. */
  readonly unsynced: { readonly lsn: number; readonly at: Micros; readonly bytes: number; readonly hint: Slot }[];
  /** Payload bytes in them: bounds what a hung disk may pile up in memory. */
  unsyncedBytes: number;
  /** How long a sync takes lately: candidates on slow disks are given time for theirs. */
  syncTime: Micros;
  spaceLow: boolean;
  /** When this server announced a clean stop (membership/stopping.ts); null if it has not. */
  stoppingSince: Micros | null;
  /** The Ping that followed that announcement. */
  stopPingSeq: number;
  /** The last refusal of a caller that is not known. */
  refusal: StreamRefusal | null;
  /** This server has watching clients, so it wants to learn of decisions at once. */
  isEager: boolean;
  /** The state machine has no memory for more values. */
  isMemoryFull: boolean;

  /** D: everything up to here is decided, and was handed out for applying. */
  decided: Slot;
  /** When D last advanced. */
  decidedAt: Micros;
  chain: Hash64;
  /** The facts of each slot x with trimmed < x <= decided. `bytesBefore` is `decidedBytes` without this slot and later ones. */
  readonly prefix: Map<Slot, { readonly digest: Hash64; readonly chain: Hash64; readonly bytesBefore: number }>;
  /** The batches up to this slot are not in memory. The disk holds those above the trim point. */
  evicted: Slot;
  /** Ascending; the last one that begins at or below a slot governs it. */
  configurations: { readonly from: Slot; readonly configuration: Configuration }[];
  /** Payload bytes of the slots that were added to `prefix` in this life. */
  decidedBytes: number;

  readonly peers: Map<Address, Peer>;
  highestRound: number;
  pingSeq: number;
  /** When the last Ping to everybody left, and when the next is sent or left out. */
  pingedAt: Micros;
  nextPingAt: Micros;
  nextHelloAt: Micros;
  /** Sending times of recent Pings, by seq. */
  readonly pingsSent: Map<number, Micros>;
  /** The decided slot at the start of this Ping interval and of the previous one. A peer that has reached the latter does not lag. */
  rhythm: { at: Micros; decided: Slot; decidedBefore: Slot };
  replyCounter: number;

  grant: Grant | null;
  /** `rival`: the peer with the highest ballot of its own that we know of, and since when we do. */
  election: {
    waitUntil: Micros;
    attempts: number;
    coordinatorGone: boolean;
    preVote: PreVote | null;
    rival: { readonly peer: Peer; readonly ballot: Ballot; readonly since: Micros } | null;
  };
  candidate: Candidate | null;
  coordinator: Coordinator | null;
  /** For liveness/priority.ts. `holder`: the last server that was seen to coordinate, or that we handed over to for its priority. */
  readonly preference: {
    holder: { readonly address: Address; readonly since: Micros } | null;
    announceAt: Micros;
    pausedUntil: Micros;
    withdrawnUntil: Micros;
  };
  /** The content of the last `coordination` effect. */
  announced: { coordinator: Address | null; ballot: Ballot; active: boolean };
  wakeAt: Micros;

  /** The newest inform that could not be followed yet. */
  remembered: InformPart | null;
  /** Set while peers are ahead: our decided slot, and since when it has not advanced. */
  lagging: { readonly decided: Slot; readonly since: Micros } | null;
  catchUp: {
    asked: { readonly peer: Address; readonly at: Micros } | null;
    /** How long an answer may take; doubles while answers fail to come. */
    wait: Micros;
    /** The peers that failed us since we fell behind, the latest last. */
    failed: Address[];
    /** The peers that asked for a snapshot while this replica had none: the next one is offered to them. */
    readonly waiting: Set<Address>;
    /** The log behind the newest snapshot is not trimmed yet, because a peer is fetching it. */
    isTrimDue: boolean;
    receiving: Receiving | null;
    /** When the latest replies or chunks came. */
    arrivals: Micros[];
  };

  readonly reads: {
    /**
     * Local reads: the slot that each must see, once known, and which coordinator was asked for it and when.
     * `isAnswered`: that slot is decided somewhere, so nobody needs to be asked again.
     */
    readonly local: Map<number, { index: Slot | null; isAnswered: boolean; askedAt: Micros; askedOf: Address | null }>;
    queue: ReadRequest[];
    /** The oldest first. */
    rounds: ReadRound[];
    /** The round that holds up the next one. */
    current: ReadRound | null;
  };

  readonly founding: {
    /** Replicas known to hold Genesis durably. */
    readonly holders: Set<ReplicaId>;
    /** Founders whose address has said Hello as a new server on another disk, since we have Genesis. */
    readonly replaced: Set<ReplicaId>;
    readonly callers: Map<Address, Caller>;
    /** Callers whose cluster has a member at our address. While there is one, this founder takes no part in its own cluster. */
    readonly claimants: Set<Address>;
    /** The clusters that have shown another token than ours. */
    readonly otherClusters: Set<ClusterId>;
    /** When a server with another secret last called. */
    otherSecretAt: Micros;
    /** Addresses that `member add` has reserved, and that may be spellings of ours. */
    reserved: readonly Address[];
    /** When this life began. */
    startedAt: Micros;
    /** Our own identity record; Genesis is sent once it is synced. */
    identityLsn: number | null;
    /** Set when `via` has reported a cluster that does not list this disk. This new server then founds none. `listed`: it lists this address. */
    joining: { readonly via: Address; readonly listed: boolean } | null;
  };
  readonly membership: Membership;
  /** How many messages of others were refused, by the reason (safety/refusals.ts). */
  readonly refused: Map<string, number>;
  /** Codes and subjects of notices already given, so that each is given once. */
  readonly noticed: Set<string>;
  checkpoint: { readonly slot: Slot; readonly chain: Hash64; readonly stateHash: Hash64 } | null;
  /** Checkpoints of others at the same slot that differ from ours. */
  readonly disagreeing: Map<ReplicaId, NonNullable<ReplicaState["checkpoint"]>>;
  /** The newest log comparison: its slot, our chain there, and the peers' replies (log-comparison.ts). */
  comparison: {
    readonly at: Micros;
    readonly slot: Slot;
    readonly chain: Hash64;
    readonly others: Map<ReplicaId, Hash64>;
  } | null;
};

/** The facts whose change has consequences, as they were before an event (`follow` in replica.ts). */
export type Facts = Pick<ReplicaState, "decided" | "coordinator" | "candidate"> & { readonly newest: Proposal | null };

export function newPeer(address: Address, heardOf: Micros = 0): Peer {
  return {
    address,
    hello: null,
    replica: UNASSIGNED,
    clusterId: NO_CLUSTER,
    lineage: NO_LINEAGE,
    foreign: false,
    contradicts: false,
    disks: new Map(),
    said: null,
    starts: new Set(),
    goesOn: 0,
    wentBack: null,
    gone: false,
    refusal: null,
    heardOf,
    heardSince: NEVER,
    lastHeard: NEVER,
    lastPong: NEVER,
    excusedAt: NEVER,
    decided: SLOT_ZERO,
    disk: "ok",
    diskStalledAt: NEVER,
    roundTrip: 0,
    delay: 0,
    transferAt: NEVER,
    proposedAt: NEVER,
    overdueAt: NEVER,
    diskTime: 0,
    acceptTime: 0,
    okSentAt: NEVER,
    resendAt: NOT_DUE,
    resendWait: 0,
    failing: new Set(),
    failingAt: NOT_DUE,
    failingWait: 0,
    behindAt: SLOT_ZERO,
    owesSince: null,
    pingSeq: 0,
    pongSeq: 0,
    isEager: false,
    hears: [],
    asked: null,
    servedAhead: [],
    servedAt: NEVER,
    servedSnapshot: null,
    lag: Number.POSITIVE_INFINITY,
    claim: null,
    stoppingSince: null,
    readySince: null,
    losses: 0,
  };
}

/** A replica that has not seen its `start` event. Throws AssertionFailure on options that config validation must have refused. */
export function createReplica(options: ReplicaOptions): ReplicaState {
  assert(options.list.includes(options.address), "the list of replicas names this server");
  assert(new Set(options.list).size === options.list.length, "the list of replicas names each server once");
  assert(
    options.pingMs > 0 && options.grantMs > options.pingMs && options.suspectMs > options.pingMs,
    "pingMs is below grantMs and suspectMs",
  );
  assert(options.join.length === 0 || options.list.length === 1, "a server that joins a cluster bootstraps none");
  const known = new Set([...options.list, ...options.join]);
  known.delete(options.address);
  const peers = new Map([...known].map((listed) => [listed, newPeer(listed)]));
  return {
    options,
    prng: seedPrng(options.seed),
    now: 0,
    stalled: 0,
    wokeAt: NEVER,
    started: false,
    durable: emptyDurable(diskId("0".repeat(32))),
    beginning: EMPTY_BEGINNING,
    lsn: 0,
    persistedLsn: 0,
    syncedHint: SLOT_ZERO,
    unsynced: [],
    unsyncedBytes: 0,
    syncTime: 0,
    spaceLow: false,
    stoppingSince: null,
    stopPingSeq: 0,
    refusal: null,
    isEager: false,
    isMemoryFull: false,
    decided: SLOT_ZERO,
    decidedAt: NEVER,
    chain: ZERO_HASH,
    prefix: new Map(),
    evicted: SLOT_ZERO,
    configurations: [],
    decidedBytes: 0,
    peers,
    highestRound: 0,
    pingSeq: 0,
    pingedAt: NEVER,
    nextPingAt: 0,
    nextHelloAt: 0,
    pingsSent: new Map(),
    rhythm: { at: NEVER, decided: SLOT_ZERO, decidedBefore: SLOT_ZERO },
    replyCounter: 0,
    grant: null,
    election: { waitUntil: NOT_DUE, attempts: 0, coordinatorGone: false, preVote: null, rival: null },
    candidate: null,
    coordinator: null,
    preference: { holder: null, announceAt: 0, pausedUntil: NEVER, withdrawnUntil: NEVER },
    announced: { coordinator: null, ballot: BALLOT_ZERO, active: false },
    wakeAt: NOT_DUE,
    remembered: null,
    lagging: null,
    catchUp: { asked: null, wait: 0, failed: [], waiting: new Set(), isTrimDue: false, receiving: null, arrivals: [] },
    reads: { local: new Map(), queue: [], rounds: [], current: null },
    founding: {
      holders: new Set(),
      replaced: new Set(),
      callers: new Map(),
      claimants: new Set(),
      otherClusters: new Set(options.otherClusters),
      otherSecretAt: NEVER,
      reserved: [],
      startedAt: 0,
      identityLsn: null,
      joining: null,
    },
    membership: {
      noted: null,
      settling: null,
      changedAt: NEVER,
      flaps: new Map(),
      watched: new Map(),
      requests: [],
      proposed: null,
      refused: [],
      pinning: null,
      removal: null,
    },
    refused: new Map(),
    noticed: new Set(),
    checkpoint: null,
    disagreeing: new Map(),
    comparison: null,
  };
}

/** Converts milliseconds to the core's unit of time. */
export function micros(millis: number): Micros {
  return millis * 1000;
}

/** The smoothed time after one more sample. */
export function smoothed(before: number, sample: number): number {
  return before === 0 ? sample : Math.round(before + ROUND_TRIP_GAIN * (sample - before));
}

/** Weight of a new round trip in the smoothed one. */
export const ROUND_TRIP_GAIN = 0.125;
