/**
 * The queue behind locks and elections, as etcdctl and Go's client keep it. Each waiter puts the key `NAME/LEASE`, and the oldest key holds.
 * A waiter must never be told that it holds unless one read showed both its own key and no older one.
 */

import { unpooled } from "../../grpc/http2/unpooled.ts";
import type { HoldOptions, Lock } from "../api.ts";
import { DATA_IN_QUEUE } from "../calls/call-error.ts";
import { boundsOf, type CallOptions } from "../calls/caller.ts";
import { hasCode, invalid, isPassing } from "../checks.ts";
import type { Core } from "../core.ts";
import { StoreError } from "../error.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { GuardLost, sendGuarded, type Writer } from "../store/commit.ts";
import { guardedView } from "../store/views.ts";
import { backOff, insist, keepAlive, linkedTo, NEVER, timedOut } from "../waiting.ts";
import { createdAt } from "../wire/compares.ts";
import { type KeyValue, KV, type ResponseOp, SORT_ORDER, SORT_TARGET } from "../wire/etcd.ts";
import { asBuffer, lastingSpan, prefixSpan, type Span } from "../wire/keys.ts";
import { untilDeleted, untilLost } from "./deletion.ts";
import { grantLease, type HeldLease } from "./lease.ts";

/** A queue, and the value of our key in it. */
export type Claim = Writer & { readonly queue: Required<Span>; readonly value?: Uint8Array };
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

/** The user's side of a ticket that holds. Its signal also aborts with `signal`, while the lease is kept until the release. */
export function lockOf({ core, lease, key, fence }: Ticket, signal?: AbortSignal): Lock {
  lease.lockKey = key;
  const guard: Lock["guard"] = (view) => guardedView(core, view, [{ key, fence }]);
  return lease.handle({ fence, keyBytes: new Uint8Array(key), guard }, linkedTo(lease.signal, signal).signal);
}

/** Joins the queue without waiting. */
export async function join({ core, guards, queue, value }: Claim, options: HoldOptions & CallOptions): Promise<Ticket> {
  const lease = await grantLease(core, queue.key, options);
  const key = unpooled([queue.key, Buffer.from(lease.id.toString(16))]);
  const reads = [{ requestRange: { key } }, { requestRange: { ...queue, ...OLDEST } }];
  const request = { compare: [createdAt(key, 0)], success: [{ requestPut: { key, value, lease: lease.id } }, ...reads], failure: reads };
  try {
    const { responses } = await sendGuarded(guards, request, (txn) => core.caller.writeIdempotent(KV.txn, txn, options));
    const [fence, oldest] = responses.slice(-2).map((response) => waiterIn(response)?.createRevision);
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

/**
 * Joins the queue and waits until we hold, joining again if the lease is lost meanwhile. It waits for servers too, except at the very
 * start, where a wrong address should show; `hasReachedStore` skips that.
 */
export async function acquire(claim: Claim, options: HoldOptions, hasReachedStore = false): Promise<Ticket> {
  const bounds = boundsOf(options);
  const stop = linkedTo(bounds.signal, claim.core.closing);
  const timer = runtime.timerAt(bounds.endsAt, () => stop.abort(timedOut(`the holder of '${asBuffer(claim.queue.key).subarray(0, -1)}'`)));
  const { signal } = stop;
  try {
    for (let round = 0; ; round++) {
      try {
        const ticket = await join(claim, { ttlSeconds: options.ttlSeconds, signal });
        return ticket.isFirst ? ticket : await keepAlive(waitForTurn(claim, ticket, signal));
      } catch (error) {
        signal.throwIfAborted();
        const isUnreachable = !hasReachedStore && round === 0 && hasCode(error, "connection");
        if (isUnreachable || error instanceof GuardLost || !(isPassing(error) || hasCode(error, "lost"))) {
          throw error;
        }
        await keepAlive(backOff(round, { endsAt: NEVER, signal }));
      }
    }
  } finally {
    timer.cancel();
    stop.abort(null);
  }
}

/** Each waiter watches only the key before its own, so a release wakes one waiter. Leaves the queue if it fails. */
async function waitForTurn({ core, queue }: Claim, ticket: Ticket, given: AbortSignal): Promise<Ticket> {
  const { lease, key, fence } = ticket;
  const stop = linkedTo(given, lease.signal);
  const { signal } = stop;
  const before = { ...queue, ...OLDEST, sortOrder: SORT_ORDER.descend, maxCreateRevision: fence - 1 };
  const request = { compare: [createdAt(key, fence)], success: [{ requestRange: before }] };
  try {
    for (;;) {
      const { succeeded, responses, header } = await insist(() => core.caller.read(KV.txn, request, { signal }), { endsAt: NEVER, signal });
      if (!succeeded) {
        lease.lose("its key was deleted");
      }
      lease.signal.throwIfAborted();
      const predecessor = waiterIn(responses[0]);
      if (predecessor === undefined) {
        return ticket;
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

/** The key that a read of the queue found. One without a lease is somebody's data: it never expires, so the wait would never end. */
function waiterIn(response: ResponseOp | undefined): KeyValue | undefined {
  const pair = response?.responseRange?.kvs[0];
  if (pair?.lease === 0n) {
    const message = `the key '${asBuffer(pair.key)}' would hold this lock for ever; choose a name with no data under NAME/`;
    throw new StoreError(message, { code: "refused" }, { code: DATA_IN_QUEUE });
  }
  return pair;
}
