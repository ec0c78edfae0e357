/**
 * Random values through every call that writes, with `json()` alone and with three libraries of schemas, on Synod and on etcd.
 * What is right is judged by Node's own comparison, never by the codec's. src/client/codecs.test.ts has the single cases.
 */
import { deepEqual, equal, fail, match, ok, rejects } from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { fc } from "../../../../src/base/testing/fast-check.ts";
import { SEED, sized } from "../../../../src/base/testing/run-settings.ts";
import { type Client, json, type Schema, type Store, StoreError } from "../../../../src/client/index.ts";
import { testCases } from "./cases.ts";

type Value = Record<string, unknown>;
/** Judges one write, and what `read` gives after it. */
type Attempt = (write: () => Promise<unknown>, read?: () => Promise<unknown>) => Promise<void>;

const RUNS = sized({ short: 10, full: 30 });
const FIRST = { runs: 0 };
const toMs = (seconds: number): number => seconds * 1000;
const toDate = (stored: string): Date => new Date(stored);

/** The same in each library: it strips unknown fields, adds a default, transforms two fields and revives one. */
const SCHEMAS: Record<string, Schema<Value> | undefined> = {
  "no schema": undefined,
  zod: z.object({
    runs: z.number(),
    level: z.number().default(1),
    name: z.string().trim().optional(),
    timeout: z.number().transform(toMs).optional(),
    at: z.string().transform(toDate).optional(),
    owner: z.object({ id: z.number() }).optional(),
    items: z.array(z.object({ id: z.number() })).optional(),
    data: z.unknown().optional(),
  }),
  valibot: v.object({
    runs: v.number(),
    level: v.optional(v.number(), 1),
    name: v.optional(v.pipe(v.string(), v.trim())),
    timeout: v.optional(v.pipe(v.number(), v.transform(toMs))),
    at: v.optional(v.pipe(v.string(), v.transform(toDate))),
    owner: v.optional(v.object({ id: v.number() })),
    items: v.optional(v.array(v.object({ id: v.number() }))),
    data: v.optional(v.unknown()),
  }),
  arktype: type({
    runs: "number",
    level: "number = 1",
    "name?": "string.trim",
    "timeout?": type("number").pipe(toMs),
    "at?": type("string").pipe(toDate),
    "owner?": { id: "number" },
    "items?": type({ id: "number" }).array(),
    "data?": "unknown",
  }).onDeepUndeclaredKey("delete"),
};

/** The calls that change what they have read of the key "k". */
const UPDATERS: Record<string, (db: Store<Value>, change: (read: Value) => Value) => Promise<unknown>> = {
  update: (db, change) => db.update("k", (read) => change(read ?? fail())),
  async replace(db, change) {
    const entry = (await db.entry("k")) ?? fail();
    return db.replace(entry, change(entry.value));
  },
  "transact with get": (db, change) => db.transact(async (tx) => tx.put("k", change((await tx.get("k")) ?? fail()))),
  "transact with getAll": (db, change) =>
    db.transact(async (tx) => tx.put("k", change((await tx.getAll({ prefix: "k" })).get("k") ?? fail()))),
  async "update of a guarded view"(db, change) {
    await using lock = await db.lock("lock");
    return await lock.guard(db).update("k", (read) => change(read ?? fail()));
  },
};

const WRITERS: Record<string, (db: Store<Value>, value: Value, attempt: Attempt) => Promise<void>> = {
  put: (db, value, attempt) => attempt(() => db.put("k", value)),
  create: (db, value, attempt) => attempt(() => db.create("k", value)),
  "update of an absent key": (db, value, attempt) => attempt(() => db.update("k", () => value)),
  transact: (db, value, attempt) => attempt(() => db.transact((tx) => tx.put("k", value))),
  txn: (db, value, attempt) => attempt(() => db.txn((step) => ({ if: [], do: [step.put("k", value)] }))),
  async update(db, value, attempt) {
    await db.put("k", FIRST);
    await attempt(() => db.update("k", () => value));
  },
  async replace(db, value, attempt) {
    await db.put("k", FIRST);
    const entry = (await db.entry("k")) ?? fail();
    await attempt(() => db.replace(entry, value));
  },
  async "transact with get"(db, value, attempt) {
    await db.put("k", FIRST);
    await attempt(() => db.transact((tx) => tx.get("k").then(() => tx.put("k", value))));
  },
  announce: (db, value, attempt) => attempt(() => db.announce("k", value)),
  async "update of an announcement"(db, value, attempt) {
    await using announcement = await db.announce("k", FIRST);
    await attempt(() => announcement.update(value));
  },
  async elect(db, value, attempt) {
    const terms = db.elect("k", value)[Symbol.asyncIterator]();
    await attempt(
      () => terms.next(),
      () => db.leader("k"),
    );
    await terms.return?.();
  },
  async proclaim(db, value, attempt) {
    for await (const term of db.elect("k", FIRST)) {
      return await attempt(
        () => term.proclaim(value),
        () => db.leader("k"),
      );
    }
  },
  async "put of a guarded view"(db, value, attempt) {
    await using lock = await db.lock("lock");
    await attempt(() => lock.guard(db).put("k", value));
  },
  "add of a queue": (db, value, attempt) =>
    attempt(
      () => db.queue("k").add(value),
      () => firstJobOf(db),
    ),
  "add of a transaction": (db, value, attempt) =>
    attempt(
      () => db.transact((tx) => tx.add(db.queue("k"), value)),
      () => firstJobOf(db),
    ),
};

async function firstJobOf(db: Store<Value>): Promise<Value | undefined> {
  const stop = new AbortController();
  let value: Value | undefined;
  const working = db.queue("k").work(
    async (job) => {
      value = job.value;
      stop.abort();
    },
    { signal: stop.signal },
  );
  await rejects(working, { name: "AbortError" });
  return value;
}

class Point {
  x = 1;
}
const date = fc.date({ noInvalidDate: true });
const odd = fc.oneof(
  date,
  fc.constantFrom<unknown>(new Error("x"), new Map([[1, 2]]), new Set(), new Point(), Number.NaN, 1n, undefined, toMs, { toJSON: () => 1 }),
);
const part = fc.record({ id: fc.nat(), added: fc.nat() }, { requiredKeys: ["id"] });
/** Values for each field. Whether one reads back depends on the schema. */
const FIELDS: Record<string, fc.Arbitrary<unknown>> = {
  level: fc.double(),
  name: fc.constantFrom("ada", " ada "),
  timeout: fc.nat(2),
  at: date,
  owner: part,
  items: fc.array(part, { maxLength: 2 }),
  data: fc.oneof(
    fc.jsonValue({ maxDepth: 2 }),
    fc.anything({ maxDepth: 2, values: [odd, fc.string()], withNullPrototype: true, withSparseArray: true }),
  ),
  added: fc.string(),
};
/** One field, and a value for it. */
const oneField = fc.oneof(
  ...Object.entries(FIELDS).map(([name, values]) => fc.tuple(fc.constant(name), values)),
  fc.tuple(fc.constant("data"), odd),
);

/** What another program may have stored: the text of each field. */
const storedFields = fc.record(
  {
    runs: fc.nat().map(String),
    level: fc.constantFrom("2", "9007199254740993"),
    name: fc.constantFrom('"ada"', '" ada "'),
    timeout: fc.nat(9).map(String),
    at: fc.constantFrom('"2020-01-02"', '"2020-01-02T03:04:05.123456789Z"'),
    owner: part.map((owner) => JSON.stringify(owner)),
    items: fc.array(part, { maxLength: 2 }).map((items) => JSON.stringify(items)),
    data: fc.oneof(fc.json({ maxDepth: 2 }), fc.constant('{"id":[18446744073709551615]}')),
    added: fc.oneof(fc.json({ maxDepth: 2 }), fc.constant("1e400")),
  },
  { requiredKeys: ["runs"] },
);

/** Without the differences that do not count: fields that are undefined, a missing prototype, and the sign of zero. */
function normal(value: unknown): unknown {
  if (Array.isArray(value)) {
    return Array.from(value, normal);
  }
  if (typeof value === "object" && value !== null && [null, Object.prototype].includes(Object.getPrototypeOf(value))) {
    return Object.fromEntries(Object.entries(value).flatMap(([name, field]) => (field === undefined ? [] : [[name, normal(field)]])));
  }
  return value === 0 ? 0 : value;
}

/** What a reader would get if nothing were checked; `undefined` for an error. */
function roundTrip(value: Value, schema: Schema<Value> | undefined): unknown {
  try {
    const parsed = JSON.parse(JSON.stringify(value));
    return schema === undefined ? parsed : Object(schema["~standard"].validate(parsed)).value;
  } catch {
    return undefined;
  }
}

/** Whether `write` was applied. If not, the error must name `field`. */
async function isApplied(write: () => Promise<unknown>, field: string): Promise<boolean> {
  try {
    await write();
    return true;
  } catch (error) {
    ok(error instanceof StoreError && error.code === "bad-value" && error.outcome === "not-applied", String(error));
    match(error.message, new RegExp(`cannot be stored: (the change of )?${field}[ .:[]`));
    return false;
  }
}

/** Runs `property` on a new namespace each time. It tells whether its write was applied; `name` fails unless both happen. */
async function check<T>(name: string, db: Store<string>, inputs: Inputs<T>, property: (db: Store<string>, input: T) => Promise<boolean>) {
  const outcomes: boolean[] = [];
  let runs = 0;
  const run = async (input: T): Promise<void> => void outcomes.push(await property(db.namespace(`${name}/${runs++}/`), input));
  const examples = inputs.examples.map((input): [T] => [input]);
  await fc.assert(fc.property(inputs.random, run), { seed: SEED + name.length, numRuns: RUNS, examples });
  deepEqual(new Set(outcomes), new Set([true, false]), `${name} must both write and refuse`);
}
/** The examples have one input of each outcome, so that no seed is without it. */
type Inputs<T> = { readonly random: fc.Arbitrary<T>; readonly examples: readonly T[] };
type Field = readonly [name: string, value: unknown];
const FIELD_EXAMPLES: readonly Field[] = [
  ["name", "bob"],
  ["data", new Error("x")],
];

async function checkWrites(raw: Store<string>, client: Client, schema: Schema<Value> | undefined): Promise<void> {
  for (const [name, writer] of Object.entries(WRITERS)) {
    await check<Field>(name, raw, { random: oneField, examples: FIELD_EXAMPLES }, async (own, [field, given]) => {
      const db = viewOf(own, schema);
      const value = { runs: 1, [field]: given };
      const expected = normal({ ...(schema && { level: 1 }), ...value });
      const isFit = isDeepStrictEqual(normal(roundTrip(value, schema)), expected);
      await writer(db, value, async (write, read = () => db.get("k")) => {
        const before = await client.revision();
        equal(await isApplied(write, field), isFit);
        deepEqual(isFit ? normal(await read()) : await client.revision(), isFit ? expected : before);
      });
      return isFit;
    });
  }
}

async function checkUpdates(raw: Store<string>, schema: Schema<Value> | undefined): Promise<void> {
  const inputs: Inputs<readonly [Record<string, string>, Field]> = {
    random: fc.tuple(storedFields, fc.oneof(oneField, fc.tuple(fc.constant("runs"), fc.nat()))),
    examples: FIELD_EXAMPLES.map((field) => [{ runs: "0", timeout: "5", added: "9007199254740993" }, field]),
  };
  for (const [name, updater] of Object.entries(UPDATERS)) {
    await check(name, raw, inputs, async (own, [fields, [field, given]]) => {
      const db = viewOf(own, schema);
      const members = Object.entries(fields).map(([other, source]) => [other, `"${other}":${source}`] as const);
      await own.put("k", `{${members.map(([, member]) => member).join(",")}}`);
      const before = (await own.entry("k")) ?? fail();
      const read = await db.get("k");
      if (!(await isApplied(() => updater(db, (current) => Object.assign(current, { [field]: given })), field))) {
        ok(field !== "runs", "a number that the schema leaves alone can always be written");
        deepEqual(await own.entry("k"), before);
        return false;
      }
      deepEqual(normal(await db.get("k")), normal({ ...read, [field]: given }));
      const after = (await own.get("k")) ?? fail();
      // The schema's default may be written, with the value that the program saw.
      const othersIn = (source: string): unknown => normal({ ...(schema && { level: 1 }), ...JSON.parse(source), [field]: undefined });
      deepEqual(othersIn(after), othersIn(before.value));
      // As text too, because JSON.parse would round both sides alike.
      for (const [other, member] of members) {
        ok(other === field || after.includes(member), `${after} lacks ${member}`);
      }
      return true;
    });
  }
}

function viewOf(db: Store<string>, schema: Schema<Value> | undefined): Store<Value> {
  return db.as(schema === undefined ? json<Value>() : json(schema));
}

const cases: Parameters<typeof testCases>[1] = {};
for (const [library, schema] of Object.entries(SCHEMAS)) {
  cases[`${library}: a write reads back as given, or is refused and changes nothing`] = (db, { client }) => checkWrites(db, client, schema);
  cases[`${library}: an update of one field leaves the others as they are stored`] = (db) => checkUpdates(db, schema);
}
cases["a long id keeps its digits through a get and a put, and through a move in a transaction"] = async (raw) => {
  const stored = '{"id":1234567890123456789}';
  for (const schema of [undefined, z.object({ id: z.number() }), v.object({ id: v.number() }), type({ id: "number" })]) {
    const db = viewOf(raw, schema);
    await raw.put("open", stored);
    await db.put("open", (await db.get("open")) ?? fail());
    equal(await raw.get("open"), stored);
    await db.transact(async (tx) => {
      tx.put("done", (await tx.get("open")) ?? fail());
      tx.delete("open");
    });
    equal(await raw.get("done"), stored);
  }
};
testCases("values in JSON", cases);
