/** Writes of one key: plain, conditional, and read-modify-write. */

import type { PutOptions, Revision } from "../api.js";
import { boundsOf } from "../calls/caller.js";
import { Turnstile } from "../calls/turnstile.js";
import { checkWhole, invalid, isPromise } from "../checks.js";
import type { Core } from "../core.js";
import { StoreError } from "../error.js";
import { warnOnce } from "../fields.js";
import { runtime } from "../runtime.js";
import { leaseIdOf, type Scope } from "../scope.js";
import { type Bounds, backOff, keepAlive } from "../waiting.js";
import { writtenAt } from "../wire/compares.js";
import { type Compare, type KeyValue, KV, type RequestOp, type TxnRequest, type TxnResponse } from "../wire/etcd.js";
import { idOf } from "../wire/keys.js";
import type { Method } from "../wire/protobuf.js";

/** A key with its value, as stored. */
type Pair = { readonly key: Uint8Array; readonly value: Uint8Array };

/**
 * A call without its own timeout goes on for at least this many conflicts, however slow the store is: each one is another writer's
 * success. Among N writers a call loses about N times. The bound ends a transaction that conflicts with its own side effects.
 */
const CONFLICTS_MAX = 1000;

/** See `Store.put`. */
export async function put(core: Core, { key, value }: Pair, options: PutOptions): Promise<Revision> {
  return (await writeWithLease(core, KV.put, (lease) => ({ key, value, lease }), options)).header.revision;
}

/** Puts if `condition` holds; undefined if it does not. */
export async function putIf(core: Core, condition: Compare, pair: Pair, options: PutOptions): Promise<Revision | undefined> {
  const requestWith = (lease: bigint): TxnRequest => ({ compare: [condition], success: [{ requestPut: { ...pair, lease } }] });
  const { succeeded, header } = await writeWithLease(core, KV.txn, requestWith, options);
  return succeeded ? header.revision : undefined;
}

/** See `Store.update`. */
export async function update<V, R extends V | undefined>(
  scope: Scope<V>,
  key: Uint8Array,
  change: (current: V | undefined) => R,
  options: PutOptions,
): Promise<R> {
  const { core } = scope;
  const bounds = boundsOf(options);
  const work = async (turn: Bounds): Promise<R> => {
    let current = (await core.caller.read(KV.range, { key }, bounds)).kvs[0];
    for (let conflicts = 1; ; conflicts++) {
      const given = current && scope.decode(current);
      const next = change(given);
      if (isPromise(next)) {
        next.catch(() => undefined); // the error below takes its place
        throw invalid("the result of the update function", "a promise", "a value; use transact to await inside");
      }
      if (next === undefined && current !== undefined && wasChanged(scope, current, given)) {
        warnOnce("the function of update changed its argument and returned undefined, which deletes the key; return the new value");
      }
      const value = next === undefined ? undefined : scope.encode(key, next);
      const { succeeded, responses } = await swap(core, { key, current, value }, options, bounds);
      if (succeeded) {
        return next;
      }
      const hasPaused = await afterConflict(conflicts, bounds, turn.endsAt);
      current = (hasPaused ? await core.caller.read(KV.range, { key }, bounds) : responses[0]?.responseRange)?.kvs[0];
    }
  };
  const id = idOf(key);
  const queue = core.updates.get(id) ?? new Turnstile(1);
  core.updates.set(id, queue);
  try {
    return await core.caller.startWait.run(() => queue.run(work, bounds, core.caller.settings.timeoutMs), bounds);
  } finally {
    if (queue.isIdle && core.updates.get(id) === queue) {
      core.updates.delete(id);
    }
  }
}

/** Whether `given`, which was decoded from `pair`, is different by now. */
function wasChanged<V>(scope: Scope<V>, pair: KeyValue, given: V | undefined): boolean {
  return !process.getBuiltinModule("node:util").isDeepStrictEqual(given, scope.decode(pair));
}

/**
 * Follows a write that another client got ahead of, for the `conflicts`th time. Resolves with whether it paused. A writer that pauses
 * likely loses again, so pauses come only after 2, 4, 8, ... conflicts: the longer a call has waited, the better its chance.
 */
export async function afterConflict(conflicts: number, bounds: Bounds, patientUntil: number): Promise<boolean> {
  const pauses = conflicts > 1 && Number.isInteger(Math.log2(conflicts));
  if (pauses) {
    await keepAlive(backOff(0, bounds));
  }
  bounds.signal?.throwIfAborted();
  if (runtime.steadyMs() >= (conflicts < CONFLICTS_MAX ? bounds.endsAt : patientUntil)) {
    const message = `other clients changed the same keys ${conflicts} times in a row; raise timeoutMs or take a lock`;
    throw new StoreError(message, { code: "busy" });
  }
  return pauses;
}

type Swap = { readonly key: Uint8Array; readonly current: KeyValue | undefined; readonly value: Uint8Array | undefined };

/** Writes or deletes the key if it is still `current`, and reads it if not. */
function swap(core: Core, { key, current, value }: Swap, options: PutOptions, bounds: Bounds): Promise<TxnResponse> {
  const compare = [writtenAt(key, current?.modRevision ?? 0)];
  const requestOf = (step: RequestOp): TxnRequest => ({ compare, success: [step], failure: [{ requestRange: { key } }] });
  if (value === undefined) {
    return core.caller.write(KV.txn, requestOf({ requestDeleteRange: { key } }), bounds);
  }
  if (current !== undefined && options.lease === undefined) {
    return core.caller.write(KV.txn, requestOf({ requestPut: { key, value, ignoreLease: true } }), bounds);
  }
  return writeWithLease(core, KV.txn, (lease) => requestOf({ requestPut: { key, value, lease } }), { ...options, ...bounds });
}

/** Writes with the lease that the options ask for. */
function writeWithLease<I, O>(core: Core, method: Method<I, O>, requestWith: (lease: bigint) => I, options: PutOptions): Promise<O> {
  const { lease, ttlSeconds } = options;
  const bounds = boundsOf(options);
  if (ttlSeconds === undefined) {
    return core.caller.write(method, requestWith(leaseIdOf(lease)), bounds);
  }
  if (lease !== undefined) {
    throw invalid("ttlSeconds", ttlSeconds, "either lease or ttlSeconds, not both");
  }
  return core.ttlLeases.write(method, requestWith, checkWhole("ttlSeconds", ttlSeconds, 1), bounds);
}
