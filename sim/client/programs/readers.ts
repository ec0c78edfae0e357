/** Programs that read. An answer must equal the store at some revision that its options allow. */
import type { Pages, ReadOptions, StoreErrorCode } from "../../../src/client/index.ts";
import type { Actor } from "../actor.ts";
import type { ClientPromise } from "../promises.ts";
import { type Stored, textOf } from "../world/history.ts";
import { LISTED } from "../world/operator.ts";
import { type Call, call } from "./call.ts";
import { KEYS } from "./writers.ts";

type Read = Pick<Call, "name" | "takes"> & {
  readonly promise?: ClientPromise;
  readonly run: (options: ReadOptions) => Promise<unknown>;
  /** The right answer. The two are compared as texts. */
  readonly at: (revision: number, answer: string) => unknown;
};

export async function read(actor: Actor, { promise = "a read sees every acknowledged write", run, at, ...what }: Read): Promise<void> {
  const { history } = actor;
  const past = actor.chance(0.15) ? history.revisionAt(Math.max(0, actor.now - actor.upTo(2000))) : undefined;
  const options = { ...actor.bounds(), stale: actor.chance(0.3) || undefined, ...(past !== undefined && { at: past }) };
  const oldest = past ?? (options.stale ? 1 : history.revision);
  const explains = (code: StoreErrorCode): boolean => code === "compacted" && history.compacted >= oldest;
  const name = `${what.name}${options.stale ? ", stale" : ""}${past ? ` at ${past}` : ""}`;
  const result = await call(actor, { ...what, name, options, explains }, () => run(options));
  if (result.ok) {
    const answer = String(result.value);
    const fits = (revision: number): boolean => String(at(revision, answer)) === answer;
    actor.demand(promise, past === undefined ? history.some(oldest, fits) : fits(past), `${name} gives ${answer.slice(0, 200)}`);
  }
}

export function get(actor: Actor): Promise<void> {
  const { store, history } = actor;
  const key = actor.pick(KEYS);
  const reads: readonly Read[] = [
    { name: "get", run: (options) => store.get(key, options), at: (revision) => history.entry(key, revision)?.value },
    { name: "entry", run: (options) => store.entry(key, options).then(textOf), at: (revision) => textOf(history.entry(key, revision)) },
    {
      name: "count",
      run: (options) => store.count({ prefix: "data/" }, options),
      at: (revision) => history.entries("data/", revision).length,
    },
  ];
  return read(actor, actor.pick(reads));
}

export function list(actor: Actor, after?: string): Promise<void> {
  const { store, history } = actor;
  const range = actor.pick([{ prefix: "list/" }, { from: "list/", to: "list0" }]);
  const order = { reverse: actor.chance(0.3), limit: actor.pick([undefined, undefined, 5, 139]), after };
  const entriesAt = (revision: number): readonly Stored[] => {
    const entries = history
      .entries("list/", revision)
      .filter(({ key }) => after === undefined || (order.reverse ? key < after : key > after));
    return (order.reverse ? entries.toReversed() : entries).slice(0, order.limit);
  };
  const slowly: Read = {
    name: "list",
    run: async (options) => (await readSlowly(actor, store.list(range, { ...options, ...order }))).map(textOf),
    at: (revision) => entriesAt(revision).map(textOf),
  };
  const keys: Read = {
    name: "keys",
    run: (options) => actor.use("Pages", store.keys(range, { ...options, ...order })).toArray(),
    at: (revision) => entriesAt(revision).map(({ key }) => key),
  };
  const all: Read = {
    name: "getAll",
    takes: "many",
    run: async (options) => [...(await store.getAll(range, { ...options, ...order }))],
    at: (revision) => entriesAt(revision).map(({ key, value }) => [key, value]),
  };
  const promise = after === undefined ? "all pages show the same revision" : "a listing goes on after its key";
  return read(actor, { promise, takes: "pages", ...actor.pick([slowly, slowly, slowly, keys, all]) });
}

export function listAfter(actor: Actor): Promise<void> {
  return list(actor, actor.pick([actor.pick(LISTED), actor.pick(LISTED), `${actor.pick(LISTED)} and a half`, "a", "z"]));
}

export function earlier(actor: Actor): Promise<void> {
  const { store, history } = actor;
  const [key, limit] = [actor.pick(KEYS), 3];
  const at = (revision: number, answer: string): readonly string[] => {
    const texts: string[] = [];
    for (
      let entry = history.entry(key, revision);
      entry !== undefined && texts.length < limit;
      entry = history.entry(key, entry.revision - 1)
    ) {
      texts.push(textOf(entry));
      if (entry.revision - 1 <= history.compacted && String(texts) === answer) {
        break;
      }
    }
    return texts;
  };
  const run = async (options: ReadOptions): Promise<unknown> =>
    (await readSlowly(actor, store.history(key, { ...options, limit }))).map(textOf);
  return read(actor, { name: "history", promise: "history yields the earlier values", takes: "pages", run, at });
}

export async function status(actor: Actor): Promise<void> {
  const { db, now, weather } = actor;
  const servers = await db.status().catch(() => []);
  const isRight = servers.length >= actor.servers.length && (!weather.isCalm(now) || servers.every(({ isUp }) => isUp));
  actor.demand("status reports each endpoint", isRight || actor.isClosed, `it gives ${servers.map(({ isUp }) => isUp)}`);
  const options = actor.bounds();
  const result = await call(actor, { name: "revision", options }, () => db.revision(options));
  if (result.ok) {
    actor.demand("a read sees every acknowledged write", result.value >= result.floor, `revision gives ${result.value}`);
  }
}

/** Rests after the first item, so that troubles fall between two pages. */
async function readSlowly<T>(actor: Actor, pages: Pages<T>): Promise<readonly T[]> {
  const items: T[] = [];
  for await (const item of pages) {
    if (items.push(item) === 1) {
      await actor.sleep(actor.upTo(1500));
    }
  }
  return items;
}
