/**
 * Checks that the autopilot never takes the vote of a voter that the coordinator's supporters still hear (PROTOCOL §4.1). It reads the
 * Pongs of one life of one server, on that server's clock, and must not use the autopilot's own records.
 */
import type { ReplicaState } from "../../../src/paxos/replica.js";
import { currentConfiguration } from "../../../src/paxos/safety/log.js";
import { patienceWith } from "../../../src/paxos/safety/patience.js";
import { peerOf } from "../../../src/paxos/safety/peers.js";
import { equalBallots } from "../../../src/paxos/terms/ballot.js";
import { type Configuration, isVoter } from "../../../src/paxos/terms/configuration.js";
import type { Event } from "../../../src/paxos/terms/effect.js";
import type { Micros, ReplicaId } from "../../../src/paxos/terms/ids.js";
import { MICROS_A_MILLI } from "../../engine/engine.js";
import { Violation } from "../../observer.js";

/** One per life of a server. */
export class Hearing {
  /** The last time that a supporter of the coordinator reported hearing each replica. */
  private readonly told = new Map<ReplicaId, Micros>();
  /** The newest Ping that each replica answered. */
  private readonly newest = new Map<ReplicaId, number>();
  /** The last time that each replica answered this server, in office or not. */
  private readonly answered = new Map<ReplicaId, Micros>();

  /** Records a Pong. It counts as support only if it arrives within the length of a grant. */
  note(event: Event, state: Readonly<ReplicaState>): void {
    const { now: at, coordinator, options, peers } = state;
    if (event.kind !== "receive" || event.message.kind !== "pong") {
      return;
    }
    const { seq, ballot, okFor, hears } = event.message;
    const { from } = event.header;
    this.answered.set(from, at);
    if (coordinator === null || seq < (this.newest.get(from) ?? 0)) {
      return; // it supports nobody here, or is out of date
    }
    this.newest.set(from, seq);
    const isInTime = at - (peers.get(event.address)?.okSentAt ?? 0) <= options.grantMs * MICROS_A_MILLI;
    if (okFor && isInTime && equalBallots(ballot, coordinator.ballot) && isVoter(currentConfiguration(state), from)) {
      for (const replica of hears) {
        this.told.set(replica, at);
      }
    }
  }

  /** Checks a configuration that this coordinator proposes itself. If a voter loses its vote but stays a member, the autopilot took it. */
  checkTaken(next: Configuration, state: Readonly<ReplicaState>): void {
    const at = state.now;
    const { minVoters, removeAfterMs, suspectMs } = state.options;
    const before = currentConfiguration(state);
    for (const voter of before.voters) {
      const isSuspended = !isVoter(next, voter) && next.roster.some(({ replica }) => replica === voter);
      if (isSuspended && next.voters.length < minVoters) {
        throw new Violation("removal", `replica ${voter} is to lose its vote, and the autopilot is to leave ${minVoters}`);
      }
      // One that still answers may lose its vote for accepting nothing. A slow one counts as answering for longer.
      const isSilent = this.since(this.answered, voter, at) > patienceWith(state, peerOf(state, voter), suspectMs);
      if (isSuspended && isSilent && this.since(this.told, voter, at) < (removeAfterMs / 2) * MICROS_A_MILLI) {
        throw new Violation("removal", `replica ${voter} is to lose its vote, and a voter that supports the coordinator hears it`);
      }
    }
  }

  private since(times: ReadonlyMap<ReplicaId, Micros>, replica: ReplicaId, at: Micros): number {
    return at - (times.get(replica) ?? Number.NEGATIVE_INFINITY);
  }
}
