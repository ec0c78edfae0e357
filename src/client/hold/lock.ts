/** The three ways to take a lock. It must never give a lock back while the user's work may still run. */
import type { HoldOptions, Lock } from "../api.ts";
import { boundsOf, type Caller } from "../calls/caller.ts";
import { messageOf } from "../checks.ts";
import { StoreError } from "../error.ts";
import { mayPass } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { insist, keepAlive, waitFor } from "../waiting.ts";
import { KV } from "../wire/etcd.ts";
import { acquire, claimOf, join, lockOf, waitingClaimOf } from "./queue.ts";

/** Long enough for an election or a restart. Without a bound, finished work could wait for the whole of a long lease. */
const CONFIRM_MS = 10_000;

/** See `Store.lock`. */
export async function lock<V>(scope: Scope<V>, name: string, options: HoldOptions): Promise<Lock> {
  return lockOf(await acquire(waitingClaimOf(scope, "lock", name), options));
}

/** See `Store.tryLock`. */
export async function tryLock<V>(scope: Scope<V>, name: string, options: HoldOptions): Promise<Lock | undefined> {
  const bounds = boundsOf(options);
  const ticket = await join(claimOf(scope, name), { ...options, ...bounds });
  if (ticket.isFirst) {
    return lockOf(ticket);
  }
  await waitFor(bounds, (wake) => void ticket.lease.release().then(wake));
  bounds.signal?.throwIfAborted();
  return undefined;
}

/** See `Store.lock` with work. */
export async function withLock<V, T>(scope: Scope<V>, name: string, work: (lock: Lock) => Promise<T>, options: HoldOptions): Promise<T> {
  const ticket = await acquire(waitingClaimOf(scope, "lock", name), options);
  const { lease } = ticket;
  const held = lockOf(ticket, options.signal);
  let fate = "was lost before the work was done";
  const run = async (): Promise<T> => {
    const value = await work(held);
    fate = held.signal.aborted ? fate : "could not be confirmed after the work";
    await confirm(scope.core.caller, held).catch((error: unknown) => held.signal.aborted || lease.lose(messageOf(error)));
    return value;
  };
  const [result] = await keepAlive(Promise.allSettled([run()]));
  const wasAborted = options.signal?.aborted === true;
  await lease.release();
  if (wasAborted) {
    throw options.signal?.reason;
  }
  if (!lease.isReleased) {
    const message = `the lock '${name}' ${fate}: ${messageOf(lease.signal.reason)}`;
    throw new StoreError(message, { code: "lost", outcome: "unknown" }, result.status === "rejected" ? result.reason : undefined);
  }
  if (result.status === "rejected") {
    throw result.reason;
  }
  return result.value;
}

/** Rejects unless the store still has the holder's key. The news of a revoke may be on its way, or stuck at a silent server. */
export async function confirm(caller: Caller, { keyBytes: key, fence, signal }: Lock): Promise<void> {
  const bounds = { endsAt: runtime.steadyMs() + CONFIRM_MS, signal };
  const { kvs } = await keepAlive(insist(() => caller.read(KV.range, { key, keysOnly: true }, { signal }), bounds, mayPass));
  if (kvs[0]?.createRevision !== fence) {
    throw new StoreError("its key was deleted", { code: "lost" });
  }
}
