/**
 * Membership changes and joins, from request to reply (PROTOCOL §4.7). They run one at a time, each after the previous one is settled.
 * Other servers forward a request to the coordinator and retry until it replies. The coordinator refuses, with a reason, any change that
 * would lose the quorum. Requests are idempotent: a change that is already in effect is reported as done.
 */

import { present } from "../../base/assert.ts";
import { canShrink } from "../../base/shrinking.ts";
import { REFUSAL_TEXT_MAX } from "../codec/membership-bodies.ts";
import { followedCoordinator } from "../liveness/grant.ts";
import { currentConfiguration } from "../safety/log.ts";
import { currentLevel, hasIdentity, hasQuorum, lifeOf, peerOf } from "../safety/peers.ts";
import { propose } from "../safety/proposer.ts";
import { isHeard, isUnresponsive } from "../safety/suspicion.ts";
import { configurationBatch } from "../terms/batch.ts";
import { type Configuration, rosterEntry } from "../terms/configuration.ts";
import { type Address, address, type ReplicaId, SLOT_ZERO, type Slot } from "../terms/ids.ts";
import type { Change, ChangeReply, Join, MembershipChange } from "../terms/message.ts";
import { isNamed, notice, type Outbox, send } from "../terms/outbox.ts";
import { type ChangeRequest, micros, NEVER, type Peer, type ReplicaState } from "../terms/state.ts";
import { blockedSentence } from "../views/status.ts";
import { applyChange } from "./change.ts";
import { hasLiveQuorum, isCaughtUp, mayChange } from "./fitness.ts";
import { withLabels } from "./labels.ts";
import { settlingSlot, unsettledVoters } from "./settling.ts";
import { buildOf, gatherPins, objectionToLevel } from "./upgrade.ts";

/** Requests that wait in one server; further ones are refused, or asked again later. */
export const CHANGES_WAITING_MAX = 64;

/** The coordinator is asked again after this, ms. */
const ASK_AGAIN_MS = 250;

/** How long the coordinator lets another server's request, or a join, wait for the change before it, ms. */
const WAIT_MS = 4000;

/** An operator's request at this server. */
export function onChangeRequest(
  state: ReplicaState,
  out: Outbox,
  { id, change, deadline }: { readonly id: number; readonly change: MembershipChange; readonly deadline: number },
): void {
  const { requests } = state.membership;
  if (!hasIdentity(state)) {
    out.push({
      kind: "changeDone",
      id,
      slot: SLOT_ZERO,
      refusal: blockedSentence(state) ?? "This server is not a member of a cluster yet.",
      isOpen: false,
    });
    return;
  }
  if (change.kind === "raiseLevel" && change.level <= currentLevel(state) && isNamed(state)) {
    out.push({ kind: "changeDone", id, slot: SLOT_ZERO, refusal: null, isOpen: false }); // the level never falls
    return;
  }
  const refusal = refusalAtDoor(state);
  if (refusal !== null) {
    out.push({ kind: "changeDone", id, slot: SLOT_ZERO, refusal, isOpen: false });
    return;
  }
  requests.push({ from: null, id, change, deadline: deadline - state.stalled, askedAt: NEVER, askedOf: null });
  pumpChanges(state, out);
}

function refusalAtDoor(state: ReplicaState): string | null {
  const { length } = state.membership.requests;
  return length >= CHANGES_WAITING_MAX ? `${length} changes wait already, which is the limit: try again later.` : null;
}

/** Queues another server's request. If we are not the coordinator it is dropped, and the sender retries. */
export function onChange(state: ReplicaState, out: Outbox, peer: Peer, { life, id, change }: Change): void {
  const refused = state.membership.refused.find(({ asker, reply }) => asker === peer.replica && reply.life === life && reply.id === id);
  if (refused !== undefined) {
    send(state, out, [peer.address], refused.reply);
    return;
  }
  queueAtCoordinator(state, out, {
    from: { address: peer.address, life },
    id,
    change,
    deadline: state.now + micros(WAIT_MS),
    askedAt: NEVER,
    askedOf: null,
  });
}

/** Queues a Join, sent by the new server itself or forwarded by a member. */
export function queueJoin(state: ReplicaState, out: Outbox, { address, diskId, electable }: Join): void {
  const change = { kind: "join", address, diskId, electable } as const;
  queueAtCoordinator(state, out, {
    from: { address, life: 0 },
    id: 0,
    change,
    deadline: state.now + micros(WAIT_MS),
    askedAt: NEVER,
    askedOf: null,
  });
}

function queueAtCoordinator(state: ReplicaState, out: Outbox, request: ChangeRequest): void {
  const { membership } = state;
  const isKnown = [membership.proposed, ...membership.requests].some((held) => held !== null && isSame(held, request));
  if (state.coordinator !== null && !isKnown && membership.requests.length < CHANGES_WAITING_MAX) {
    membership.requests.push(request);
    pumpChanges(state, out);
  }
}

function isSame(a: ChangeRequest, b: ChangeRequest): boolean {
  const isSameDisk = a.change.kind === "join" && b.change.kind === "join" && a.change.diskId === b.change.diskId;
  return isSameDisk || (a.id === b.id && a.from?.address === b.from?.address && a.from?.life === b.from?.life);
}

/** The coordinator's answer to a request that waits for it. */
export function onChangeReply(state: ReplicaState, out: Outbox, { id, slot, refusal }: ChangeReply): void {
  const { membership } = state;
  const asked = membership.requests.find((request) => request.from === null && request.id === id);
  const request = present(asked, "a ChangeReply is let in while its request waits");
  membership.requests = membership.requests.filter((other) => other !== request);
  answer(state, out, request, refusal === null ? { slot } : { refusal });
}

/** Proposes the next request, or forwards requests to the coordinator. An overdue request is answered with the reason for its wait. */
export function pumpChanges(state: ReplicaState, out: Outbox): void {
  const { membership } = state;
  expireProposed(state, out);
  if (membership.requests.length === 0) {
    return;
  }
  expireRequests(state, out);
  if (state.coordinator === null) {
    passOnRequests(state, out);
    return;
  }
  while (membership.proposed === null && membership.requests.length > 0 && mayChange(state)) {
    const [request, ...others] = membership.requests;
    if (request === undefined || awaitsPins(state, out, request)) {
      return;
    }
    membership.requests = others;
    take(state, out, request);
  }
}

/** Whether the request raises the level, nothing stands in its way, and some member's disk is not pinned yet. */
function awaitsPins(state: ReplicaState, out: Outbox, { change }: ChangeRequest): boolean {
  return raises(state, change) && objectionToLevel(state, change.level) === null && !gatherPins(state, out, change.level);
}

function raises(state: ReplicaState, change: MembershipChange): change is Extract<MembershipChange, { kind: "raiseLevel" }> {
  return change.kind === "raiseLevel" && change.level > currentLevel(state);
}

function passOnRequests(state: ReplicaState, out: Outbox): void {
  const coordinator = followedCoordinator(state);
  if (coordinator === null) {
    return;
  }
  for (const request of state.membership.requests) {
    // A coordinator of an older build could not read the request.
    const hello = state.peers.get(coordinator.address)?.hello;
    if (request.change.kind === "raiseLevel" && hello != null && buildOf(hello).levelMax < request.change.level) {
      state.membership.requests = state.membership.requests.filter((other) => other !== request);
      answer(state, out, request, { refusal: objectionToLevel(state, request.change.level) ?? waitingFor(state) });
    } else if (request.from === null && state.now - request.askedAt >= micros(ASK_AGAIN_MS)) {
      noteAsking(state, request, coordinator.address);
      send(state, out, [coordinator.address], { kind: "change", life: lifeOf(state), id: request.id, change: request.change });
    }
  }
}

function noteAsking(state: ReplicaState, request: ChangeRequest, coordinator: Address): void {
  request.wasAskedBefore ||= request.askedAt !== NEVER && request.askedOf !== coordinator;
  request.askedAt = state.now;
  request.askedOf = coordinator;
}

function expireRequests(state: ReplicaState, out: Outbox): void {
  const overdue = state.membership.requests.filter((request) => state.now >= request.deadline);
  if (overdue.length > 0) {
    state.membership.requests = state.membership.requests.filter((request) => state.now < request.deadline);
    for (const request of overdue) {
      const isOpen = request.from === null && request.askedAt !== NEVER;
      answer(state, out, request, { refusal: isOpen ? openText(blockedSentence(state)) : waitingFor(state), isOpen });
    }
  }
}

/** Answers a proposed change whose deadline has passed. Its entry stays proposed, and blocks other changes until the outcome is known. */
function expireProposed(state: ReplicaState, out: Outbox): void {
  const { membership } = state;
  if (membership.proposed?.from === null && state.now >= membership.proposed.deadline) {
    answer(state, out, membership.proposed, { refusal: openText(blockedSentence(state)), isOpen: true });
    membership.proposed = { ...membership.proposed, from: NOBODY };
  }
}

/** Placeholder for a requester that was answered before the outcome of its change was known. */
const NOBODY = { address: address("nobody:0"), life: 0 } as const;

/** The error text for a change whose outcome is unknown. */
function openText(reason: string | null): string {
  return `Whether the members were changed is not known. ${reason ?? "It was not decided in time."} Look at \`synod member list\`; asking again does no harm.`;
}

/** Why a change has to wait, in a sentence. */
function waitingFor(state: ReplicaState): string {
  const blocked = blockedSentence(state);
  if (blocked !== null) {
    return `Nothing was changed: ${blocked}`;
  }
  if (state.coordinator === null) {
    return "Nothing was changed: no server coordinates at present. Try again.";
  }
  if (state.membership.pinning !== null && state.membership.pinning.level > currentLevel(state) && mayChange(state)) {
    return "The level was not raised: not every member has recorded the new level on its disk yet. Try again.";
  }
  const open = settlingSlot(state);
  return open === null
    ? "Nothing was changed: the coordinator has no room for a change at present. Try again."
    : `Nothing was changed: the change before, at slot ${open}, is not on the disks of ${names(state, unsettledVoters(state))} yet. Try again.`;
}

function names(state: ReplicaState, replicas: readonly ReplicaId[]): string {
  const configuration = currentConfiguration(state);
  return replicas.length === 0
    ? "a quorum"
    : replicas.map((replica) => `${replica} (${rosterEntry(configuration, replica)?.address})`).join(", ");
}

/**
 * Whether a Join is stale: the server at its address now has another disk, and must not be displaced by one that is gone.
 * Dropping the Join is safe. If its disk is in fact the newer one, whose Hello has not arrived yet, the server asks again.
 */
function isOutdated(state: ReplicaState, { change }: ChangeRequest): boolean {
  const peer = change.kind === "join" ? state.peers.get(change.address) : undefined;
  return change.kind === "join" && peer?.hello != null && isHeard(state, peer) && peer.hello.diskId !== change.diskId;
}

function take(state: ReplicaState, out: Outbox, request: ChangeRequest): void {
  const current = currentConfiguration(state);
  if (isOutdated(state, request)) {
    return;
  }
  request.wasAskedBefore ||= request.askedAt !== NEVER;
  const { replica } = state.durable;
  const isLeaving = request.change.kind === "remove" && request.change.replica === replica;
  const result = applyChange(current, request.change, (isLeaving ? mostAdvancedVoter(state) : null) ?? replica);
  if (result.kind === "done") {
    answer(state, out, request, { slot: SLOT_ZERO });
    return;
  }
  if (result.kind === "refused") {
    answer(state, out, request, { refusal: result.text });
    return;
  }
  const refusal = objection(state, request.change, result.configuration);
  if (refusal !== null) {
    answer(state, out, request, { refusal });
    return;
  }
  request.askedAt = state.now;
  state.membership.proposed = request;
  propose(state, out, configurationBatch(withLabels(state, result.configuration)));
}

/** Why this change would harm the cluster now, and what to do; null if it would not. */
function objection(state: ReplicaState, change: MembershipChange, next: Configuration): string | null {
  if (change.kind === "raiseLevel") {
    return objectionToLevel(state, change.level);
  }
  const listedAt = rosterEntry(currentConfiguration(state), state.durable.replica)?.address;
  if ((change.kind === "join" || change.kind === "reserve") && listedAt !== state.options.address) {
    // With a second member, the only voter would no longer count where it runs.
    return `The only member runs at ${state.options.address}, but has moved to ${listedAt}. Restart it before you add another.`;
  }
  if (change.kind === "move") {
    // Until it runs at its new address, nobody counts the member. If the address is a mistake, the others must be able to correct it.
    const stays = (voter: ReplicaId): boolean =>
      voter !== change.replica && (voter === state.durable.replica || !isUnresponsive(state, voter));
    return next.roster.length === 1 || hasQuorum(state, stays)
      ? null
      : `Without replica ${change.replica}, no quorum answers while it moves. Bring the other voters back, or add one.`;
  }
  if (change.kind === "promote") {
    const lag = promotionLag(state, change.replica);
    if (lag !== null) {
      return lag;
    }
  }
  if (change.kind === "moveTieBreak" && isUnresponsive(state, change.replica)) {
    return `Replica ${change.replica} does not answer, or its disk does not: it cannot break ties. Start it first.`;
  }
  if (hasLiveQuorum(state, next)) {
    return null;
  }
  const silent = next.voters.filter((voter) => voter !== state.durable.replica && isUnresponsive(state, voter));
  return `The voters would be ${names(state, next.voters)}, of which ${names(state, silent)} ${silent.length === 1 ? "does" : "do"} not answer: no quorum would be left. Start ${silent.length === 1 ? "it" : "them"}, or remove ${silent.length === 1 ? "it" : "them"} first.`;
}

function promotionLag(state: ReplicaState, replica: ReplicaId): string | null {
  const peer = peerOf(state, replica);
  if (replica === state.durable.replica || (peer !== undefined && peer.replica === replica && isCaughtUp(state, peer))) {
    return null;
  }
  const address = rosterEntry(currentConfiguration(state), replica)?.address ?? "";
  if (peer === undefined || isUnresponsive(state, replica)) {
    return `Replica ${replica} (${address}) does not answer, or its disk does not: it cannot vote. Start it first.`;
  }
  return Number.isFinite(peer.lag) && peer.lag > state.options.windowSlots
    ? `Replica ${replica} (${address}) has not caught up yet: it is ${peer.lag} slots behind. Try again when it has.`
    : `Replica ${replica} (${address}) has not answered the coordinator lately: its progress is not known. Try again in a moment.`;
}

/** The configuration changed: if that is the change that was asked for, its request is answered. */
export function answerProposed(state: ReplicaState, out: Outbox, slot: Slot): void {
  const { membership } = state;
  const { proposed } = membership;
  if (proposed !== null && applyChange(currentConfiguration(state), proposed.change, state.durable.replica).kind === "done") {
    membership.proposed = null;
    answer(state, out, proposed, { slot });
  }
}

/** When the ballot ends, requeues our own requests, including one whose outcome is unknown. Other servers retry theirs. */
export function returnChanges({ membership }: ReplicaState): void {
  const held = membership.proposed === null ? membership.requests : [membership.proposed, ...membership.requests];
  membership.proposed = null;
  membership.requests = held.filter((request) => request.from === null);
}

type Outcome = { readonly slot: Slot } | { readonly refusal: string; readonly isOpen?: boolean };

function answer(state: ReplicaState, out: Outbox, { from, id, change, wasAskedBefore }: ChangeRequest, outcome: Outcome): void {
  const text = "refusal" in outcome ? outcome.refusal.slice(0, REFUSAL_TEXT_MAX) : null;
  const slot = "slot" in outcome ? outcome.slot : SLOT_ZERO;
  if (change.kind === "join" && from?.life === 0) {
    if (text !== null) {
      notice(state, out, "warn", "join-refused", `${change.address} cannot join: ${text}`);
    }
    return; // the new server asks again, and is answered by the configuration that lists it
  }
  const isOpen = "refusal" in outcome && outcome.isOpen === true;
  if (from === null && text !== null && !isOpen && wasAskedBefore) {
    out.push({
      kind: "changeDone",
      id,
      slot,
      refusal: openText(`One coordinator did not answer, and the next says: ${text}`),
      isOpen: true,
    });
  } else if (from === null) {
    out.push({ kind: "changeDone", id, slot, refusal: text, isOpen });
  } else if (from !== NOBODY) {
    sendReply(state, out, from.address, { kind: "changeReply", life: from.life, id, slot, refusal: text });
  }
}

function sendReply(state: ReplicaState, out: Outbox, to: Address, reply: ChangeReply): void {
  const { membership, peers } = state;
  const asker = peers.get(to)?.replica;
  if (reply.refusal !== null && asker !== undefined) {
    membership.refused = [...membership.refused, { asker, reply }].slice(-CHANGES_WAITING_MAX);
  }
  send(state, out, [to], reply);
}

/**
 * The voter that should get the tie-break before this replica stops (PROTOCOL §2.5).
 * Null if we do not hold the tie-break, or if it does not matter because the number of voters is odd or cannot shrink.
 */
export function nextTieBreak(state: ReplicaState): ReplicaId | null {
  if (!hasIdentity(state)) {
    return null;
  }
  const { voters, tieBreak } = currentConfiguration(state);
  const canTie = voters.length % 2 === 0 && canShrink(state.options, voters.length);
  return tieBreak === state.durable.replica && canTie ? mostAdvancedVoter(state) : null;
}

/** Of the other voters that respond and are not stopping, the one that has learned the most. */
function mostAdvancedVoter(state: ReplicaState): ReplicaId | null {
  let best: Peer | null = null;
  for (const voter of currentConfiguration(state).voters) {
    const peer = voter === state.durable.replica || isUnresponsive(state, voter) ? undefined : peerOf(state, voter);
    if (peer?.stoppingSince === null && (best === null || peer.decided > best.decided)) {
      best = peer;
    }
  }
  return best?.replica ?? null;
}
