/**
 * A worker's place in a queue: a lease and its key under `workers/`. Its claims count only while the store has that key. Every member
 * follows the others' keys, and gives out again the jobs of those that are gone.
 */
import type { HoldOptions } from "../api.ts";
import { hasCode, isPassing } from "../checks.ts";
import { warnOnce } from "../fields.ts";
import { grantLease, type HeldLease } from "../hold/lease.ts";
import { runtime } from "../runtime.ts";
import { leaseText, type Scope } from "../scope.ts";
import { commit, type Guard, type Txn } from "../store/commit.ts";
import { put } from "../store/writes.ts";
import { insist, NEVER, waitFor } from "../waiting.ts";
import { writtenAt } from "../wire/compares.ts";
import { EVENT_TYPE, type KeyValue, KV, type RangeRequest, type TxnResponse } from "../wire/etcd.ts";
import { idOf } from "../wire/keys.ts";
import { failed, partOf, type Retries, RUNNING, standingOf, WORKERS, waiting } from "./layout.ts";

/**
 * The second member to act on an event waits for the first: this long, or on a slow link for so many round trips. Each further such pause
 * doubles the number that have acted.
 */
const TURN = { ms: 50, roundTrips: 3 };

export class Member<V> {
  readonly name: string;
  readonly lease: HeldLease;
  readonly guard: Guard;
  /** That of the queue, guarded by the member's key. */
  readonly scope: Scope<V>;
  /** The names of all members, sorted. */
  private names: readonly string[] = [];
  /** The claims whose tries are not over, each with what to do if the store lacks it. */
  private readonly held = new Map<Guard, () => void>();
  /** That of the newest claim. One that is still on its way here has a higher one. */
  private lastFence = 0;
  /** The time of the fastest read so far. */
  private roundTripMs = NEVER;
  /** Aborts when the worker shall take no more jobs. */
  private readonly stop: AbortSignal;

  /** Joins the queue of `scope`. */
  static async join<V>(scope: Scope<V>, options: HoldOptions & { readonly signal: AbortSignal }): Promise<Member<V>> {
    const lease = await grantLease(scope.core, scope.key(WORKERS), options);
    try {
      const key = scope.key(WORKERS + leaseText(lease.id));
      const fence = await put(scope, { key, value: new Uint8Array() }, { lease: leaseText(lease.id), signal: options.signal });
      return new Member(scope, lease, { key, fence }, options.signal);
    } catch (error) {
      void lease.release();
      throw error;
    }
  }

  private constructor(scope: Scope<V>, lease: HeldLease, guard: Guard, stop: AbortSignal) {
    this.stop = stop;
    this.name = leaseText(lease.id);
    this.lease = lease;
    this.guard = guard;
    this.scope = scope.guardedBy(guard);
  }

  /** Repeats a request until it is answered, or `signal` aborts. A write must change nothing if it arrives twice. */
  insist<T>(ask: (options: { readonly signal: AbortSignal }) => Promise<T>, signal = this.lease.signal): Promise<T> {
    return insist(
      () => ask({ signal }),
      { endsAt: NEVER, signal },
      (error) => this.waitsOut(error),
    );
  }

  /** An outage ends with the lease at the latest. A full store still renews that, so a worker that stops does not wait for room. */
  waitsOut(error: unknown): boolean {
    return !(this.stop.aborted && hasCode(error, "no-space")) && mayPass(error);
  }

  write(txn: Txn, signal?: AbortSignal): Promise<TxnResponse> {
    return this.insist((options) => commit(this.scope, txn, options), signal);
  }

  /** Counts a claim as ours until the returned function is called. */
  hold(claim: Guard, onGone: () => void): () => void {
    this.held.set(claim, onGone);
    this.lastFence = claim.fence;
    return () => this.held.delete(claim);
  }

  /** Reads ranges at one revision. */
  read(ranges: readonly RangeRequest[], signal?: AbortSignal): Promise<TxnResponse> {
    const success = ranges.map((requestRange) => ({ requestRange }));
    return this.insist(async (options) => {
      const sentAt = runtime.steadyMs();
      const response = await this.scope.core.caller.read(KV.txn, { success }, options);
      this.roundTripMs = Math.min(this.roundTripMs, runtime.steadyMs() - sentAt);
      return response;
    }, signal);
  }

  /**
   * How long to leave an event to the other members before acting on it. All derive the same order from the event's revision, so
   * usually one acts. A member that is busy or dead delays the others only by a pause.
   */
  pauseMsFor(revision: number): number {
    const first = Math.imul(revision, GOLDEN_RATIO) >>> 0;
    const place = (this.names.indexOf(this.name) + Math.floor((first / 2 ** 32) * this.names.length)) % this.names.length;
    return Math.max(TURN.ms, TURN.roundTrips * this.roundTripMs) * Math.log2(1 + place);
  }

  /** Gives out again the jobs of members that are gone, or fails those without a try left. Resolves with the revision it read. */
  async recover(retries: Retries, signal?: AbortSignal): Promise<number> {
    const { scope } = this;
    const { header, responses } = await this.read([scope.span({ prefix: WORKERS }), scope.span({ prefix: RUNNING })], signal);
    const [members = [], claims = []] = responses.map(({ responseRange }) => responseRange?.kvs);
    this.setNames(members.map(({ key }) => partOf(key, -1)));
    const alive = new Set(this.names);
    const orphans = [...claims.filter(({ key }) => !alive.has(partOf(key, -2))), ...this.reconcile(claims, header.revision)];
    // A job that ends its process takes those beside it along. So from their second try on, they come back one after the other.
    let repeated = 0;
    const releases = orphans.map((claim) => this.release(claim, retries, standingOf(claim).tries > 1 ? repeated++ * retries.retryMs : 0));
    await Promise.all(releases.map((txn) => this.write(txn, signal)));
    return header.revision;
  }

  /** A restore undoes claims, and brings back some whose tries are over. Tells the former, and returns the latter. */
  private reconcile(claims: readonly KeyValue[], revision: number): readonly KeyValue[] {
    const own = new Map(claims.filter(({ key }) => partOf(key, -2) === this.name).map((claim) => [idOf(claim.key), claim]));
    for (const [{ key, fence }, onGone] of this.held) {
      if (own.get(idOf(key))?.createRevision === fence) {
        own.delete(idOf(key));
      } else if (fence <= revision) {
        onGone();
      }
    }
    return [...own.values()].filter(({ createRevision }) => createRevision <= this.lastFence);
  }

  /** Recovers whenever a member leaves after `revision`. Rejects when the lease ends. */
  async keepRecovering(revision: number, retries: Retries): Promise<never> {
    for (let seen = revision; ; seen = await this.recover(retries)) {
      const leftAt = await this.untilOneLeaves(seen).catch((error: unknown) => (hasCode(error, "compacted") ? 0 : Promise.reject(error)));
      await waitFor({ endsAt: runtime.steadyMs() + this.pauseMsFor(leftAt), signal: this.lease.signal });
    }
  }

  private async untilOneLeaves(after: number): Promise<number> {
    const request = { ...this.scope.span({ prefix: WORKERS }), startRevision: after + 1 };
    for await (const { events } of this.scope.core.watches.from(request, { signal: this.lease.signal, isBackground: true })) {
      const names = new Set(this.names);
      for (const { type, kv } of events) {
        names[type === EVENT_TYPE.put ? "add" : "delete"](partOf(kv.key, -1));
      }
      this.setNames([...names].sort());
      const left = events.find(({ type }) => type === EVENT_TYPE.delete);
      if (left !== undefined) {
        return left.kv.modRevision;
      }
    }
    return after;
  }

  /** Throws if our own is not among them: an operator may delete the key or revoke its lease. */
  private setNames(names: readonly string[]): void {
    if (!names.includes(this.name)) {
      this.lease.lose("its key was deleted");
      throw this.lease.signal.reason;
    }
    this.names = names;
  }

  private release(claim: KeyValue, { tries }: Retries, delayMs: number): Txn {
    const { scope } = this;
    const { key, modRevision } = claim;
    const job = standingOf(claim);
    const requestPut = job.tries < tries ? waiting(scope, job, delayMs) : failed(scope, job, "its worker died or lost its claim");
    return { compare: [writtenAt(key, modRevision)], success: [{ requestDeleteRange: { key } }, { requestPut }] };
  }
}

/** 2^32 divided by the golden ratio. Its multiples spread evenly, whatever the steps between revisions are. */
const GOLDEN_RATIO = 0x9e3779b9;

/** Whether a request that is safe to repeat may do better next time. Proxies reset streams, which reads as `internal`. */
export function mayPass(error: unknown): boolean {
  if (hasCode(error, "no-space")) {
    warnOnce("the workers of a queue wait, because the store is full; make room, or raise its quota");
  }
  return isPassing(error) || hasCode(error, "session-expired", "internal", "no-space");
}
