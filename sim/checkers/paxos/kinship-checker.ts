/**
 * Checks that messages from another lineage or cluster have no effect, except introductions (PROTOCOL §7.1, invariant 28). It compares the
 * headers itself, and must not use the code that it checks.
 */
import type { Effect, Event } from "../../../src/paxos/terms/effect.ts";
import type { Message } from "../../../src/paxos/terms/message.ts";
import type { Durable } from "../../../src/paxos/terms/record.ts";
import { type Observer, Violation } from "../../observer.ts";

/** Found, join and introduce; PROTOCOL §1.3. */
const INTRODUCING: ReadonlySet<Message["kind"]> = new Set(["hello", "genesis", "genesisAck", "join", "joinReply"]);

/** Checks invariant 28 after each received message. */
export class KinshipChecker implements Observer {
  /** Messages that were turned away. */
  turnedAway = 0;
  private readonly durableOf: (server: number) => Readonly<Durable> | undefined;

  constructor(durableOf: (server: number) => Readonly<Durable> | undefined) {
    this.durableOf = durableOf;
  }

  stepped(_at: number, server: number, event: Event, effects: readonly Effect[]): void {
    if (event.kind !== "receive" || INTRODUCING.has(event.message.kind)) {
      return;
    }
    const own = this.durableOf(server);
    const { clusterId, lineage } = event.header;
    const isOurs =
      own === undefined ||
      own.replica === 0 ||
      (own.clusterId === clusterId && own.lineage.number === lineage.number && own.lineage.random === lineage.random);
    if (isOurs) {
      return;
    }
    this.turnedAway++;
    if (effects.length > 0) {
      const what = effects.map(({ kind }) => kind).join(", ");
      throw new Violation("28", `n${server + 1} heeds a ${event.message.kind} of another lineage from ${event.address}: ${what}`);
    }
  }
}
