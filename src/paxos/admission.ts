/**
 * Checks each message from a peer before it is handled: is the sender allowed to send it, and is it well-formed (PROTOCOL §1.10)? The
 * handlers rely on these checks. They must never change the state, and an admitted message is still only one member's claim.
 */
import { isTooOld } from "./membership/upgrade.ts";
import { hasIdentity, isCounted, isKin, lifeOf, sameCluster } from "./safety/peers.ts";
import type { Refusal } from "./safety/refusals.ts";
import { type Ballot, compareBallots, equalBallots, ROUND_LEAP_MAX } from "./terms/ballot.ts";
import type { Address } from "./terms/ids.ts";
import type { Header, Message, PromiseEntry, PromiseReply, SnapshotChunk } from "./terms/message.ts";
import { isNamed } from "./terms/outbox.ts";
import type { Peer, Receiving, ReplicaState } from "./terms/state.ts";

/**
 * The senders allowed for a kind of message.
 * - anyone: for founding, joining and introductions, which cross clusters.
 * - related: any server of our cluster and lineage, listed or not, so that one that was away can find its way back.
 * - kin: the same, but not on an older copy of its disk. A removed server may still pass on its clients' last requests, which are not
 *   votes.
 * - member: the roster lists it with this address and disk.
 * - owner: a member, or the coordinator that holds our grant. A removed coordinator hands over after it has left the roster.
 */
type Sender = "anyone" | "related" | "kin" | "member" | "owner";

const SENDERS: Readonly<Record<Message["kind"], Sender>> = {
  hello: "anyone",
  genesis: "anyone",
  genesisAck: "anyone",
  join: "anyone",
  joinReply: "anyone",
  reminder: "anyone",
  ping: "related",
  pong: "related",
  catchUp: "related",
  snapshotRequest: "related",
  snapshotAck: "related",
  snapshotChunk: "kin",
  catchUpReply: "kin",
  snapshotOffer: "kin",
  forward: "kin",
  forwardReply: "kin",
  leaseAsk: "kin",
  leaseAnswer: "kin",
  linkReport: "kin",
  padding: "kin",
  readIndex: "kin",
  supportedRead: "kin",
  readIndexReply: "kin",
  prepare: "member",
  promise: "member",
  propose: "member",
  accepted: "member",
  nack: "member",
  inform: "member",
  settleAck: "member",
  pin: "member",
  pinAck: "member",
  priority: "member",
  change: "member",
  changeReply: "member",
  handover: "owner",
};

/** How far above its decided slot an acceptor may report a value: well over three times the largest configurable window. */
const PROMISE_SPAN_MAX = 65_536;

/** Whether this sender may send this kind of message at all (PROTOCOL §1.3; invariant 28). */
export function maySay(state: ReplicaState, header: Header, peer: Peer, kind: Message["kind"]): boolean {
  const sender = SENDERS[kind];
  if (kind !== "hello" && isTooOld(state, peer)) {
    return false;
  }
  if (sender === "anyone") {
    return true;
  }
  if (state.founding.claimants.size > 0) {
    return false;
  }
  // Until our identity is synced, a reply would carry an id that a crash could make us forget.
  if (!hasIdentity(state) || !isNamed(state) || !sameCluster(state, header) || peer.hello === null || header.from !== peer.replica) {
    return false;
  }
  switch (sender) {
    case "related":
      return true;
    case "kin":
      return isKin(state, peer);
    case "member":
      return isCounted(state, peer);
    case "owner":
      return isCounted(state, peer) || (isKin(state, peer) && state.grant?.owner === peer.replica);
  }
}

/** Whether this sender may send the messages that the server layer handles itself: Forward, LeaseAsk and their replies. */
export function isKnownPeer(state: ReplicaState, header: Header, from: Address): boolean {
  const peer = state.peers.get(from);
  return peer !== undefined && maySay(state, header, peer, "forward");
}

/** The reason to refuse this message, or null if it may be handled. */
export function refusalOf(state: ReplicaState, header: Header, peer: Peer, message: Message): Refusal | null {
  if (!maySay(state, header, peer, message.kind)) {
    return "sender";
  }
  return isAsked(state, peer, message) ? faultOf(state, header, peer, message) : "unasked";
}

/** Whether a reply matches a request that is still open with this peer. True for every message that is not a reply. */
function isAsked(state: ReplicaState, peer: Peer, message: Message): boolean {
  const { durable, catchUp, reads, membership } = state;
  switch (message.kind) {
    case "pong":
      return state.pingsSent.has(message.seq);
    case "promise":
    case "accepted":
    case "nack":
      return message.ballot.replica === durable.replica; // a reply to an earlier ballot is not a vote, but shows what the disk holds
    case "catchUpReply":
      return peer.asked === message.from;
    case "snapshotOffer":
      return peer.asked !== null || catchUp.receiving?.source === peer.address;
    case "snapshotChunk":
      return isOwedChunk(catchUp.receiving, peer, message);
    case "readIndexReply":
      return message.life === lifeOf(state) && reads.local.get(message.id)?.askedOf === peer.address;
    case "changeReply":
      return message.life === lifeOf(state) && membership.requests.some(({ id, askedOf }) => id === message.id && askedOf === peer.address);
    case "settleAck":
      return membership.settling?.isDone === false && message.slot >= membership.settling.slot;
    case "joinReply":
      return !hasIdentity(state); // every Hello of a new server asks for it
    default:
      return true;
  }
}

function isOwedChunk(receiving: Receiving | null, peer: Peer, { index, chunk }: SnapshotChunk): boolean {
  return receiving?.source === peer.address && receiving.meta.index === index && receiving.owed.has(chunk);
}

/** Finds faults that no correct server makes: another replica's ballot, a huge jump in rounds, or a self-contradiction. */
function faultOf(state: ReplicaState, header: Header, peer: Peer, message: Message): Refusal | null {
  switch (message.kind) {
    case "prepare":
    case "handover":
      return faultOfBallot(state, peer, message.ballot);
    case "propose":
      return equalBallots(message.inform.ballot, message.ballot) ? faultOfBallot(state, peer, message.ballot) : "ballot";
    case "inform":
      return faultOfBallot(state, peer, message.inform.ballot);
    case "ping":
      return message.coordinator === null ? null : faultOfBallot(state, peer, message.coordinator.inform.ballot);
    case "promise":
      return message.entries.every((entry) => isPossible(entry, message)) ? null : "entry";
    case "pong":
      return faultOfRound(state, Math.max(message.promised.round, message.highestRound));
    case "nack":
      return message.reason === "ballot" && compareBallots(message.promised, message.ballot) <= 0
        ? "nack"
        : faultOfRound(state, message.promised.round);
    case "reminder":
      return faultOfRound(state, message.promised.round);
    case "catchUpReply":
      return faultOfRound(state, message.highestRound);
    case "hello":
      return isOfOtherRounds(state, header) ? null : faultOfRound(state, message.highestRound);
    default:
      return null;
  }
}

/** A Promise may report only slots above its decided slot, accepted at no ballot above the promised one (PROTOCOL §1.4). */
function isPossible({ slot, acceptedAt }: PromiseEntry, { ballot, decided }: PromiseReply): boolean {
  const isKept = acceptedAt === "decided" || compareBallots(acceptedAt, ballot) <= 0;
  return isKept && slot > decided && slot <= decided + PROMISE_SPAN_MAX;
}

/** Rounds of another cluster or lineage are not compared with ours. Its Hello must pass, so that it learns why it is turned away. */
function isOfOtherRounds(state: ReplicaState, header: Header): boolean {
  return hasIdentity(state) && !sameCluster(state, header);
}

/** A coordinator or candidate may use only its own ballot (invariant 7). */
function faultOfBallot(state: ReplicaState, peer: Peer, ballot: Ballot): Refusal | null {
  return ballot.replica === peer.replica ? faultOfRound(state, ballot.round) : "ballot";
}

/** An election raises the round by one. A huge jump comes from a fault, and could use up the rounds of later elections (PROTOCOL §1.10). */
function faultOfRound(state: ReplicaState, round: number): Refusal | null {
  return round > state.highestRound + ROUND_LEAP_MAX ? "round" : null;
}
