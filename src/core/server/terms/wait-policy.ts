/** The rule for a call that cannot be served now: whether it waits on, or fails and with which code (PROTOCOL §5.6). */
import type { Micros } from "../../../paxos/terms/ids.ts";

/** etcd's default election timeout. An etcd member goes on believing in a dead leader for at least this long. */
export const ETCD_ELECTION_MS = 1000;

/**
 * When a call fails before its deadline because the server has no coordinator.
 * - `fail-fast`: once the server is cut off, so that its client can try another.
 * - `needs-leader`: after ETCD_ELECTION_MS already, unless it is a write that was sent.
 * - `patient`: once the call itself has waited as long as the server takes to be cut off. Its client retries only so often, and would
 *   use up its attempts in the first seconds of an outage.
 * - `awaits-outcome`: like `patient`, but never a write that was sent. Its client could not repeat that safely.
 * - `json`: like `patient`, but always with the code on which clients of the gateway try another server.
 */
export type WaitPolicy = "fail-fast" | "needs-leader" | "patient" | "awaits-outcome" | "json";

/** How long a call waits. */
export interface Wait {
  /** On the server's own clock: at or after this the call fails. */
  readonly deadline: Micros;
  /** Without one, the call waits until its deadline. */
  readonly policy?: WaitPolicy | undefined;
}

/** The server has had no coordinator for `ms`. It is cut off when it has run without one for `cutOffMs`. */
export type Outage = { readonly ms: number; readonly isCutOff: boolean; readonly cutOffMs: number };
/** `outage` is undefined while there is a coordinator. */
export type Situation = { readonly now: Micros; readonly outage: Outage | undefined };
export type Progress = "read" | "unsent-write" | "sent-write";
/** All but `wait` are codes of StoreError. */
export type Verdict = "wait" | "unavailable" | "no-leader" | "cut-off";

/** `waitedMs`: how long the call has waited without a coordinator. */
export function verdictOf({ deadline, policy }: Wait, { now, outage }: Situation, progress: Progress, waitedMs = 0): Verdict {
  if (lacksLeader(policy, outage) && progress !== "sent-write") {
    return "no-leader";
  }
  if (deadline <= now) {
    return "unavailable";
  }
  if (policy === undefined || outage?.isCutOff !== true) {
    return "wait";
  }
  if (policy === "fail-fast" || policy === "needs-leader") {
    return policy === "needs-leader" && progress !== "sent-write" ? "no-leader" : "unavailable";
  }
  if (waitedMs < outage.cutOffMs || (policy === "awaits-outcome" && progress === "sent-write")) {
    return "wait";
  }
  return progress === "unsent-write" && policy !== "json" ? "cut-off" : "unavailable";
}

/**
 * A short election must not count: the watches of a dead coordinator move to the other servers just then, and Go's client gives up a watch
 * that is refused.
 */
export function lacksLeader(policy: WaitPolicy | undefined, outage: Outage | undefined): boolean {
  return policy === "needs-leader" && outage !== undefined && outage.ms >= ETCD_ELECTION_MS;
}
