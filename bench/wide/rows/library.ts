/**
 * The client for Node.js on Synod, beside the npm package etcd3 on etcd. Only the CPU time of the program counts, which is this process.
 * SYNOD_NPM_ETCD3 names the folder into which etcd3 was installed.
 */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { Client } from "../../../src/client/index.ts";
import { type Etcd3, etcd3At } from "../../../test/support/npm-etcd3.ts";
import { countUnder, putAll } from "../pairs.ts";
import { casesOf, MANY, type Operation, type Place, type Row, type Scene } from "../row.ts";
import { PREFIX } from "./ranges.ts";

/** What a program asks of either library. */
type Library = {
  get(key: string): Promise<string | null | undefined>;
  put(key: string, value: string): Promise<unknown>;
  list(): Promise<readonly (readonly [key: string, value: string])[]>;
  /** The keys under the prefix, from the last to the first. */
  reversed(): Promise<readonly string[]>;
  /** Adds 1 to a number, in a transaction, and returns the sum. */
  increment(key: string): Promise<number>;
  locked<T>(name: string, work: () => Promise<T>): Promise<T>;
  /** The values of the first `count` puts under the prefix. */
  replay(count: number): Promise<readonly string[]>;
  /** Loads the prefix into a map, begins to watch it, and stops. Returns the number of keys. */
  live(): Promise<number>;
  close(): unknown;
};

const RANGE = { prefix: PREFIX };

function bySynod(db: Client): Library {
  return {
    get: (key) => db.get(key),
    put: (key, value) => db.put(key, value),
    list: async () => [...(await db.getAll(RANGE))],
    reversed: () => db.keys(RANGE, { reverse: true }).toArray(),
    increment: (key) =>
      db.transact(async (tx) => {
        const sum = Number((await tx.get(key)) ?? 0) + 1;
        tx.put(key, `${sum}`);
        return sum;
      }),
    locked: (name, work) => db.lock(name, work),
    async replay(count) {
      const values: string[] = [];
      for await (const { value = "" } of db.watch(RANGE, { after: 1 })) {
        if (values.push(value) === count) {
          break;
        }
      }
      return values;
    },
    async live() {
      await using map = await db.live(RANGE);
      return map.size;
    },
    close: () => db.close(),
  };
}

function byEtcd3(db: Etcd3): Library {
  const strings = (): Promise<Record<string, string>> => db.getAll().prefix(PREFIX).strings();
  return {
    get: (key) => db.get(key).string(),
    put: async (key, value) => db.put(key).value(value),
    list: async () => Object.entries(await strings()),
    reversed: () => db.getAll().prefix(PREFIX).sort("Key", "Descend").keys(),
    increment: (key) =>
      db.stm().transact(async (tx) => {
        const sum = Number((await tx.get(key).string()) ?? 0) + 1;
        await tx.put(key).value(`${sum}`);
        return sum;
      }),
    locked: (name, work) => db.lock(name).do(work),
    async replay(count) {
      const values: string[] = [];
      const watcher = db.watch().prefix(PREFIX).startRevision("2").watcher();
      await new Promise<void>((resolve) => watcher.on("put", ({ value }) => values.push(`${value}`) === count && resolve()));
      await watcher.cancel();
      return values;
    },
    async live() {
      const map = new Map(Object.entries(await strings()));
      await (await db.watch().prefix(PREFIX).create()).cancel();
      return map.size;
    },
    close: () => db.close(),
  };
}

/** Each checkout of Synod is measured with its own library. */
function libraryOf({ system, address }: Place): Library {
  if (system.kind === "etcd") {
    return byEtcd3(etcd3At({ hosts: [`http://${address}`] }));
  }
  const bin = dirname(system.options.program?.at(-2) ?? "");
  const { connect }: { connect: (endpoints: readonly string[]) => Client } = createRequire(import.meta.url)(
    join(bin, "../dist/synod/client.cjs"),
  );
  return bySynod(connect([address]));
}

type Texts = readonly (readonly [key: string, value: string])[];

/** 2,000 small keys. */
const FEW_KEYS: Scene<Texts> = {
  async fill(place) {
    const pairs = await putAll(place, place.input.keys(PREFIX, place.input.sized(2000)));
    return pairs.map(({ key, value }) => [`${key}`, `${value}`]);
  },
};

function row(name: string, work: (library: Library, texts: Texts, place: Place) => Operation, more: Partial<Row<Texts>> = {}): Row<Texts> {
  const withLibrary = (place: Place, texts: Texts): Operation => {
    const library = libraryOf(place);
    place.atEnd(library.close);
    return work(library, texts, place);
  };
  return { name: `client/${name}`, via: ["library"], work: withLibrary, ...more };
}

function get(library: Library, texts: Texts, { input }: Place): Operation {
  return async () => {
    const [key, value] = input.pick(texts);
    assert.equal(await library.get(key), value);
  };
}

function put(library: Library, _: Texts, { input, prefix, atEnd }: Place): Operation {
  const value = `${input.text(input.sized(100))}`;
  atEnd(async () => assert.equal(await library.get(`${prefix}0`), value));
  return (_, lane) => library.put(`${prefix}${lane}`, value);
}

function list(library: Library, texts: Texts): Operation {
  return async () => {
    const got = await library.list();
    assert.ok(got.length === texts.length && got.every(([key, value], at) => key === texts[at]?.[0] && value === texts[at][1]), "the list");
  };
}

function reversed(library: Library, texts: Texts): Operation {
  return async () => {
    const got = await library.reversed();
    assert.ok(got.length === texts.length && got.every((key, at) => key === texts.at(-1 - at)?.[0]), "the list");
  };
}

function transact(library: Library, _: Texts, { prefix }: Place): Operation {
  const sums = new Map<number, number>();
  return async (_, lane) => {
    sums.set(lane, (sums.get(lane) ?? 0) + 1);
    assert.equal(await library.increment(`${prefix}${lane}`), sums.get(lane));
  };
}

/** Asking the server would add to this process's time, so only the first operation does that. */
function lock(library: Library, _: Texts, place: Place): Operation {
  const checkHeld = async (): Promise<void> => assert.ok((await countUnder(place)) > 0, "the lock has no key");
  return (turn, lane) => library.locked(`${place.prefix}${lane}`, turn === 0 ? checkHeld : async () => {});
}

function replay(library: Library, texts: Texts): Operation {
  const wanted = new Set(texts.map(([, value]) => value));
  return async () => {
    const values = await library.replay(texts.length);
    assert.ok(values.length === texts.length && values.every((value) => wanted.has(value)), "the values");
  };
}

const live =
  (library: Library, texts: Texts): Operation =>
  async () =>
    assert.equal(await library.live(), texts.length);

export const LIBRARY = casesOf(FEW_KEYS, [
  row("get", get, { width: MANY, isFixed: true }),
  row("list", list),
  row("reverse", reversed),
  row("live", live),
  row("watch", replay),
  row("put", put, { width: MANY }),
  row("transact", transact, { width: MANY, isFixed: true }),
  row("lock", lock, { width: 4, isFixed: true }),
]);
