/** Writes of one key: plain, conditional, and read-modify-write. */

import type { PutOptions, RequestOptions, Revision } from "../api.ts";
import { boundsOf, type CallOptions } from "../calls/caller.ts";
import { Turnstile } from "../calls/turnstile.ts";
import { invalid, isPromise } from "../checks.ts";
import { DELETE } from "../deletion-mark.ts";
import { StoreError } from "../error.ts";
import { runtime } from "../runtime.ts";
import { lifetimeOf, type Scope } from "../scope.ts";
import { type Bounds, backOff, keepAlive } from "../waiting.ts";
import { writtenAt } from "../wire/compares.ts";
import { type Compare, type KeyValue, KV, type TxnResponse } from "../wire/etcd.ts";
import { idOf, type Span } from "../wire/keys.ts";
import { commit, type Operation, type Writer } from "./commit.ts";

/** A key with its value, as stored. */
type Pair = { readonly key: Uint8Array; readonly value: Uint8Array };

/**
 * A call without its own timeout goes on for at least this many conflicts, however slow the store is: each one is another writer's
 * success. Among N writers a call loses about N times. The bound ends a transaction that conflicts with its own side effects.
 */
const CONFLICTS_MAX = 1000;

/** See `Store.put`. */
export async function put(writer: Writer, { key, value }: Pair, options: PutOptions & CallOptions): Promise<Revision> {
  const requestPut = { key, value, ...lifetimeOf(options) };
  const answer =
    writer.guards.length === 0
      ? writer.core.ttlLeases.write(KV.put, requestPut, [requestPut], options)
      : commit(writer, { success: [{ requestPut }] }, options);
  return (await answer).header.revision;
}

/** Deletes a key or a range, and resolves with the number of keys that there were. */
export async function remove(writer: Writer, span: Span, options: RequestOptions): Promise<number> {
  if (writer.guards.length === 0) {
    return (await writer.core.caller.write(KV.deleteRange, span, options)).deleted;
  }
  const { responses } = await commit(writer, { success: [{ requestDeleteRange: span }] }, options);
  return responses[0]?.responseDeleteRange?.deleted ?? 0;
}

/** Puts if `condition` holds; undefined if it does not. */
export async function putIf(writer: Writer, condition: Compare, pair: Pair, options: PutOptions): Promise<Revision | undefined> {
  const success = [{ requestPut: { ...pair, ...lifetimeOf(options) } }];
  const { succeeded, header } = await commit(writer, { compare: [condition], success }, options);
  return succeeded ? header.revision : undefined;
}

/** See `Store.replace`. An entry does not hold its stored form, so that is read for a codec that needs it. */
export async function replace<V>(
  scope: Scope<V>,
  { key, revision }: { readonly key: Uint8Array; readonly revision: Revision },
  value: V,
  options: PutOptions,
): Promise<Revision | undefined> {
  const bounded = { ...options, ...boundsOf(options) };
  let stored: Uint8Array | undefined;
  if (scope.codec.revise !== undefined) {
    const [current] = (await scope.core.caller.read(KV.range, { key }, bounded)).kvs;
    if ((current?.modRevision ?? 0) !== revision) {
      return undefined;
    }
    stored = current?.value;
  }
  return await putIf(scope, writtenAt(key, revision), { key, value: scope.encode(key, value, stored) }, bounded);
}

/** See `Store.update`. Resolves with what `change` returned last. */
export async function update<V, R extends V | typeof DELETE>(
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
      const next = checkResult(change(current && scope.decode(current)));
      const value = next === DELETE ? undefined : scope.encode(key, next as V, current?.value);
      const { succeeded, responses } = await swap(scope, { key, current, value }, options, bounds);
      if (succeeded) {
        return next;
      }
      const hasPaused = await afterConflict(conflicts, bounds, turn.endsAt);
      current = (hasPaused ? await core.caller.read(KV.range, { key }, bounds) : responses[0]?.responseRange)?.kvs[0];
    }
  };
  const id = idOf(key);
  const queue = core.updates.getOrInsertComputed(id, () => new Turnstile(1));
  try {
    return await core.caller.startWait.run(() => queue.run(work, bounds, core.caller.settings.timeoutMs), bounds);
  } finally {
    if (queue.isIdle && core.updates.get(id) === queue) {
      core.updates.delete(id);
    }
  }
}

/** Returns the result of an update function, unless it shows a mistake. */
function checkResult<R>(next: R): R {
  const name = "the result of the update function";
  if (isPromise(next)) {
    next.catch(() => undefined); // the error below takes its place
    throw invalid(name, "a promise", "a value; use transact to await inside");
  }
  if (next === undefined) {
    throw invalid(name, next, "the new value, or the client's export DELETE to delete the key");
  }
  return next;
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
function swap(writer: Writer, { key, current, value }: Swap, options: PutOptions, bounds: Bounds): Promise<TxnResponse> {
  const lifetime = current !== undefined && options.lease === undefined ? { ignoreLease: true } : lifetimeOf(options);
  const step: Operation = value === undefined ? { requestDeleteRange: { key } } : { requestPut: { key, value, ...lifetime } };
  const compare = [writtenAt(key, current?.modRevision ?? 0)];
  return commit(writer, { compare, success: [step], failure: [{ requestRange: { key } }] }, bounds);
}
