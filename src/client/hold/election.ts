/** Elections: a lock whose key carries a value. A term must never begin before the loop body of the one before has ended. */
import type { Entry, HoldOptions, ReadOptions, RequestOptions, Term } from "../api.ts";
import { boundsOf } from "../calls/caller.ts";
import { bytes } from "../codecs.ts";
import { StoreError } from "../error.ts";
import { Patience } from "../outlast.ts";
import { Scope } from "../scope.ts";
import { readRange } from "../store/reads.ts";
import { putIf } from "../store/writes.ts";
import { keepAlive, NEVER, waitFor } from "../waiting.ts";
import { Mirror } from "../watch/mirror.ts";
import { createdAt } from "../wire/compares.ts";
import { acquire, lockOf, OLDEST, queueOf, waitingClaimOf } from "./queue.ts";

/** See `Store.elect`. */
export async function* elect<V>(scope: Scope<V>, name: string, value: V, options: HoldOptions): AsyncGenerator<Term<V>, never> {
  const claim = { ...waitingClaimOf(scope, "election", name), value: scope.encode(queueOf(scope, name).key, value) };
  for (;;) {
    const ticket = await acquire(claim, options);
    const { lease, key, fence } = ticket;
    const lock = lockOf(ticket, options.signal);
    const proclaim = async (next: V): Promise<void> => {
      if ((await putIf(scope, createdAt(key, fence), { key, value: scope.encode(key, next) }, { lease: lock })) === undefined) {
        lease.lose("its key was deleted");
        throw new StoreError(`the term in the election '${name}' is over`, { code: "lost" });
      }
    };
    void keepAlive(waitFor({ endsAt: NEVER, signal: lock.signal }));
    try {
      yield Object.assign(lock, { proclaim });
    } finally {
      await lease.release();
    }
  }
}

/** See `Store.leader`. */
export async function readLeader<V>(scope: Scope<V>, name: string, options: ReadOptions): Promise<V | undefined> {
  const [pair] = (await readRange(scope.core.caller, { ...queueOf(scope, name), ...OLDEST }, options)).kvs;
  return pair === undefined || pair.lease === 0n ? undefined : scope.decode(pair);
}

/** See `Store.leaders`. */
export async function* followLeaders<V>(scope: Scope<V>, name: string, options: RequestOptions): AsyncGenerator<V | undefined, never> {
  const bounds = boundsOf(options);
  // As bytes, because a candidate counts even if the codec refuses its value.
  const open = () => Mirror.open(new Scope(scope.core, scope.prefix, bytes), queueOf(scope, name), bounds);
  const mirror = await keepAlive(new Patience(scope.core, `the observer of the election '${name}'`).start(open, bounds));
  try {
    for (;;) {
      const leader = leaderOf(mirror);
      yield leader && scope.decode({ key: leader.keyBytes, value: leader.value, modRevision: leader.revision });
      await mirror.until(() => leaderOf(mirror) !== leader, { endsAt: NEVER, signal: options.signal });
    }
  } finally {
    mirror.close();
  }
}

/** A key without a lease is no candidate. Nobody leads while it is the oldest, because all candidates wait for it. */
function leaderOf<V>(mirror: Mirror<V>): Entry<V> | undefined {
  const oldest = oldestOf(mirror);
  return oldest?.lease === undefined ? undefined : oldest;
}

function oldestOf<V>({ entries }: Mirror<V>): Entry<V> | undefined {
  const ageOf = (entry: Entry<V> | undefined): number => entry?.createRevision ?? NEVER;
  return [...entries.values()].reduce((oldest, entry) => (ageOf(entry) < ageOf(oldest) ? entry : oldest), undefined);
}
