/** Routes one event to the rules, which are in the folders beside this file. Must hold no rule of its own. */

import { assert, unreachable } from "../base/assert.ts";
import { forgetQuestion, onChunkStored, onSnapshotLoaded, tickCatchUp } from "./liveness/catch-up.ts";
import { onSnapshotTaken, trimUnlessFetched } from "./liveness/catch-up-source.ts";
import { onCheckpoint } from "./liveness/checkpoint.ts";
import { onNominate, scheduleFirstNomination, tickElection } from "./liveness/election.ts";
import { voidGrantOfGone } from "./liveness/grant.ts";
import { sendHeartbeat } from "./liveness/heartbeat.ts";
import { informEager, tickCoordinator } from "./liveness/office.ts";
import { informOne } from "./liveness/ping.ts";
import { announceStop, handOverAsAsked, tickPriority, withdraw } from "./liveness/priority.ts";
import { onRead, onReadCancel, tickReads, voidRounds } from "./liveness/read-index.ts";
import { hastenResend, tickResend } from "./liveness/resend.ts";
import { tickAutopilot } from "./membership/autopilot.ts";
import { askCaller, forgetCallers } from "./membership/callers.ts";
import { onChangeRequest, pumpChanges } from "./membership/change-requests.ts";
import { announceMemory, forgetDeadFounders, greet, sayHello, tryFound } from "./membership/founding.ts";
import { HELLO_MS } from "./membership/hello-timing.ts";
import { tickMoving } from "./membership/moving.ts";
import { leaveWhenDue, noteConfiguration, takeLeave } from "./membership/reconfiguration.ts";
import { tickRising } from "./membership/rising.ts";
import { persistDecided } from "./membership/settling.ts";
import { forgetStrangers } from "./membership/strangers.ts";
import { answerNewServer, resendGenesis } from "./membership/welcome.ts";
import { remindPeers } from "./safety/disk-memory.ts";
import { evictBatches, hasSkippedSnapshot, recoverLog, trimLog } from "./safety/log.ts";
import { noteTransfer, recentLongest } from "./safety/patience.ts";
import { allPeers, hasIdentity } from "./safety/peers.ts";
import { canPropose, propose } from "./safety/proposer.ts";
import { isQuarantined, tellQuarantine } from "./safety/quarantine.ts";
import type { Event } from "./terms/effect.ts";
import { type Address, UNASSIGNED } from "./terms/ids.ts";
import { notice, type Outbox } from "./terms/outbox.ts";
import { durableDecided, highestHeld } from "./terms/record.ts";
import { micros, NEVER, NOT_DUE, type ReplicaState } from "./terms/state.ts";
import { forgedRoundText, SKIPPED_SNAPSHOT } from "./views/explain.ts";
import { blockedSentence } from "./views/status.ts";

export function handle(state: ReplicaState, out: Outbox, event: Exclude<Event, { kind: "receive" }>): void {
  switch (event.kind) {
    case "start":
      return onStart(state, out, event.durable);
    case "tick":
      return onTick(state, out);
    case "persisted":
      return onPersisted(state, out, event.lsn);
    case "propose":
      if (canPropose(state, event.batch)) {
        propose(state, out, event.batch, event.syncsFirst);
      } else {
        out.push({ kind: "refused", batch: event.batch });
      }
      return;
    case "read":
      return onRead(state, out, event.id);
    case "readCancel":
      return onReadCancel(state, event.id);
    case "connected":
      return onConnected(state, out, event.address);
    case "peerGone":
      return onPeerGone(state, event.address);
    case "peerRefused":
      return onPeerRefused(state, event);
    case "transfer":
      return noteTransfer(state, event.address);
    case "space":
      state.spaceLow = event.low;
      return;
    case "eager":
      state.isEager = event.isEager;
      return;
    case "memory":
      return announceMemory(state, out, event.bytes);
    case "memoryFull":
      state.isMemoryFull = event.isFull;
      return;
    case "keepDecided":
      return persistDecided(state, out);
    case "inform":
      return informEager(state, out);
    case "informOne":
      return informOne(state, out, event.address);
    case "clockGap":
      state.wokeAt = state.now;
      return voidRounds(state);
    case "handover":
      return handOverAsAsked(state, out, event.successor);
    case "withdraw":
      return withdraw(state, out, event.forMs);
    case "stop":
      return announceStop(state, out);
    case "nominate":
      return onNominate(state, out);
    case "change":
      return onChangeRequest(state, out, event);
    case "snapshotTaken":
      return onSnapshotTaken(state, out, event.meta, event.roomSlots);
    case "logDamaged":
      return trimLog(state, out, 0);
    case "chunkStored":
      return onChunkStored(state, out, event);
    case "snapshotLoaded":
      return onSnapshotLoaded(state, out, event.meta, event.ok);
    case "checkpoint":
      return onCheckpoint(state, event.slot, event.stateHash);
    default:
      unreachable(event);
  }
}

function onStart(state: ReplicaState, out: Outbox, durable: ReplicaState["durable"]): void {
  state.started = true;
  state.durable = durable;
  assert(durable.boot > 0, "the boot count was raised before the core starts");
  const { start, startBefore, promised } = durable;
  state.beginning = { start, startBefore, held: highestHeld(durable), promised };
  state.highestRound = promised.round;
  state.founding.startedAt = state.now;
  state.nextPingAt = state.now;
  state.nextHelloAt = state.now + micros(HELLO_MS);
  recoverLog(state, out); // a restored founder has one before it has an identity
  if (!hasIdentity(state)) {
    tryFound(state, out);
    return;
  }
  assert(state.decided >= durableDecided(durable), "a restart knows at least what was durably decided");
  noteConfiguration(state, out);
  takeLeave(state, out, NEVER);
  scheduleFirstNomination(state);
  const forged = forgedRoundText(state);
  if (forged !== null) {
    notice(state, out, "error", "forged-round", forged);
  }
  if (hasSkippedSnapshot(state) && !isQuarantined(state)) {
    notice(state, out, "error", "snapshot-skipped", SKIPPED_SNAPSHOT);
  }
  tellQuarantine(state, out);
}

function onTick(state: ReplicaState, out: Outbox): void {
  state.wakeAt = NOT_DUE; // a timer may fire early, so what is not due yet is asked for again
  if (state.now >= state.nextHelloAt) {
    state.nextHelloAt = state.now + micros(HELLO_MS);
    sayHello(state, out, allPeers(state));
    tellFounding(state, out);
    forgetStrangers(state, out);
    forgetCallers(state, out);
  }
  if (!hasIdentity(state)) {
    forgetDeadFounders(state);
    tryFound(state, out);
    return;
  }
  if (state.now >= state.nextPingAt) {
    resendGenesis(state, out);
    remindPeers(state, out);
    sendHeartbeat(state, out);
  }
  tickResend(state, out);
  tickElection(state, out);
  tickCoordinator(state, out);
  tickMoving(state, out);
  tickRising(state, out);
  tickAutopilot(state, out);
  tickPriority(state, out);
  tickReads(state, out);
  tickCatchUp(state, out);
  trimUnlessFetched(state, out);
  pumpChanges(state, out);
  leaveWhenDue(state, out);
}

/** During founding, logs the servers that are still awaited whenever that list changes. */
function tellFounding(state: ReplicaState, out: Outbox): void {
  const sentence = state.highestRound === 0 ? blockedSentence(state) : null;
  if (sentence !== null) {
    notice(state, out, "info", "founding", sentence);
  }
}

function onPersisted(state: ReplicaState, out: Outbox, lsn: number): void {
  assert(lsn > state.persistedLsn && lsn <= state.lsn, "syncs are reported in order, and only of what was persisted");
  state.persistedLsn = lsn;
  const oldest = state.unsynced[0];
  if (oldest !== undefined) {
    state.syncTime = recentLongest(state.syncTime, state.now - oldest.at);
  }
  const { candidate } = state;
  if (candidate?.preparedAt === null && candidate.lsn <= lsn) {
    candidate.preparedAt = state.now;
    candidate.lastProgress = state.now;
  }
  while (state.unsynced[0] !== undefined && state.unsynced[0].lsn <= lsn) {
    state.unsyncedBytes -= state.unsynced[0].bytes;
    state.syncedHint = state.unsynced[0].hint;
    evictBatches(state, state.unsynced[0].hint);
    state.unsynced.shift();
  }
  if (state.founding.identityLsn !== null && state.founding.identityLsn <= lsn) {
    state.founding.identityLsn = null;
    for (const peer of state.peers.values()) {
      peer.heardSince = state.now; // no Ping of ours has left so far
    }
    resendGenesis(state, out);
  }
}

function onConnected(state: ReplicaState, out: Outbox, address: Address): void {
  const peer = state.peers.get(address);
  if (peer !== undefined) {
    peer.gone = false;
    greet(state, out, address);
    hastenResend(state, peer); // requests sent while there was no stream are lost
    forgetQuestion(state, address);
    if (hasIdentity(state) && peer.replica === UNASSIGNED && peer.hello !== null) {
      answerNewServer(state, out, peer, peer.hello); // its Hello came before there was a stream to answer on
    }
  } else {
    askCaller(state, out, address);
  }
}

function onPeerRefused(state: ReplicaState, { address, reason, hasOtherSecret }: Extract<Event, { kind: "peerRefused" }>): void {
  const side = address === null ? state : state.peers.get(address);
  if (side !== undefined) {
    side.refusal = { reason, at: state.now };
  }
  if (hasOtherSecret) {
    state.founding.otherSecretAt = state.now;
  }
}

function onPeerGone(state: ReplicaState, address: Address): void {
  const peer = state.peers.get(address);
  if (peer !== undefined && !peer.gone) {
    peer.gone = true; // a repeated report must not restart the wait before our nomination
    voidGrantOfGone(state, peer);
    forgetDeadFounders(state);
  }
}
