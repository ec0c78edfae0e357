/** Programs that write. Each function makes one round. */
import { json, type StoreErrorCode } from "../../../src/client/index.ts";
import type { Actor } from "../actor.ts";
import { textOf } from "../world/history.ts";
import { LISTED } from "../world/operator.ts";
import { call } from "./call.ts";
import { write } from "./write.ts";

/** Few, so that writers meet. */
export const KEYS = ["data/a", "data/b", "data/c"];
const CONDITION = "a conditional write obeys its condition";
export const isContention = (code: StoreErrorCode): boolean => code === "busy";

export async function put(actor: Actor, options = actor.bounds()): Promise<void> {
  const key = actor.pick(actor.chance(0.7) ? KEYS : [...LISTED.slice(0, 3), ...LISTED.slice(-3)]);
  await write(actor, { name: "put", key, options }, (mint) => actor.store.put(key, mint(), options));
}

/** Puts right after it has given a put up, while an older one waits on or is aborted in the same turn. */
export async function overtake(actor: Actor): Promise<void> {
  const stop = new AbortController();
  const older = put(actor, { timeoutMs: actor.pick([undefined, 20_000]), signal: stop.signal });
  await put(actor, { timeoutMs: actor.pick([400, 600]) });
  if (actor.chance(0.4)) {
    stop.abort("replaced by a later put");
  }
  await Promise.all([older, put(actor, {})]);
}

export async function putIf(actor: Actor): Promise<void> {
  const { store, history } = actor;
  const key = actor.pick(KEYS);
  const read = await call(actor, { name: "entry", options: {} }, () => store.entry(key));
  if (!read.ok) {
    return;
  }
  await actor.sleep(actor.pick([0, 300]));
  const [seen, options, name] = [read.value, actor.bounds(), actor.pick(["create or replace", "txn"])];
  const holds = (revision: number): boolean => history.entry(key, revision)?.revision === seen?.revision;
  const result = await write(actor, { name, key, options }, async (mint) => {
    const value = mint(({ revision }) => actor.demand(CONDITION, holds(revision - 1), `${name} writes revision ${revision}`));
    if (name !== "txn") {
      return await (seen === undefined ? store.create(key, value, options) : store.replace(seen, value, options));
    }
    const done = await actor.use("Store", actor.db).txn((outer) => {
      const step = actor.use("Planner", actor.use("Planner", outer).in(store));
      const same = seen && (actor.chance(0.5) ? step.unchanged(seen) : step.has(key, seen.value));
      return {
        if: same === undefined ? [step.absent(key)] : [step.exists(key), same],
        do: [step.put(key, value), step.delete("data/d"), step.get(key)],
        else: [step.getAll({ prefix: key })],
      };
    }, options);
    const found = done.succeeded ? done.results[2] : done.results[0][0];
    actor.demand(CONDITION, textOf(found) === textOf(history.entry(key, done.revision)), `txn reads ${textOf(found)}`);
    return done.succeeded ? done.revision : undefined;
  });
  if (result.ok && result.value === undefined) {
    actor.demand(
      CONDITION,
      history.some(result.floor, (revision) => !holds(revision)),
      `${name} of ${key} fails without a rival`,
    );
  }
}

export async function remove(actor: Actor): Promise<void> {
  const { store, history } = actor;
  const [key, options] = [actor.pick(KEYS), actor.bounds()];
  const result = await call(actor, { name: `delete ${key}`, options, isWrite: true }, async () =>
    actor.chance(0.5) ? await store.delete(key, options) : (await store.deleteRange({ prefix: key }, options)) > 0,
  );
  if (result.ok) {
    const isDeleted = history.of(key).some(({ revision, entry }) => revision > result.floor && entry === undefined);
    const wasAbsent = history.some(result.floor, (revision) => history.entry(key, revision) === undefined);
    actor.demand("an acknowledged write is applied", result.value ? isDeleted : wasAbsent, `delete ${key} says ${result.value}`);
  }
}

/** A value that is not JSON, for the maps and watches that must cope with one. */
export async function putBadValue(actor: Actor): Promise<void> {
  await call(actor, { name: "put data/d", options: {}, isWrite: true }, () =>
    actor.store.txn((step) => ({ if: [], do: [step.put("data/d", `bad ${actor.stage.unique()}`), step.put("data/e", "0")] })),
  );
}

export async function update(actor: Actor): Promise<void> {
  const key = actor.pick(KEYS);
  const numbers = actor.use("Store", actor.store.as(json<number>()));
  const once = async (): Promise<void> => {
    const options = actor.bounds();
    await write(actor, { name: "update", key, options, takes: "turn", explains: isContention }, async (mint) => {
      const change = (current: number | undefined): number =>
        Number(
          mint(({ revision }) => {
            const before = actor.history.entry(key, revision - 1)?.value;
            actor.demand(
              "update reads and writes as one step",
              before === current?.toString(),
              `it read ${current}, and replaced ${before}`,
            );
          }),
        );
      await numbers.update(key, change, options);
      return true;
    });
  };
  await (actor.chance(0.7) ? once() : Promise.all([once(), once()]));
}

export async function transact(actor: Actor): Promise<void> {
  const { history, store } = actor;
  const [key, other, options, thinkMs] = [actor.pick(KEYS), actor.pick(KEYS), actor.bounds(), actor.pick([0, 100])];
  const prefix = actor.pick(["data/", key]);
  const stateAt = (revision: number): string =>
    `${history.entry(other, revision)?.value} ${history.entries(prefix, revision).map((entry) => [entry.key, entry.value])}`;
  const floor = history.revision;
  await write(actor, { name: "transact", key, options, takes: thinkMs > 0 ? "work" : "many", explains: isContention }, (mint) =>
    actor.use("Store", actor.db).transact(async (outer) => {
      const tx = actor.use("Transaction", actor.use("Transaction", outer).in(store));
      const first = await tx.get(other);
      await (thinkMs > 0 && actor.sleep(thinkMs));
      const seen = `${first} ${[...(await tx.getAll({ prefix }))]}`;
      actor.demand(
        "transact runs as if alone",
        history.some(floor, (revision) => stateAt(revision) === seen),
        `no revision has ${seen}`,
      );
      const value = mint(({ revision }) =>
        actor.demand("transact runs as if alone", stateAt(revision - 1) === seen, `revision ${revision} read ${seen}`),
      );
      tx.put(key, value);
      if (actor.chance(0.5)) {
        tx.delete("data/d");
      } else {
        tx.put("data/d", value);
      }
      return true as const;
    }, options),
  );
}
