/**
 * Every message between replicas, with a sentence for each field (PROTOCOL §1.3). The split into pledges and notices, at the end, enforces
 * the rule of durability: a pledge makes a claim about our disk, and is sent only after its record is synced.
 */

import type { Hash64 } from "../../base/hash64.ts";
import { type Build, LEVEL_MAX } from "../../base/levels.ts";
import { BALLOT_ZERO, type Ballot } from "./ballot.ts";
import type { Batch } from "./batch.ts";
import type { Configuration } from "./configuration.ts";
import { type Address, type ClusterId, type DiskId, type Lineage, type ReplicaId, SLOT_ZERO, type Slot } from "./ids.ts";
import type { Label } from "./label.ts";

/** The newest version of the protocol that a Hello may name. The version is the level of the sender's cluster. */
export const PEER_VERSION = LEVEL_MAX;

/** Goes with every message. Fixed in the step that emits the message, never when it leaves. */
export type Header = {
  readonly clusterId: ClusterId;
  readonly lineage: Lineage;
  /** The sender; UNASSIGNED while it has no identity. */
  readonly from: ReplicaId;
  /** The newest configuration's epoch at the sender. */
  readonly epoch: number;
};

/**
 * The state of a disk at the start of a life (one run of the process).
 * A peer that knew earlier lives uses it to detect a disk that was rolled back (PROTOCOL §6).
 */
export type Beginning = {
  /** The random number that names this start. */
  readonly start: number;
  /** The number of the previous start; 0 if unknown. */
  readonly startBefore: number;
  /** The highest slot that the disk held a value for. */
  readonly held: Slot;
  readonly promised: Ballot;
};

/** The Beginning of an empty disk, without a start number. */
export const EMPTY_BEGINNING: Beginning = { start: 0, startBefore: 0, held: SLOT_ZERO, promised: BALLOT_ZERO };

/** A peer's record of a disk: its boot count, its last start number, the highest slot that it held, and its promise. */
export type DiskMemory = Omit<Beginning, "startBefore"> & { readonly diskId: DiskId; readonly boot: number };

/** First on every connection, and again when the sender gets an identity. */
export type Hello = {
  readonly kind: "hello";
  /** The level of the sender's cluster. We send at least LEVEL_SERVING, but read every level. */
  readonly peerVersion: number;
  /** It travels in the headers of the stream, because a Hello of level 9 cannot grow. Absent from a server of that level's release. */
  readonly build?: Build;
  /** The address that the sender dialled. It travels in those headers too. */
  readonly to?: string;
  /** The sender's cluster token, if it was given one. It travels in those headers too. */
  readonly token?: string;
  /** Set by the receiver's links: the sender may be a user and no server. Nothing else comes from it, and it is never answered. */
  readonly isUnproved?: boolean;
  readonly diskId: DiskId;
  /** How often the server started on this disk. */
  readonly boot: number;
  readonly beginning: Beginning;
  /** Paxos address of the sender, as the lists name it. */
  readonly address: Address;
  readonly label: Label;
  /** The sorted list of replicas the sender was started with; empty where it was told to join a cluster. */
  readonly list: readonly Address[];
  readonly decided: Slot;
  /** From a new server 0, or 1 if it only joins: a cluster that exists has had a ballot. */
  readonly highestRound: number;
  /** From a new server that wants its cluster to begin with this state. */
  readonly origin?: Uint8Array;
  /** From a new server whose disk was restored from a snapshot: the fingerprint of that state. */
  readonly restored?: Hash64;
};

/** The coordinator of `ballot` announces that all slots up to `decided` are decided, and hash to `chain`. */
export type InformPart = { readonly ballot: Ballot; readonly decided: Slot; readonly chain: Hash64 };

/** All-to-all liveness; from a coordinator also the read-index round and the renewal of grants. */
export type Ping = {
  readonly kind: "ping";
  /** Never reused in one life of the sender. */
  readonly seq: number;
  /** Present only from an active coordinator. */
  readonly coordinator: {
    readonly inform: InformPart;
    readonly wantGrant: boolean;
    /** The newest configuration entry, while it is not settled: asks for a SettleAck. */
    readonly settling: Slot | null;
  } | null;
  /** Marks the round of a would-be candidate. */
  readonly preVote: boolean;
  readonly decided: Slot;
  /** State at the sender's newest checkpoint slot, for comparison; slot 0 before the first. */
  readonly checkpoint: { readonly slot: Slot; readonly chain: Hash64; readonly stateHash: Hash64 } | null;
  /** The slot whose chain the sender wants to compare; 0 for none. */
  readonly compare: Slot;
  /** Replicas heard within suspectMs. */
  readonly hears: readonly ReplicaId[];
};

/** Whether a server's disk takes new values. full: it is short of space; stalled: a sync of the log is outstanding for longer than suspectMs. */
export type DiskState = "ok" | "full" | "stalled";

/** To the pinger only. */
export type Pong = {
  readonly kind: "pong";
  readonly seq: number;
  /** The coordinator ballot of the Ping, echoed; zero where it had none. */
  readonly ballot: Ballot;
  readonly promised: Ballot;
  /** promised <= ballot, when this was sent. */
  readonly okFor: boolean;
  /** The ballot this acceptor's unexpired grant is for. */
  readonly granting: Ballot | null;
  readonly decided: Slot;
  readonly hears: readonly ReplicaId[];
  readonly highestRound: number;
  /** The state of the sender's disk. */
  readonly disk: DiskState;
  /** The sender has watching clients, so it wants to be told of decisions at once. */
  readonly isEager: boolean;
  /** The slot that the Ping named, and the sender's chain there; null if it named no slot, or one that the sender does not hold. */
  readonly compared: { readonly slot: Slot; readonly chain: Hash64 } | null;
};

/** 1a, for all slots >= from at once. */
export type Prepare = { readonly kind: "prepare"; readonly ballot: Ballot; readonly from: Slot; readonly handoverOf: Ballot | null };

/** One thing an acceptor knows about a slot: a decided value, or what it accepted and at which ballot. */
export type PromiseEntry = { readonly slot: Slot; readonly acceptedAt: Ballot | "decided"; readonly batch: Batch };

/** 1b: everything above the sender's decided slot. Counted only when all parts of one reply are in. */
export type PromiseReply = {
  readonly kind: "promise";
  readonly ballot: Ballot;
  /** Names one answer at one moment: parts of different replies are never combined. */
  readonly replyId: { readonly boot: number; readonly counter: number };
  readonly decided: Slot;
  readonly trimmed: Slot;
  /** From 0 to parts - 1. */
  readonly part: number;
  readonly parts: number;
  readonly entries: readonly PromiseEntry[];
};

/** 2a. One (ballot, slot) pair never carries two batches: invariant 6. */
export type Propose = {
  readonly kind: "propose";
  readonly ballot: Ballot;
  readonly slot: Slot;
  readonly batch: Batch;
  readonly inform: InformPart;
  readonly syncedChain?: Hash64;
};

/**
 * A Propose that is also its sender's 2b: its disk has accepted this slot and all its open slots before it. `syncedChain` is the chain
 * after `slot` if they are decided. It never carries a configuration entry.
 */
export type SyncedPropose = Propose & { readonly syncedChain: Hash64 };

/** 2b, for each of `slots`. */
export type Accepted = {
  readonly kind: "accepted";
  readonly ballot: Ballot;
  readonly slots: readonly Slot[];
  /** The sender's boot count, as in its Hello. It identifies the life in which the disk held these slots. */
  readonly boot: number;
};

/**
 * Why a Prepare or Propose was refused.
 * - ballot: a higher ballot is promised.
 * - granted: another coordinator holds the grant.
 * - noSpace: the disk is full.
 * - behind: the slot is too far above our decided slot.
 * - failing: the fail_rate option refused it, which says nothing about our state.
 */
export type NackReason = "ballot" | "granted" | "noSpace" | "behind" | "failing";
export type Nack = {
  readonly kind: "nack";
  readonly ballot: Ballot;
  readonly reason: NackReason;
  readonly promised: Ballot;
  readonly decided: Slot;
  readonly slot: Slot;
};

/** Sent by itself only when no Propose or Ping is about to carry it. */
export type Inform = { readonly kind: "inform"; readonly inform: InformPart };

/**
 * Asks for decided entries from `from` on, at most `maxBytes` of payload. Any replica may serve. More bytes than one reply holds mean that
 * the sender continues right after the last reply, and that the following ones may be sent ahead of their requests.
 */
export type CatchUp = { readonly kind: "catchUp"; readonly from: Slot; readonly maxBytes: number };
export type CatchUpReply = {
  readonly kind: "catchUpReply";
  /** Slot of the first entry; the others follow without a gap. */
  readonly from: Slot;
  readonly entries: readonly Batch[];
  readonly decided: Slot;
  /** chain(from + entries.length - 1). */
  readonly chain: Hash64;
  readonly highestRound: number;
};

/** Describes a snapshot of the state after `index`. The same record is used on disk, on the wire and in the core. */
export type SnapshotMeta = {
  readonly index: Slot;
  /** chain(index). */
  readonly chain: Hash64;
  /** Hash of the state machine's state. */
  readonly stateHash: Hash64;
  /** The configuration that governs index + 1. */
  readonly configuration: Configuration;
  readonly chunks: number;
  readonly bytes: number;
  /** Hash over all chunks in order. */
  readonly hash: Hash64;
};

/** Answers a CatchUp from below the trim point. */
export type SnapshotOffer = { readonly kind: "snapshotOffer"; readonly meta: SnapshotMeta };

/** Asks for one chunk (0 to chunks - 1) of the snapshot at `index`. */
export type SnapshotRequest = { readonly kind: "snapshotRequest"; readonly index: Slot; readonly chunk: number };
export type SnapshotChunk = {
  readonly kind: "snapshotChunk";
  readonly index: Slot;
  readonly chunk: number;
  readonly bytes: Uint8Array;
  readonly crc: number;
};

/** "The snapshot at `index` is installed, durably." */
export type SnapshotAck = { readonly kind: "snapshotAck"; readonly index: Slot };

/** Commands of one session for the coordinator to propose, encoded by the state machine's codec. `id` names the request in one life of the sender. */
export type Forward = { readonly kind: "forward"; readonly id: number; readonly payload: Uint8Array };

/** Replies to a Forward, encoded by the server layer; refused: nothing of it was or will be proposed by this receiver. */
export type ForwardReply = {
  readonly kind: "forwardReply";
  readonly id: number;
  readonly refused: boolean;
  readonly payload: Uint8Array;
};

/** Questions about leases that the sender's clients asked, encoded by the server layer. They repeat until they are answered. */
export type LeaseAsk = { readonly kind: "leaseAsk"; readonly payload: Uint8Array };
/** The coordinator's answers to some of them. */
export type LeaseAnswer = { readonly kind: "leaseAnswer"; readonly payload: Uint8Array };

/**
 * The speed of the sender's links to a quorum. From a coordinator: they are full, and a new write of the receiver would come
 * after `waitingBytes`; a speed of 0 ends that. To a coordinator: the result of a probe.
 */
export type LinkReport = { readonly kind: "linkReport"; readonly bytesASecond: number; readonly waitingBytes: number };
/** Fills a link so that its speed shows. The receiver ignores it. */
export type Padding = { readonly kind: "padding"; readonly id: number; readonly payload: Uint8Array };

/** Asks the coordinator for the slot that a read must wait for. Ids are unique in one life of the asker, so `life` goes with them. */
export type ReadIndex = { readonly kind: "readIndex"; readonly life: number; readonly id: number };

/** A ReadIndex that also says what a Pong would: since the read arrived, the sender has promised nothing above `ballot`. */
export type SupportedRead = { readonly kind: "supportedRead"; readonly life: number; readonly id: number; readonly ballot: Ballot };

/** `life` and `id` are those of the question: a reply to a former life says nothing about a read of the present one. */
export type ReadIndexReply = {
  readonly kind: "readIndexReply";
  readonly life: number;
  readonly id: number;
  readonly ballot: Ballot;
  readonly index: Slot;
  /** The sender does not know `index` to be decided, and it may never be. So the asker goes on asking while it waits. */
  readonly isOpen?: true;
};

/** The sender has retired `ballot`; the receiver may take over at once, naming it. */
export type Handover = { readonly kind: "handover"; readonly ballot: Ballot };

/**
 * The sender's `coordinator_priority` in its life `boot`; 0 once it is stopping, and while its links are too slow.
 * `isPaused`: an operator lately moved the office from the sender to a lower priority, so no priority counts for now.
 * With priority 0, that mark says instead that the sender is stopping.
 */
export type Priority = { readonly kind: "priority"; readonly boot: number; readonly priority: number; readonly isPaused: boolean };
export const PRIORITY_MAX = 1000;

/** Gives the first configuration to a new server that is listed in it. */
export type Genesis = {
  readonly kind: "genesis";
  readonly clusterId: ClusterId;
  readonly lineage: Lineage;
  readonly configuration: Configuration;
};
export type GenesisAck = { readonly kind: "genesisAck"; readonly clusterId: ClusterId };

/** A new server asks to join an existing cluster. A member that receives it forwards it to the coordinator. */
export type Join = { readonly kind: "join"; readonly address: Address; readonly diskId: DiskId; readonly electable: boolean };

/**
 * To a new server: a cluster exists. `configuration`, where there is one, is decided and lists its disk: the new server takes its ReplicaId
 * from it. `listed` says whether its address is in the roster, with this disk or another.
 */
export type JoinReply = {
  readonly kind: "joinReply";
  readonly clusterId: ClusterId;
  readonly lineage: Lineage;
  readonly configuration: Configuration | null;
  readonly listed: boolean;
};

/**
 * An operator's request, passed on to the coordinator.
 * `life` and `id` name the request in the life of the sender, and come back with the answer.
 */
export type Change = { readonly kind: "change"; readonly life: number; readonly id: number; readonly change: MembershipChange };

/** slot: where the change was decided, 0 where nothing had to be changed. refusal: why it was not, in a sentence. */
export type ChangeReply = {
  readonly kind: "changeReply";
  readonly life: number;
  readonly id: number;
  readonly slot: Slot;
  readonly refusal: string | null;
};

/** The sender's record of the receiver's disk. It is sent when the receiver's Hello shows that the disk has lost some of it. */
export type Reminder = { readonly kind: "reminder" } & DiskMemory;

/** "My durable decided slot covers the configuration entry at `slot`" (PROTOCOL §4.2). */
export type SettleAck = { readonly kind: "settleAck"; readonly epoch: number; readonly slot: Slot };

/** The coordinator wants to raise the cluster's level: mark your disk, so that builds which do not know `level` refuse it. */
export type Pin = { readonly kind: "pin"; readonly level: number };

/** The sender's disk bears that mark. */
export type PinAck = { readonly kind: "pinAck"; readonly level: number };

/** Statements about our own disk: they leave only once it has them (PROTOCOL §1.1, §1.8). The whole list is here. */
export type Pledge = Hello | Prepare | PromiseReply | SyncedPropose | Accepted | GenesisAck | SettleAck | SnapshotAck | Pin | PinAck;

/** Statements that hold whatever our disk says. */
export type Notice =
  | Ping
  | Pong
  | (Propose & { readonly syncedChain?: never })
  | Nack
  | Inform
  | CatchUp
  | CatchUpReply
  | SnapshotOffer
  | SnapshotRequest
  | SnapshotChunk
  | Forward
  | ForwardReply
  | LeaseAsk
  | LeaseAnswer
  | LinkReport
  | Padding
  | ReadIndex
  | SupportedRead
  | ReadIndexReply
  | Handover
  | Priority
  | Genesis
  | Join
  | JoinReply
  | Change
  | ChangeReply
  | Reminder
  /** Once our identity is synced, and only then: `send` drops everything before that. */
  | Hello;
export type Message = Pledge | Notice | Propose;
export type MembershipChange =
  /** The next ReplicaId is set aside for the server that will join at `address`; electable: it may be made a voter without an operator. */
  | { readonly kind: "reserve"; readonly address: Address; readonly electable: boolean }
  /** An empty disk becomes an observer: under the id that is reserved for its address, otherwise under the next one. */
  | { readonly kind: "join"; readonly address: Address; readonly diskId: DiskId; readonly electable: boolean }
  /** An observer becomes a voter, and electable. */
  | { readonly kind: "promote"; readonly replica: ReplicaId }
  /** A member leaves for good: its vote, if it has one, and its place in the roster. */
  | { readonly kind: "remove"; readonly replica: ReplicaId }
  /** A voter becomes an observer and stays electable. The autopilot does this to a silent or unfit voter. */
  | { readonly kind: "suspend"; readonly replica: ReplicaId }
  | { readonly kind: "moveTieBreak"; readonly replica: ReplicaId }
  /** A member keeps its id, disk and vote, and counts only at `address` from now on. */
  | { readonly kind: "move"; readonly replica: ReplicaId; readonly address: Address }
  /** Ends an upgrade: all members pin their disks, and the cluster goes on at `level`. */
  | { readonly kind: "raiseLevel"; readonly level: number };
