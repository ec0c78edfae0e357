/**
 * Tells a Forward that waits at the coordinator from a lost one, so that its writes cross the link once. A late Forward is repeated without
 * its writes. A coordinator that holds them confirms it, which puts off the resend.
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Address, Micros } from "../../../paxos/terms/ids.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { ForwardedCall, Sent } from "./write.ts";
import type { WriteQueue } from "./write-queue.ts";

const LATE_MS = 300;

export class ForwardQueries {
  private readonly writes: Pick<WriteQueue, "numbered">;
  private readonly driver: Pick<ReplicaDriver, "send">;
  /** Our Forwards that were asked about, by id. */
  private readonly late = new Map<number, Sent>();
  /** The Forwards whose writes wait here, by sender and id. Built by the first query after `reset`. */
  private held: Map<string, ForwardedCall> | null = null;

  constructor(writes: Pick<WriteQueue, "numbered">, driver: Pick<ReplicaDriver, "send">) {
    this.writes = writes;
    this.driver = driver;
  }

  /** To be called regularly, and before each `queryLate`. */
  reset(): void {
    this.late.clear();
    this.held = null;
  }

  queryLate(coordinator: Address, now: Micros): void {
    for (const { state, sentIn } of this.writes.numbered()) {
      if (state === "out" && sentIn !== null && now - sentIn.at >= LATE_MS * MICROS_A_MILLI) {
        this.late.set(sentIn.id, sentIn);
      }
    }
    for (const id of this.late.keys()) {
      this.driver.send(coordinator, { kind: "forward", id, payload: EMPTY_BYTES });
    }
  }

  /** Confirms a Forward whose writes wait here. Silence makes its sender repeat them. */
  onQuery(from: Address, id: number, now: Micros): void {
    if (this.held === null) {
      const calls = new Set(this.writes.numbered().flatMap(({ forwardedBy }) => forwardedBy ?? []));
      this.held = new Map([...calls].map((call) => [`${call.from} ${call.id}`, call]));
    }
    const call = this.held.get(`${from} ${id}`);
    if (call !== undefined) {
      call.askedAt = now;
      this.driver.send(from, { kind: "forwardReply", id, refused: false, payload: EMPTY_BYTES });
    }
  }

  onConfirmed(id: number, now: Micros): void {
    const sent = this.late.get(id);
    if (sent !== undefined) {
      sent.at = now;
    }
  }
}
