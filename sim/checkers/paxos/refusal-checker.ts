/**
 * Checks that a refused message has no effect other than a notice (PROTOCOL §7.1, invariant 51). It detects a refusal by the replica's own
 * counters.
 */
import type { ReplicaState } from "../../../src/paxos/replica.ts";
import type { Effect, Event } from "../../../src/paxos/terms/effect.ts";
import { type Observer, Violation } from "../../observer.ts";

/** Checks invariant 51 after each received message. */
export class RefusalChecker implements Observer {
  private readonly stateOf: (server: number) => Readonly<ReplicaState> | undefined;
  /** Refusals of each server in its present life. */
  private readonly counts = new Map<number, number>();

  constructor(stateOf: (server: number) => Readonly<ReplicaState> | undefined) {
    this.stateOf = stateOf;
  }

  started(_at: number, server: number): void {
    this.counts.delete(server);
  }

  stepped(_at: number, server: number, event: Event, effects: readonly Effect[]): void {
    const refused = this.stateOf(server)?.refused;
    if (event.kind !== "receive" || refused === undefined) {
      return;
    }
    let count = 0;
    for (const ofReason of refused.values()) {
      count += ofReason;
    }
    const before = this.counts.get(server) ?? 0;
    this.counts.set(server, count);
    const done = effects.filter(({ kind }) => kind !== "notice");
    if (count > before && done.length > 0) {
      const what = done.map(({ kind }) => kind).join(", ");
      throw new Violation("51", `n${server + 1} refuses a ${event.message.kind} from ${event.address}, and heeds it: ${what}`);
    }
  }
}
