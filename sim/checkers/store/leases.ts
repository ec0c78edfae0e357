/**
 * Checks that no lease ends while its holder relies on it, and that two holders of a lock never overlap (invariant 27; PROTOCOL §5.3, rule
 * L5). It sees the holders and the replayed log, never a server.
 */
import { seconds } from "../../narrate/words.ts";
import { Violation } from "../../observer.ts";

/** Times in microseconds of true time. */
type Belief = {
  /** The holder may rely on its lease until then. */
  until: number;
  /** When the lease ended by the log; null while it lives. */
  endedAt: number | null;
  /** The lock that the holder took with it. */
  lock: string | null;
};

/** Accepts the reports of holders and of the log in either order. */
export class LeaseChecker {
  private readonly beliefs = new Map<bigint, Belief>();

  /** The holder got an answer that lets it rely on `lease` until `until`. */
  believes(lease: bigint, until: number, now: number): void {
    const belief = this.beliefs.getOrInsertComputed(lease, () => ({ until: 0, endedAt: null, lock: null }));
    belief.until = Math.max(belief.until, until);
    this.check(lease, belief, now);
  }

  /** The holder was told that it has `lock`, as long as its lease lasts. */
  took(lease: bigint, lock: string, now: number): void {
    const belief = this.beliefs.get(lease);
    if (belief !== undefined) {
      belief.lock = lock;
      this.check(lease, belief, now);
    }
  }

  /** The holder gives its lease up, and relies on nothing any more. */
  gaveUp(lease: bigint, now: number): void {
    const belief = this.beliefs.get(lease);
    if (belief !== undefined) {
      belief.until = Math.min(belief.until, now);
    }
  }

  /** The log has ended the lease. */
  ended(lease: bigint, now: number): void {
    const belief = this.beliefs.get(lease);
    if (belief !== undefined) {
      belief.endedAt = now;
      this.check(lease, belief, now);
    }
  }

  /** The log grants a lease. A late copy of a grant can reuse the id of one that has ended: that is a new lease, without keys. */
  granted(lease: bigint): void {
    if (this.beliefs.has(lease)) {
      this.beliefs.set(lease, { until: 0, endedAt: null, lock: null });
    }
  }

  private check(lease: bigint, { until, endedAt, lock }: Belief, now: number): void {
    if (endedAt !== null && until > endedAt) {
      const text = `lease ${lease} ended at ${seconds(endedAt)} s, and its holder may believe in it until ${seconds(until)} s`;
      throw new Violation("27", text);
    }
    for (const [other, belief] of this.beliefs) {
      if (lock !== null && other !== lease && belief.lock === lock && Math.min(until, belief.until) > now) {
        throw new Violation("27", `the holders of leases ${lease} and ${other} both believe at ${seconds(now)} s that they have ${lock}`);
      }
    }
  }
}
