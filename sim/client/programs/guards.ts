/** A program that writes through the guarded view of a lock or a term, and goes on when that is gone. */
import { DELETE, type Lock, type RequestOptions, type Store } from "../../../src/client/index.ts";
import { range } from "../../scenario/random.ts";
import type { Actor } from "../actor.ts";
import { keyOf } from "../world/history.ts";
import { call } from "./call.ts";

const KEY = "key";

/** `plain` is the same view without the guard. */
type Way = (guarded: Store<string>, options: RequestOptions, plain: Store<string>) => Promise<unknown>;
const WAYS: ReadonlyArray<readonly [string, Way]> = [
  ["put", (view, options) => view.put(KEY, "", options)],
  ["create", (view, options) => view.namespace("new/").create(KEY, "", options)],
  ["delete", (view, options) => view.delete(KEY, options)],
  ["update", (view, options) => view.update(KEY, (value) => (value === undefined ? "" : DELETE), options)],
  ["do", (view, options) => view.txn((step) => ({ if: [], do: [step.put(KEY, "")] }), options)],
  ["else", (view, options) => view.txn((step) => ({ if: [step.exists("none")], do: [], else: [step.put(KEY, "")] }), options)],
  ["step.in", (view, options, plain) => plain.txn((step) => ({ if: [], do: [step.in(view).put(KEY, "")] }), options)],
  ["transact", (view, options) => view.transact((tx) => tx.put(KEY, ""), options)],
  ["tx.in", (view, options, plain) => plain.transact((tx) => tx.in(view).put(KEY, ""), options)],
  ["add", (view, options) => view.queue("queue").add("", options)],
  ["tx.add", (view, options, plain) => plain.transact((tx) => tx.add(view.queue("queue"), ""), options)],
];

export async function writeGuarded(actor: Actor): Promise<void> {
  const name = `guards/${actor.stage.unique()}`;
  const options = { ttlSeconds: actor.pick([undefined, 2, 3]) };
  await call(actor, { name: `hold ${name}`, options: {}, takes: "work", outlasts: true }, async () => {
    if (actor.chance(0.5)) {
      return await writeUnder(actor, await actor.store.lock(name, options));
    }
    for await (const term of actor.store.elect(name, "", options)) {
      return await writeUnder(actor, term);
    }
  });
}

async function writeUnder(actor: Actor, lock: Lock): Promise<void> {
  const { history, stage } = actor;
  const [lockKey, prefix] = [keyOf(lock.keyBytes), `guarded/${stage.unique()}/`];
  const plain = actor.store.namespace(prefix);
  const guarded = actor.use("Lock", lock).guard(plain);
  const explains = (code: string): boolean => code === "lost" && history.deletion(lockKey) !== undefined;
  const writeOnce = async (): Promise<void> => {
    const [[name, run], options] = [actor.pick(WAYS), actor.bounds()];
    await call(actor, { name: `guarded ${name}`, options, takes: "many", isWrite: true, explains }, () => run(guarded, options, plain));
  };
  stage.atEnd.push(() => {
    for (const { key, revision } of history.under(prefix).filter(({ isRestored }) => !isRestored)) {
      const isHeld = history.entry(lockKey, revision)?.createRevision === lock.fence;
      actor.demand("a guarded view writes nothing once its lock is gone", isHeld, `${key} is written at revision ${revision}`);
    }
  });
  for (const _ of range(2)) {
    await actor.poll(actor.pick([0, 300, 2000]), () => true);
    await writeOnce();
  }
  await (actor.isClosed || lock.release());
  await writeOnce();
}
