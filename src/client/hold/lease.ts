/**
 * A lease that is renewed in the background. Its signal must abort before any server can have ended it, so its time counts from the
 * sending of a renewal, and ends early by a margin.
 */
import type { Held, HoldOptions } from "../api.ts";
import { boundsOf, type CallOptions } from "../calls/caller.ts";
import { checkWhole, hasCode } from "../checks.ts";
import type { Core } from "../core.ts";
import { StoreError } from "../error.ts";
import { isFenced, Patience } from "../outlast.ts";
import { runtime, type Timer } from "../runtime.ts";
import { leaseText } from "../scope.ts";
import { backOff, insist, linkedTo, NEVER, waitFor } from "../waiting.ts";
import { KV, Lease } from "../wire/etcd.ts";

const DEFAULT_TTL_SECONDS = 15;
/** The share of a lease's time that its holder counts on. The rest covers clock drift, late timers, and stopping the work. */
const TRUSTED_SHARE = 0.9;
const RENEW_AFTER_SHARE = 1 / 3;

/** A grant or renewal that was answered. */
type Renewal = Moment & { readonly ttlMs: number };

/** A time of sending by both clocks. That of `steadyMs` stands still while the machine is suspended. */
type Moment = { readonly sentAt: number; readonly sentAtWall: number };

const now = (): Moment => ({ sentAt: runtime.steadyMs(), sentAtWall: runtime.wallMs() });

/** Grants a lease and keeps it alive. `readableKey` is a key that the user may read, if the store has users. */
export async function grantLease(core: Core, readableKey: Uint8Array, options: HoldOptions & CallOptions): Promise<HeldLease> {
  const ttl = checkWhole("ttlSeconds", options.ttlSeconds, 1) ?? DEFAULT_TTL_SECONDS;
  const bounded = { ...options, ...boundsOf(options) };
  for (let isFirst = true; ; isFirst = false) {
    const sent = now();
    // A grant that arrives twice only leaves an empty lease, which ends by itself.
    const granted = await core.caller.read(Lease.grant, { ttl }, bounded);
    const ttlMs = granted.ttl * 1000;
    // After a slow failover too little is left of the first lease.
    if (!isFirst || runtime.steadyMs() - sent.sentAt < ttlMs / 2) {
      return new HeldLease(core, { id: granted.id, readableKey }, { ...sent, ttlMs });
    }
  }
}

export class HeldLease {
  readonly id: bigint;
  /** The holder gave it back before it was lost. */
  isReleased = false;
  /** The key of the lock or term that was held by it. */
  lockKey: Uint8Array | undefined;
  private readonly core: Core;
  private readonly readableKey: Uint8Array;
  private readonly controller: AbortController;
  /** On the clock of `steadyMs`. */
  private trustedUntil = 0;
  /** The same on the wall clock. If that is set ahead, the lease is lost early, which is safe. */
  private trustedUntilWall = 0;
  private expiry: Timer | undefined;
  private revoked: Promise<void> | undefined;
  /** Why the last renewal failed, if it did. It becomes the cause of a loss. */
  private failure: unknown;

  constructor(core: Core, { id, readableKey }: { readonly id: bigint; readonly readableKey: Uint8Array }, grant: Renewal) {
    this.id = id;
    this.core = core;
    this.readableKey = readableKey;
    this.controller = linkedTo(core.closing);
    core.leases.add(this);
    this.extend(grant);
    void this.keepRenewing(grant);
  }

  /** See `Held.signal`. Reading it looks at the clock, because no timer fires while the event loop is blocked. */
  get signal(): AbortSignal {
    if (runtime.steadyMs() >= this.trustedUntil || runtime.wallMs() >= this.trustedUntilWall) {
      this.lose("it could not be renewed in time");
    }
    return this.controller.signal;
  }

  /** The user's side of the lease, with `more` fields. `signal` must abort whenever that of the lease does. */
  handle<More extends object>(more: More, signal: AbortSignal = this.controller.signal): Held & More {
    const release = (): Promise<void> => this.release();
    const checkClock = (): AbortSignal => this.signal;
    return {
      ...more,
      lease: leaseText(this.id),
      get signal() {
        checkClock();
        return signal;
      },
      release,
      [Symbol.asyncDispose]: release,
    };
  }

  /** Aborts the signal and stops renewing. The lease is not revoked: the holder may need the rest of its time to stop. */
  lose(why: string): void {
    if (!this.controller.signal.aborted) {
      this.core.leases.delete(this);
      this.report("lease-lost");
      this.abort(`is lost: ${why}`);
    }
  }

  /** See `Held.release`. */
  release(options: CallOptions = {}): Promise<void> {
    if (!this.signal.aborted) {
      this.isReleased = true;
      this.abort("was released");
    }
    this.revoked ??= this.revoke(options)
      .catch((error: unknown) => (isFenced(error) ? this.revokeAfterFence() : undefined)) // otherwise the lease ends by itself
      .finally(() => this.core.leases.delete(this));
    return this.revoked;
  }

  /** A write that was given the signal rejects with this reason, and may have been applied. */
  private abort(what: string): void {
    this.controller.abort(new StoreError(`the lease ${leaseText(this.id)} ${what}`, { code: "lost", outcome: "unknown" }, this.failure));
  }

  /** A revoke has no number, so the holder's writes could follow it, and overwrite those of the next holder. */
  private async revoke(options: CallOptions): Promise<void> {
    const [{ caller }, key] = [this.core, this.lockKey];
    if (key !== undefined) {
      await caller.shutOut(KV.deleteRange, { key }, options);
    }
    await caller.writeIdempotent(Lease.revoke, { id: this.id }, options);
  }

  /** A fence stops the lease's clock too, so the next holder would wait for the rest of its time afterwards. */
  private revokeAfterFence(): void {
    const options = { endsAt: NEVER, signal: this.core.closing, isBackground: true };
    insist(() => this.revoke(options), options, isFenced).catch(() => undefined);
  }

  private extend({ sentAt, sentAtWall, ttlMs }: Renewal): void {
    this.trustedUntilWall = sentAtWall + ttlMs * TRUSTED_SHARE;
    this.trustedUntil = Math.max(this.trustedUntil, sentAt + ttlMs * TRUSTED_SHARE);
    this.watchClock();
  }

  private watchClock(): void {
    this.expiry?.cancel();
    if (!this.signal.aborted) {
      this.expiry = runtime.timerAt(this.trustedUntil, () => this.watchClock());
    }
  }

  /** Never rejects: the clock decides when failures have gone on for too long. */
  private async keepRenewing(grant: Renewal): Promise<void> {
    const { signal } = this.controller;
    const patience = new Patience(this.core, `the renewal of the lease ${leaseText(this.id)}`);
    for (let last = grant, failures = 0; !signal.aborted;) {
      await waitFor({ endsAt: last.sentAt + last.ttlMs * RENEW_AFTER_SHARE, signal });
      const renewal = await this.renew(grant.ttlMs).catch((error: unknown) => {
        this.failure = error;
        patience.waitsOut(error); // only to tell the user
        return undefined;
      });
      this.failure = renewal === undefined ? this.failure : undefined;
      if (renewal?.ttlMs === 0) {
        this.lose("the store does not have it any more");
      } else if (renewal !== undefined) {
        this.extend(renewal);
        this.report("lease-renewed");
        patience.reset();
        [last, failures] = [renewal, 0];
      } else {
        this.report("lease-late");
        await backOff(failures++, { endsAt: NEVER, signal });
      }
    }
    this.expiry?.cancel();
  }

  /**
   * Undefined if the answer cannot be trusted. A deposed leader of etcd 3.4 still answers renewals that its successor never hears of. A
   * linearizable read in the same term proves that there was no successor yet.
   */
  private async renew(grantedMs: number): Promise<Renewal | undefined> {
    const { caller } = this.core;
    const options = { timeoutMs: Math.min(caller.settings.timeoutMs, grantedMs / 2), signal: this.signal, isBackground: true };
    const sent = now();
    const { ttl, header } = await caller.read(Lease.keepAlive, { id: this.id }, options);
    const renewal = { ...sent, ttlMs: Math.max(0, ttl) * 1000 };
    try {
      const later = ttl > 0 ? await caller.read(KV.range, { key: this.readableKey, countOnly: true }, options) : { header };
      return later.header.raftTerm === header.raftTerm ? renewal : undefined;
    } catch (error) {
      return hasCode(error, "permission-denied") ? renewal : undefined; // the server had a quorum, and does not tell this user more
    }
  }

  private report(kind: "lease-renewed" | "lease-late" | "lease-lost"): void {
    if (!this.controller.signal.aborted) {
      const remainingMs = kind === "lease-lost" ? 0 : Math.max(0, this.trustedUntil - runtime.steadyMs());
      this.core.caller.settings.observe?.({ kind, lease: leaseText(this.id), remainingMs });
    }
  }
}
