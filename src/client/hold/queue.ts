/**
 * The queue behind locks and elections, as etcdctl and Go's client keep it. Each waiter puts the key `NAME/LEASE`, and the oldest key holds.
 * A waiter must never be told that it holds unless one read showed both its own key and no older one.
 */

import { unpooled } from "../../grpc/http2/unpooled.ts";
import type { HoldOptions, Lock } from "../api.ts";
import { DATA_IN_QUEUE } from "../calls/call-error.ts";
import { boundsOf, type CallOptions } from "../calls/caller.ts";
import { hasCode, invalid, messageOf } from "../checks.ts";
import type { Core } from "../core.ts";
import { StoreError } from "../error.ts";
import { Patience } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { GuardLost, sendGuarded, type Writer } from "../store/commit.ts";
import { guardedView } from "../store/views.ts";
import { backOff, keepAlive, linkedTo, NEVER, timedOut } from "../waiting.ts";
import { createdAt } from "../wire/compares.ts";
import { type KeyValue, KV, type ResponseOp, SORT_ORDER, SORT_TARGET } from "../wire/etcd.ts";
import { asBuffer, lastingSpan, prefixSpan, type Span } from "../wire/keys.ts";
import { untilDeleted, untilLost } from "./deletion.ts";
import { grantLease, type HeldLease } from "./lease.ts";

/** A queue, and the value of our key in it. Only a claim that waits for its turn has `patience`. */
export type Claim = Writer & { readonly queue: Required<Span>; readonly value?: Uint8Array; readonly patience?: Patience };
type WaitingClaim = Claim & { readonly patience: Patience };
/** Our key in a queue. `fence` is the revision that created it. */
export type Ticket = {
  readonly core: Core;
  readonly lease: HeldLease;
  readonly key: Uint8Array;
  readonly fence: number;
  readonly isFirst: boolean;
};

/** The part of a Range request that finds the holder. */
export const OLDEST = { sortTarget: SORT_TARGET.create, sortOrder: SORT_ORDER.ascend, limit: 1 };

/** The keys of the lock or election `name`. */
export function queueOf<V>(scope: Scope<V>, name: string): Required<Span> {
  if (typeof name !== "string" || name === "") {
    throw invalid("the name", name, "a string of at least one character");
  }
  return lastingSpan(prefixSpan(scope.key(`${name}/`)));
}

/** The claim to the lock or election `name`. */
export function claimOf<V>(scope: Scope<V>, name: string): Claim {
  return { core: scope.core, guards: scope.guards, queue: queueOf(scope, name) };
}

/** As `claimOf`, for `acquire`. */
export function waitingClaimOf<V>(scope: Scope<V>, kind: "lock" | "election", name: string): WaitingClaim {
  return { ...claimOf(scope, name), patience: new Patience(scope.core, `the ${kind} '${name}'`) };
}

/** The user's side of a ticket that holds. Its signal also aborts with `signal`, while the lease is kept until the release. */
export function lockOf({ core, lease, key, fence }: Ticket, signal?: AbortSignal): Lock {
  lease.lockKey = key;
  const guard: Lock["guard"] = (view) => guardedView(core, view, [{ key, fence }]);
  return lease.handle({ fence, keyBytes: new Uint8Array(key), guard }, linkedTo(lease.signal, signal).signal);
}

/** Joins the queue without waiting. */
export async function join({ core, guards, queue, value, patience }: Claim, options: HoldOptions & CallOptions): Promise<Ticket> {
  const lease = await grantLease(core, queue.key, options);
  const key = unpooled([queue.key, Buffer.from(lease.id.toString(16))]);
  const reads = [{ requestRange: { key } }, { requestRange: { ...queue, ...OLDEST } }];
  const request = { compare: [createdAt(key, 0)], success: [{ requestPut: { key, value, lease: lease.id } }, ...reads], failure: reads };
  try {
    const { responses } = await sendGuarded(guards, request, (txn) => core.caller.writeIdempotent(KV.txn, txn, options));
    const [fence, oldest] = responses.slice(-2).map((response) => waiterIn(response, patience)?.createRevision);
    lease.signal.throwIfAborted();
    if (fence === undefined) {
      throw new StoreError("the server did not return the key of the lock", { code: "internal", outcome: "unknown" });
    }
    // An operator may delete the key or revoke its lease.
    untilLost(core, { key, revision: fence }, lease.signal).then(
      () => lease.lose(`its key '${key}' was deleted`),
      () => undefined,
    );
    return { core, lease, key, fence, isFirst: fence === oldest };
  } catch (error) {
    void lease.release();
    throw error;
  }
}

/** Joins the queue and waits until we hold, joining again if the lease is lost meanwhile. */
export async function acquire(claim: WaitingClaim, options: HoldOptions): Promise<Ticket> {
  const bounds = boundsOf(options);
  const stop = linkedTo(bounds.signal, claim.core.closing);
  /** What keeps us out of the queue. */
  let obstacle: unknown;
  const timer = runtime.timerAt(bounds.endsAt, () => stop.abort(timedOutAt(claim, obstacle)));
  const { signal } = stop;
  try {
    for (let round = 0; ; round++) {
      try {
        const ticket = await join(claim, { ttlSeconds: options.ttlSeconds, signal });
        obstacle = undefined;
        const held = ticket.isFirst ? ticket : await keepAlive(waitForTurn(claim, ticket, signal));
        claim.patience.reset();
        return held;
      } catch (error) {
        signal.throwIfAborted();
        if (error instanceof GuardLost || !(claim.patience.waitsOutOnceStarted(error) || hasCode(error, "lost"))) {
          throw error;
        }
        obstacle = error;
        await keepAlive(backOff(round, { endsAt: NEVER, signal }));
      }
    }
  } finally {
    timer.cancel();
    stop.abort(null);
  }
}

/** There may be no holder, so an `obstacle` is named in its place. */
function timedOutAt({ queue }: Claim, obstacle: unknown): StoreError {
  const name = asBuffer(queue.key).subarray(0, -1);
  return timedOut(obstacle === undefined ? `the holder of '${name}'` : `'${name}': ${messageOf(obstacle)}`);
}

/** Each waiter watches only the key before its own, so a release wakes one waiter. Leaves the queue if it fails. */
async function waitForTurn({ core, queue, patience }: WaitingClaim, ticket: Ticket, given: AbortSignal): Promise<Ticket> {
  const { lease, key, fence } = ticket;
  const stop = linkedTo(given, lease.signal);
  const { signal } = stop;
  const before = { ...queue, ...OLDEST, sortOrder: SORT_ORDER.descend, maxCreateRevision: fence - 1 };
  const request = { compare: [createdAt(key, fence)], success: [{ requestRange: before }] };
  try {
    for (;;) {
      const { succeeded, responses, header } = await patience.insist(() => core.caller.read(KV.txn, request, { signal }), signal);
      if (!succeeded) {
        lease.lose("its key was deleted");
      }
      lease.signal.throwIfAborted();
      const predecessor = waiterIn(responses[0], patience);
      if (predecessor === undefined) {
        return ticket;
      }
      if (predecessor.lease !== 0n) {
        patience.reset();
      }
      await untilDeleted(core, { key: predecessor.key, revision: header.revision }, signal);
    }
  } catch (error) {
    void lease.release();
    throw error;
  } finally {
    stop.abort(null);
  }
}

/** The key that a read of the queue found. One without a lease is somebody's data: it never expires, so the user has to hear of it. */
function waiterIn(response: ResponseOp | undefined, patience: Patience | undefined): KeyValue | undefined {
  const pair = response?.responseRange?.kvs[0];
  if (pair?.lease === 0n) {
    const message = `the key '${asBuffer(pair.key)}' would hold this lock for ever; delete it, or choose a name with no data under NAME/`;
    const error = new StoreError(message, { code: "refused" }, { code: DATA_IN_QUEUE });
    if (patience?.waitsOutOnceStarted(error) !== true) {
      throw error;
    }
  }
  return pair;
}
