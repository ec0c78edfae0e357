/** Elections: a lock whose key carries a value. A term must never begin before the loop body of the one before has ended. */
import type { Entry, HoldOptions, ReadOptions, RequestOptions, Term } from "../api.js";
import { bytes } from "../codecs.js";
import { StoreError } from "../error.js";
import { Scope } from "../scope.js";
import { readRange } from "../store/reads.js";
import { putIf } from "../store/writes.js";
import { keepAlive, NEVER, waitFor } from "../waiting.js";
import { Mirror } from "../watch/mirror.js";
import { createdAt } from "../wire/compares.js";
import { acquire, claimOf, lockOf, OLDEST, queueOf } from "./queue.js";

/** See `Store.elect`. */
export async function* elect<V>(scope: Scope<V>, name: string, value: V, options: HoldOptions): AsyncGenerator<Term<V>, never> {
  const claim = { ...claimOf(scope, name), value: scope.encode(queueOf(scope, name).key, value) };
  for (let isFirst = true; ; isFirst = false) {
    const ticket = await acquire(claim, options, !isFirst);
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
  return pair && scope.decode(pair);
}

/** See `Store.leaders`. */
export async function* followLeaders<V>(scope: Scope<V>, name: string, options: RequestOptions): AsyncGenerator<V | undefined, never> {
  // As bytes, because a candidate counts even if the codec refuses its value.
  const mirror = await Mirror.open(new Scope(scope.core, scope.prefix, bytes), queueOf(scope, name), options);
  try {
    for (;;) {
      const leader = oldestOf(mirror);
      yield leader && scope.decode({ key: leader.keyBytes, value: leader.value, modRevision: leader.revision });
      await mirror.until(() => oldestOf(mirror) !== leader, { endsAt: NEVER, signal: options.signal });
    }
  } finally {
    mirror.close();
  }
}

function oldestOf<V>({ entries }: Mirror<V>): Entry<V> | undefined {
  const ageOf = (entry: Entry<V> | undefined): number => entry?.createRevision ?? NEVER;
  return [...entries.values()].reduce((oldest, entry) => (ageOf(entry) < ageOf(oldest) ? entry : oldest), undefined);
}
