/**
 * Moves from one ballot to the next without an election's wait (PROTOCOL §2.5, §4.3). The next ballot belongs to the requested successor,
 * to the most advanced voter, or, after a change of the voters, to this replica. The old ballot's proposals are decided first.
 */

import { unsettledVoters } from "../membership/settling.ts";
import { hasRoundLeft, startCandidacy } from "../safety/candidate.ts";
import { isCounted, otherVoters, peerOf, votes } from "../safety/peers.ts";
import { stepDown } from "../safety/proposer.ts";
import { isHeard } from "../safety/suspicion.ts";
import type { Address } from "../terms/ids.ts";
import { type Outbox, send } from "../terms/outbox.ts";
import { type Coordinator, micros, NOT_DUE, type Peer, type ReplicaState } from "../terms/state.ts";
import { waitAtLeast } from "./election.ts";
import { sendInform, sendPing } from "./ping.ts";

/** How long a handover waits for the window to be decided, ms (PROTOCOL §2.5). */
const HANDOVER_WAIT_MS = 1000;

/** Stops taking proposals. When the window is decided, or after HANDOVER_WAIT_MS, the ballot is retired and a successor is named. */
export function beginHandover(
  { coordinator, options, now }: ReplicaState,
  out: Outbox,
  { successor, asked }: { readonly successor: Address | null; readonly asked: boolean },
): void {
  if (coordinator === null || successor === options.address) {
    out.push({ kind: "handoverDone", successor: coordinator === null ? null : successor });
    return;
  }
  coordinator.handover = { successor, deadline: now + micros(HANDOVER_WAIT_MS), asked: asked || coordinator.handover?.asked === true };
}

/** After each step: ends a ballot whose configuration entry is decided, and concludes a handover that need not wait any longer. */
export function passBallotOn(state: ReplicaState, out: Outbox): void {
  const { coordinator } = state;
  if (coordinator === null) {
    return;
  }
  const { handover, isClosed, proposals } = coordinator;
  if (isClosed && proposals.size === 0) {
    sendPing(state, out, false); // tell everybody at once that the entry is decided, including a removed member
    if ((handover === null && votes(state)) || !retire(state, out, coordinator)) {
      succeedMyself(state, out, coordinator);
    }
  } else if (handover !== null && (isReady(state, coordinator, handover.successor) || state.now >= handover.deadline)) {
    retire(state, out, coordinator);
  }
}

/** Whether the window is decided, and a named successor has the newest configuration: if it was just promoted, it may not know its vote. */
function isReady(state: ReplicaState, { proposals, adopted }: Coordinator, successor: Address | null): boolean {
  return proposals.size + adopted.length === 0 && !unsettledVoters(state).some((voter) => peerOf(state, voter)?.address === successor);
}

/**
 * Starts a new ballot, without wait or pre-vote, after a configuration entry is decided, whether or not it took effect.
 * Each ballot thus has one configuration. A replica that no longer votes steps down instead.
 */
function succeedMyself(state: ReplicaState, out: Outbox, { ballot }: Coordinator): void {
  if (votes(state) && hasRoundLeft(state)) {
    state.coordinator = null;
    startCandidacy(state, out, ballot);
  } else {
    stepDown(state, out, "this replica does not vote any more");
  }
}

/** Names a successor and steps down; false if no voter can take over. No proposal, read or grant request leaves under this ballot ever again. */
function retire(state: ReplicaState, out: Outbox, coordinator: Coordinator): boolean {
  const { handover, ballot } = coordinator;
  const successor = chooseSuccessor(state, handover?.successor ?? null);
  coordinator.handover = null;
  if (handover?.asked === true) {
    out.push({ kind: "handoverDone", successor: successor?.address ?? null });
  }
  if (successor === null) {
    return false;
  }
  if (coordinator.informDue !== NOT_DUE) {
    sendInform(state, out); // saves the successor from fetching the last decided slots
  }
  send(state, out, [successor.address], { kind: "handover", ballot });
  stepDown(state, out, `handed over to ${successor.address}`);
  waitAtLeast(state, micros(state.options.grantMs));
  return true;
}

/** Whether another voter could take over now. */
export function hasSuccessor(state: ReplicaState): boolean {
  return chooseSuccessor(state, null) !== null;
}

/** The requested voter if it is fit, otherwise the most advanced voter that is live, has a working disk and is not stopping. */
function chooseSuccessor(state: ReplicaState, wanted: Address | null): Peer | null {
  let best: Peer | null = null;
  for (const peer of otherVoters(state)) {
    if (!isCounted(state, peer) || !isHeard(state, peer) || peer.disk !== "ok" || peer.stoppingSince !== null) {
      continue;
    }
    if (peer.address === wanted) {
      return peer;
    }
    if (best === null || peer.decided > best.decided) {
      best = peer;
    }
  }
  return best;
}
