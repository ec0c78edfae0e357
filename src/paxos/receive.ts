/** Routes a peer's message to its handler, once admission.ts has admitted it. */
import { mayBeSameAddress } from "../base/address.ts";
import { unreachable } from "../base/assert.ts";
import { refusalOf } from "./admission.ts";
import { onCatchUpReply, onSnapshotChunk, onSnapshotOffer } from "./liveness/catch-up.ts";
import { onCatchUp, onSnapshotRequest } from "./liveness/catch-up-source.ts";
import { answerCandidate, notePromise, onHandover, onPrepareRefused } from "./liveness/election.ts";
import { renewGrant } from "./liveness/grant.ts";
import { onLoneInform, onPing, onPong } from "./liveness/ping-handlers.ts";
import { onPriority } from "./liveness/priority.ts";
import { onReadIndex, onReadIndexReply } from "./liveness/read-index.ts";
import { noteAccepted, onFailing } from "./liveness/resend.ts";
import { isCall, onCallerHello, onCallerReply, onUnprovedHello } from "./membership/callers.ts";
import { onChange, onChangeReply, pumpChanges } from "./membership/change-requests.ts";
import { onGenesis, onGenesisAck, onHello } from "./membership/founding.ts";
import { onJoin, onJoinReply } from "./membership/joining.ts";
import { hearSettled } from "./membership/reconfiguration.ts";
import { onSettleAck } from "./membership/settling.ts";
import { forgetFormerSpellings, takeSpelling } from "./membership/spelling.ts";
import { admitStranger } from "./membership/strangers.ts";
import { noteToken } from "./membership/token.ts";
import { onPin, onPinAck } from "./membership/upgrade.ts";
import { onPropose } from "./safety/acceptor.ts";
import { onPromise } from "./safety/candidate.ts";
import { onReminder } from "./safety/disk-memory.ts";
import { hasIdentity } from "./safety/peers.ts";
import { stepDownIfBelow } from "./safety/proposer.ts";
import { refuse } from "./safety/refusals.ts";
import { isHeard } from "./safety/suspicion.ts";
import { onAccepted } from "./safety/tally.ts";
import { equalBallots } from "./terms/ballot.ts";
import { type Address, SLOT_ZERO, UNASSIGNED } from "./terms/ids.ts";
import type { Header, Message, Nack } from "./terms/message.ts";
import { notice, type Outbox } from "./terms/outbox.ts";
import type { Peer, ReplicaState } from "./terms/state.ts";

type Received = { readonly address: Address; readonly header: Header; readonly message: Message };

/** Handles a message. Returns false if it is refused, in which case it has no consequences. */
export function onReceive(state: ReplicaState, out: Outbox, { address, header, message }: Received): boolean {
  if (message.kind === "hello" && message.isUnproved === true) {
    return onUnprovedHello(state, out, { header, hello: message });
  }
  if (message.kind === "hello") {
    takeSpelling(state, out, header, message);
    noteToken(state, header, message);
    if (message.diskId === state.durable.diskId && message.beginning.start === state.beginning.start) {
      return true; // our own: a name has led back to this server
    }
  }
  const peer = state.peers.get(address) ?? (message.kind === "hello" ? admitStranger(state, out, address, header) : undefined);
  if (peer === undefined) {
    return onUnknownSender(state, out, { address, header, message });
  }
  if (!isHeard(state, peer)) {
    peer.heardSince = state.now;
  }
  peer.lastHeard = state.now;
  peer.gone = false;
  const refusal = refusalOf(state, header, peer, message);
  if (refusal !== null) {
    refuse(state, out, peer, refusal);
    return false;
  }
  if (message.kind === "hello") {
    forgetFormerSpellings(state, out, address, message);
  }
  dispatch(state, out, { peer, header, message });
  return true;
}

/** Only a founder listens to a server that is no peer. */
function onUnknownSender(state: ReplicaState, out: Outbox, { address, header, message }: Received): boolean {
  if (isCall(state, address, header)) {
    if (message.kind === "hello") {
      onCallerHello(state, out, address, { header, hello: message });
    } else if (message.kind === "joinReply") {
      onCallerReply(state, out, address, message);
    }
    return message.kind === "hello" || message.kind === "joinReply";
  }
  // A joining server gets to know the members from the roster, and a lone one hears new servers once it has founded its cluster.
  // A sender without a list only joins too early.
  const isJoiner = header.from === UNASSIGNED && (message.kind !== "hello" || message.list.length === 0);
  if (!isJoiner && state.options.join.length === 0 && (hasIdentity(state) || state.options.list.length > 1)) {
    const alike = state.options.list.find((listed) => mayBeSameAddress(listed, address));
    const remedy = alike === undefined ? "check both lists" : `if it is ${alike}, spell it in the same way on every server`;
    notice(state, out, "warn", "unlisted-peer", `${address} speaks to this server, but is not in its list of replicas: ${remedy}.`);
  }
  return false;
}

function dispatch(state: ReplicaState, out: Outbox, { peer, header, message }: { peer: Peer; header: Header; message: Message }): void {
  switch (message.kind) {
    case "hello":
      return onHello(state, out, peer, header, message);
    case "ping":
      onPing(state, out, peer, message);
      return hearSettled(state, peer, header, message);
    case "pong":
      return onPong(state, out, peer, message);
    case "prepare":
      return answerCandidate(state, out, peer, message);
    case "promise":
      onPromise(state, out, peer, message);
      return notePromise(state, peer, message);
    case "propose":
      peer.proposedAt = state.now;
      return onPropose(state, out, peer, message) ? renewGrant(state, message.ballot) : undefined;
    case "accepted":
      onAccepted(state, peer, message);
      return noteAccepted(state, peer, message);
    case "nack":
      return onNack(state, out, peer, message);
    case "inform":
      return onLoneInform(state, out, message.inform);
    case "catchUp":
      return onCatchUp(state, out, peer, message);
    case "catchUpReply":
      return onCatchUpReply(state, out, peer, message);
    case "snapshotOffer":
      return onSnapshotOffer(state, out, peer, message);
    case "snapshotRequest":
      return onSnapshotRequest(state, out, peer, message);
    case "snapshotChunk":
      return onSnapshotChunk(state, out, message);
    case "readIndex":
    case "supportedRead":
      return onReadIndex(state, out, peer, message);
    case "readIndexReply":
      return onReadIndexReply(state, out, peer, message);
    case "handover":
      return onHandover(state, out, message);
    case "priority":
      return onPriority(state, peer, message);
    case "genesis":
      return onGenesis(state, out, peer, message);
    case "genesisAck":
      return onGenesisAck(state, peer, header);
    case "joinReply":
      return onJoinReply(state, out, peer, message);
    case "join":
      return onJoin(state, out, peer, message);
    case "settleAck":
      return onSettleAck(state, peer);
    case "pin":
      return onPin(state, out, peer, message);
    case "pinAck":
      onPinAck(state, peer, message);
      return pumpChanges(state, out);
    case "change":
      return onChange(state, out, peer, message);
    case "changeReply":
      return onChangeReply(state, out, message);
    case "reminder":
      return onReminder(state, out, peer, message);
    case "snapshotAck":
    case "forward":
    case "forwardReply":
    case "leaseAsk":
    case "leaseAnswer":
    case "linkReport":
    case "padding":
      return; // a SnapshotAck says nothing that Pongs do not; the others belong to the server layer
    default:
      unreachable(message);
  }
}

/** Handles a Nack of a Prepare or Propose in our current ballot (PROTOCOL §1.6). */
function onNack(state: ReplicaState, out: Outbox, peer: Peer, nack: Nack): void {
  const ballot = state.coordinator?.ballot ?? state.candidate?.ballot;
  state.highestRound = Math.max(state.highestRound, nack.promised.round);
  if (ballot === undefined || !equalBallots(nack.ballot, ballot)) {
    return;
  }
  switch (nack.reason) {
    case "failing":
      onFailing(state, peer, state.candidate === null ? nack.slot : SLOT_ZERO);
      return;
    case "ballot":
      stepDownIfBelow(state, out, nack.promised, "a member promised a higher ballot");
      return;
    case "behind":
      if (state.coordinator !== null) {
        state.coordinator.informDue = state.now;
        peer.behindAt = nack.slot;
      }
      return;
    case "noSpace":
      peer.disk = "full";
      onPrepareRefused(state, peer, nack);
      return;
    case "granted":
      onPrepareRefused(state, peer, nack);
      return;
    default:
      unreachable(nack.reason);
  }
}
