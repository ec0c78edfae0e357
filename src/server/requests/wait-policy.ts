/** How long a request waits at a server that has no coordinator. */
import type { Micros } from "../../paxos/terms/ids.js";

/** etcd's default election timeout. An etcd member goes on believing in a dead leader for at least this long. */
export const ETCD_ELECTION_MS = 1000;

/** How long the server has had no coordinator. no-leader: for ETCD_ELECTION_MS; cut-off: for the request timeout. */
export type Outage = "none" | "no-leader" | "cut-off";

/** For a client that retries only so often. If each attempt failed at once, it would use them up in the first seconds of an outage. */
export type Patience = {
  /** The request waits until then. */
  readonly until: Micros;
  /** Whether a write that was sent waits for its outcome until its deadline. Its client could not repeat it safely. */
  readonly awaitsOutcome: boolean;
};

/** Of a request that requires a leader: it gives up at "no-leader" already, unless it is a write that was sent. */
export const REQUIRES_LEADER: Patience = { until: 0, awaitsOutcome: false };

export interface CutOffWaiter {
  /** Whether it fails before its deadline once the server is cut off, so that its client can try another. */
  readonly needsCoordinator?: boolean;
  /** Without it, such a request fails at once. */
  readonly patience?: Patience | undefined;
}

/** Whether the outage fails the request now. */
export function givesUp({ needsCoordinator, patience }: CutOffWaiter, outage: Outage, now: Micros, wasSent = false): boolean {
  if (outage !== "cut-off") {
    return outage === "no-leader" && patience === REQUIRES_LEADER && !wasSent;
  }
  return needsCoordinator === true && (patience === undefined || (patience.until <= now && !(wasSent && patience.awaitsOutcome)));
}

/** The error of a request that has waited in vain, and had no effect. */
export function failureCodeOf({ patience }: CutOffWaiter, outage: Outage): "no-leader" | "unavailable" {
  return outage !== "none" && patience === REQUIRES_LEADER ? "no-leader" : "unavailable";
}
