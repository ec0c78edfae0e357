/** How long a request waits at a server that is cut off: one that has had no coordinator for the request timeout. */
import type { Micros } from "../../paxos/terms/ids.js";

/** For a client that retries only so often. If each attempt failed at once, it would use them up in the first seconds of an outage. */
export type Patience = {
  /** The request waits until then. */
  readonly until: Micros;
  /** Whether a write that was sent waits for its outcome until its deadline. Its client could not repeat it safely. */
  readonly awaitsOutcome: boolean;
};

export interface CutOffWaiter {
  /** Whether it fails before its deadline once the server is cut off, so that its client can try another. */
  readonly needsCoordinator?: boolean;
  /** Without it, such a request fails at once. */
  readonly patience?: Patience | undefined;
}

/** Whether a server that is cut off fails the request now. */
export function givesUp({ needsCoordinator, patience }: CutOffWaiter, now: Micros, wasSent = false): boolean {
  return needsCoordinator === true && (patience === undefined || (patience.until <= now && !(wasSent && patience.awaitsOutcome)));
}
