/** What a program does while it holds a lock, a term or a lease, and what it may rely on meanwhile. */
import type { Held, HoldOptions, Lock } from "../../../src/client/index.ts";
import type { Actor } from "../actor.ts";
import { PROMPT_MS } from "../weather.ts";
import { keyOf, type Version } from "../world/history.ts";
import { describe } from "./call.ts";
import { write } from "./write.ts";
import { KEYS } from "./writers.ts";

const WARNS = "a signal aborts before its lease can expire";

/** `key` has the lease. `from` is the time of the call that gave it. */
export type Holding = { readonly held: Held; readonly key: string; readonly from: number; readonly options: HoldOptions };

export function holdOptions(actor: Actor): HoldOptions {
  return { ...actor.bounds(), ttlSeconds: actor.pick([undefined, 2, 3, 5]) };
}

/** Whether nothing has happened that may cost the lease. Only the default TTL is long enough for any failover. */
export function mustBeKept({ stage, weather, isClosed }: Actor, { held, from, options }: Holding): boolean {
  const isReachable = options.ttlSeconds === undefined && weather.timeoutMs >= 5000 ? weather.canFailOver(from) : weather.isCalm(from);
  return isReachable && !isClosed && !stage.revoked.has(held.lease) && options.signal?.aborted !== true;
}

/** Looks at the signal for `ms`, or until it aborts. */
export async function keep(actor: Actor, holding: Holding, ms: number): Promise<void> {
  const { history, weather, now: since } = actor;
  const { held, key } = holding;
  const { signal } = held;
  await actor.poll(ms, () => {
    const gone = history.deletion(key);
    if (gone !== undefined && history.expired.has(held.lease)) {
      // Only the getter can notice a pause.
      actor.demand(WARNS, (weather.hasRun(holding.from) ? signal : held.signal).aborted, `${key} has expired`);
    } else if (gone !== undefined && "fence" in held) {
      const due = weather.dueRevision(since, history.compacted && weather.timeoutMs);
      actor.demand("a holder is told of a revoke", signal.aborted || gone.revision > due, `${key} is gone`);
    }
    actor.demand("a lease is kept while a quorum answers", !signal.aborted || !mustBeKept(actor, holding), describe(signal.reason));
    return !signal.aborted;
  });
}

/** Checks that the lock or term `name` is ours, and works under it. */
export async function work(actor: Actor, name: string, given: Lock, call: Pick<Holding, "from" | "options">): Promise<Holding> {
  const { history } = actor;
  const lock = actor.use("Lock", given);
  const holding = { ...call, held: actor.use("Held", given), key: keyOf(lock.keyBytes) };
  const { key } = holding;
  actor.granted.add(lock.lease);
  actor.say(`holds ${key}`);
  actor.demand(
    "a lock has one holder",
    history.some(history.revisionAt(call.from), (revision) => history.holder(name, revision)?.key === key),
    key,
  );
  actor.demand(
    "a fence is higher for each later holder",
    history.of(key).some(({ entry }) => entry?.createRevision === lock.fence),
    key,
  );
  await keep(actor, holding, actor.pick([0, 0, 300, 300, 2000, 10_000]));
  if (!actor.isClosed && actor.chance(0.8)) {
    await (actor.chance(0.6) ? putPlainly(actor, given, key) : putGuarded(actor, given, key));
  }
  return holding;
}

/** Follows a release that began at `from`. */
export function demandFreed(actor: Actor, { key, held, from: heldFrom }: Holding, from: number): void {
  const { weather } = actor;
  actor.demand(WARNS, held.signal.aborted, `${key} is released`);
  actor.process.after(actor.isClosed ? PROMPT_MS : 0, () => {
    const canFailOver = !actor.isClosed && weather.timeoutMs >= 5000 && weather.canFailOver(from);
    if (
      (canFailOver || weather.isCalm(actor.isClosed ? heldFrom : from)) &&
      !weather.had(heldFrom, "restore", "force") &&
      !weather.had(from, "fence")
    ) {
      actor.demand("a release frees at once", actor.history.entry(key) === undefined, `${key} is still there`);
    }
  });
}

/** The work gives up on this write soon, leaves it to the lock's signal, or does not await it. */
async function putPlainly(actor: Actor, lock: Lock, lockKey: string): Promise<void> {
  const { history, stage } = actor;
  const [key, options] = [actor.pick(KEYS), actor.pick([{ timeoutMs: 400 }, { timeoutMs: 600 }, { signal: lock.signal }, {}])];
  const onApplied = ({ revision }: Version): void => {
    const gone = history.deletion(lockKey);
    if (gone?.isRestored === false && !history.expired.has(lock.lease) && !stage.revoked.has(lock.lease) && !stage.plan.etcdVersion) {
      actor.demand(
        "a release shuts out doubtful writes",
        revision < gone.revision,
        `revision ${revision} follows the release of ${lockKey}`,
      );
    }
  };
  const written = write(actor, { name: "put under a lock", key, options }, (mint) => actor.store.put(key, mint(onApplied), options));
  await ("signal" in options ? actor.sleep(actor.pick([0, 300])) : "timeoutMs" in options && written);
}

async function putGuarded(actor: Actor, lock: Lock, lockKey: string): Promise<void> {
  const { history, store } = actor;
  const [key, options] = [actor.pick(KEYS), actor.bounds()];
  const explains = (code: string): boolean => code === "lost" && history.deletion(lockKey) !== undefined;
  await write(actor, { name: "guarded put", key, options, takes: "many", explains }, async (mint) => {
    const value = mint(({ revision }) =>
      actor.demand("require keeps out a holder that lost its lock", history.entry(lockKey, revision) !== undefined, `revision ${revision}`),
    );
    if (actor.chance(0.5)) {
      const done = await store.txn((step) => ({ if: [actor.use("Planner", step).held(lock)], do: [step.put(key, value)] }), options);
      return done.succeeded ? done.revision : undefined;
    }
    return await store.transact((tx) => {
      actor.use("Transaction", tx).require(lock);
      tx.put(key, value);
      return true as const;
    }, options);
  });
}
