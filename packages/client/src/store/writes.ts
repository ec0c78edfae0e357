/** Writes of one key: plain, conditional, and read-modify-write. */
import type { PutOptions, Revision } from "../api.js";
import { boundsOf } from "../calls/caller.js";
import { Turnstile } from "../calls/turnstile.js";
import { checkWhole, invalid } from "../checks.js";
import type { Core } from "../core.js";
import { StoreError } from "../error.js";
import { leaseIdOf, type Scope } from "../scope.js";
import { type Bounds, backOff, keepAlive } from "../waiting.js";
import { writtenAt } from "../wire/compares.js";
import { type Compare, type KeyValue, KV, type RequestOp, type TxnResponse } from "../wire/etcd.js";
import { idOf } from "../wire/keys.js";

/** A key with its value, as stored. */
type Pair = { readonly key: Uint8Array; readonly value: Uint8Array };

/** So many conflicts are tried again at once. After that, pauses let the writers take turns. */
const QUICK_RETRIES = 2;

/** See `Store.put`. */
export async function put(core: Core, { key, value }: Pair, options: PutOptions): Promise<Revision> {
  const bounds = boundsOf(options);
  return (await withLease(core, options, bounds, (lease) => core.caller.write(KV.put, { key, value, lease }, bounds))).header.revision;
}

/** Puts if `condition` holds; undefined if it does not. */
export async function putIf(core: Core, condition: Compare, pair: Pair, options: PutOptions): Promise<Revision | undefined> {
  const bounds = boundsOf(options);
  const { succeeded, header } = await withLease(core, options, bounds, (lease) =>
    core.caller.write(KV.txn, { compare: [condition], success: [{ requestPut: { ...pair, lease } }] }, bounds),
  );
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
    for (let conflicts = 0; ; conflicts++) {
      const next = change(current && scope.decode(current));
      if (next instanceof Promise) {
        next.catch(() => undefined); // the error below takes its place
        throw invalid("the result of the update function", "a promise", "a value; use transact to await inside");
      }
      const value = next === undefined ? undefined : scope.encode(key, next);
      const { succeeded, responses } = await swap(core, { key, current, value }, options, bounds);
      if (succeeded) {
        return next;
      }
      const hasPaused = await afterConflict(conflicts, turn);
      current = (hasPaused ? await core.caller.read(KV.range, { key }, bounds) : responses[0]?.responseRange)?.kvs[0];
    }
  };
  const id = idOf(key);
  const queue = core.updates.get(id) ?? new Turnstile(1);
  core.updates.set(id, queue);
  try {
    return await queue.run(work, bounds, core.caller.settings.timeoutMs);
  } finally {
    if (queue.isIdle && core.updates.get(id) === queue) {
      core.updates.delete(id);
    }
  }
}

/** Follows a write that another client got ahead of. Resolves with whether it paused, and rejects with `busy` if the time is over. */
export async function afterConflict(earlierConflicts: number, bounds: Bounds): Promise<boolean> {
  const pauses = earlierConflicts >= QUICK_RETRIES;
  if (pauses) {
    await keepAlive(backOff(0, bounds));
  }
  bounds.signal?.throwIfAborted();
  if (performance.now() >= bounds.endsAt) {
    const message = `other clients changed the same keys ${earlierConflicts + 1} times in a row; raise timeoutMs or take a lock`;
    throw new StoreError(message, { code: "busy" });
  }
  return pauses;
}

type Swap = { readonly key: Uint8Array; readonly current: KeyValue | undefined; readonly value: Uint8Array | undefined };

/** Writes or deletes the key if it is still `current`, and reads it if not. */
function swap(core: Core, { key, current, value }: Swap, options: PutOptions, bounds: Bounds): Promise<TxnResponse> {
  const compare = [writtenAt(key, current?.modRevision ?? 0)];
  const write = (step: RequestOp): Promise<TxnResponse> =>
    core.caller.write(KV.txn, { compare, success: [step], failure: [{ requestRange: { key } }] }, bounds);
  if (value === undefined) {
    return write({ requestDeleteRange: { key } });
  }
  if (current !== undefined && options.lease === undefined) {
    return write({ requestPut: { key, value, ignoreLease: true } });
  }
  return withLease(core, options, bounds, (lease) => write({ requestPut: { key, value, lease } }));
}

/** Runs `write` with the lease that the options ask for. */
function withLease<T>(core: Core, { lease, ttlSeconds }: PutOptions, bounds: Bounds, write: (lease: bigint) => Promise<T>): Promise<T> {
  if (ttlSeconds === undefined) {
    return write(leaseIdOf(lease));
  }
  if (lease !== undefined) {
    throw invalid("ttlSeconds", ttlSeconds, "either lease or ttlSeconds, not both");
  }
  return core.ttlLeases.use(checkWhole("ttlSeconds", ttlSeconds, 1), bounds, write);
}
