/**
 * Checks that the autopilot never takes the vote of a voter that the coordinator's supporters still hear (PROTOCOL §4.1). It reads the
 * Pongs of one life of one server, on that server's clock, and must not use the autopilot's own records.
 */
import type { ReplicaState } from "../../../src/paxos/replica.ts";
import { currentConfiguration } from "../../../src/paxos/safety/log.ts";
import { equalBallots } from "../../../src/paxos/terms/ballot.ts";
import { type Configuration, isVoter } from "../../../src/paxos/terms/configuration.ts";
import type { Event } from "../../../src/paxos/terms/effect.ts";
import type { Address, ReplicaId } from "../../../src/paxos/terms/ids.ts";
import { MICROS_A_MILLI } from "../../engine/engine.ts";
import { Violation } from "../../observer.ts";
import type { Timings } from "./timings.ts";

/** One per life of a server. */
export class Hearing {
  /** The last time that a supporter of the coordinator reported hearing each replica. */
  private readonly told = new Map<ReplicaId, number>();
  /** The newest Ping that each replica answered. */
  private readonly newest = new Map<ReplicaId, number>();
  /** Whom each supporter hears by its newest Pong, and when that came. */
  private readonly latest = new Map<ReplicaId, { readonly at: number; readonly hears: readonly ReplicaId[] }>();
  /** The replicas that have announced a stop, and the boot in which they did. */
  private readonly stopping = new Map<ReplicaId, number>();
  private readonly timings: Timings;

  constructor(timings: Timings) {
    this.timings = timings;
  }

  noteStop({ header: { from }, message }: Extract<Event, { kind: "receive" }>): void {
    if (message.kind === "priority" && message.priority === 0 && message.isPaused) {
      this.stopping.set(from, message.boot);
    } else if (message.kind === "hello" && message.boot > (this.stopping.get(from) ?? 0)) {
      this.stopping.delete(from);
    }
  }

  /** A supporter whose process has ended hears nobody any more. */
  noteGone(address: Address, state: Readonly<ReplicaState>): void {
    const peer = state.peers.get(address);
    if (peer !== undefined) {
      this.latest.delete(peer.replica);
    }
  }

  /** Records a Pong from a server with an intact disk. It counts as support only if it arrives within the length of a grant. */
  note({ header, message }: Extract<Event, { kind: "receive" }>, state: Readonly<ReplicaState>): void {
    const { coordinator, options, durable } = state;
    const { from, clusterId } = header;
    if (message.kind !== "pong" || coordinator === null || clusterId !== durable.clusterId || message.seq < (this.newest.get(from) ?? 0)) {
      return; // it supports nobody here, or is out of date
    }
    const { seq, ballot, okFor, hears } = message;
    this.newest.set(from, seq);
    this.latest.delete(from);
    const isInTime = (this.timings.ageOfPing(seq) ?? Number.POSITIVE_INFINITY) <= options.grantMs * MICROS_A_MILLI;
    if (okFor && isInTime && equalBallots(ballot, coordinator.ballot) && isVoter(currentConfiguration(state), from)) {
      this.latest.set(from, { at: this.timings.now, hears });
      for (const replica of hears) {
        this.told.set(replica, this.timings.now);
      }
    }
  }

  /** Checks a configuration that this coordinator proposes itself. If a voter loses its vote but stays a member, the autopilot took it. */
  checkTaken(next: Configuration, state: Readonly<ReplicaState>): void {
    const { timings } = this;
    const { minVoters, removeAfterMs } = state.options;
    const before = currentConfiguration(state);
    for (const voter of before.voters) {
      const isSuspended = !isVoter(next, voter) && next.roster.some(({ replica }) => replica === voter);
      if (isSuspended && next.voters.length < minVoters) {
        throw new Violation("removal", `replica ${voter} is to lose its vote, and the autopilot is to leave ${minVoters}`);
      }
      // One that still answers may lose its vote for accepting nothing. A slow one counts as answering for longer.
      const isHeard = before.voters.some((one) => this.stopping.has(one))
        ? this.goesOn(voter, state)
        : timings.now - (this.told.get(voter) ?? Number.NEGATIVE_INFINITY) < (removeAfterMs / 2) * MICROS_A_MILLI;
      if (isSuspended && timings.mustSuspect(voter) && isHeard) {
        throw new Violation("removal", `replica ${voter} is to lose its vote, and a voter that supports the coordinator hears it`);
      }
    }
  }

  /**
   * A stop waives the autopilot's wait (PROTOCOL §2.5). A voter that is not stopping must still keep its vote while only a supporter hears
   * it. One that reaches the coordinator but answers no Ping may receive nothing from anybody, and then cannot keep the quorum.
   */
  private goesOn(voter: ReplicaId, state: Readonly<ReplicaState>): boolean {
    // The autopilot acts at a tick, when the newest Pong may already be more than one interval old.
    const since = this.timings.now - 2 * state.options.pingMs * MICROS_A_MILLI;
    const isHeard = currentConfiguration(state).voters.some((witness) => {
      const pong = this.latest.get(witness);
      return !this.stopping.has(witness) && pong !== undefined && pong.at > since && pong.hears.includes(voter);
    });
    return isHeard && !this.stopping.has(voter) && this.timings.isUnheard(voter);
  }
}
