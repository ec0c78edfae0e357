/** Tables of what `json()` writes, keeps and refuses. test/client/library/api/values.slow.test.ts takes random values through every call. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { gunzipSync, gzipSync } from "node:zlib";
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { fc } from "../base/testing/fast-check.ts";
import type { Schema } from "./api.ts";
import { json } from "./codecs.ts";

// biome-ignore lint/suspicious/noExplicitAny: each row has a type of its own
type Value = any;
type Row<Outcome> = readonly [schema: Schema<unknown> | undefined, value: unknown, outcome: Outcome];
type Update<Outcome> = readonly [schema: Schema<unknown> | undefined, stored: string, change: (read: Value) => unknown, outcome: Outcome];

class Point {
  x: number;
  constructor(x: number) {
    this.x = x;
  }
}
class Hidden {
  readonly #cents: number;
  constructor(cents: number) {
    this.#cents = cents;
  }
  cents(): number {
    return this.#cents;
  }
}
class HalfHidden extends Hidden {
  currency = "EUR";
}
class Money extends Hidden {
  toJSON(): number {
    return this.cents();
  }
}
class List extends Array {}

const none = undefined;
const EPOCH = '"1970-01-01T00:00:00.000Z"';
const codecOf = (schema: Schema<unknown> | undefined): Value => (schema === undefined ? json() : json(schema));
/** An object whose field `a` is revived by `make`. */
const revived = (make: (stored: Value) => unknown): Schema<unknown> => z.looseObject({ a: z.unknown().transform(make) });
const set = (fields: object) => (read: object) => ({ ...read, ...fields });
const inMs = z.object({ timeout: z.number().transform((seconds) => seconds * 1000), runs: z.number() });
const items = z.object({ items: z.array(z.object({ id: z.number() })) });
const mutating = z.any().transform((input) => Object.assign(input, { n: input.n * 2 }));
const renaming = z.object({ api_key: z.string().optional(), n: z.number() }).transform(({ api_key, n }) => ({ apiKey: api_key, n }));
const events = z.array(z.object({ at: z.coerce.date(), n: z.number().optional() }));
const [DAY_1, DAY_2] = ['"at":"2020-01-01T00:00:00Z"', '"at":"2020-01-02T00:00:00.123456789Z"'];
const THREE_ITEMS = '{"items":[{"id":1,"new":1},{"id":2,"new":2},{"id":3,"new":3}]}';
const withIds = (...ids: number[]) => set({ items: ids.map((id) => ({ id })) });
const shared = { n: 1 };

function cycle(): unknown {
  const parent = { children: [{}] };
  parent.children.push({ parent });
  return parent;
}

function update(schema: Schema<unknown> | undefined, stored: string, change: (read: Value) => unknown): string {
  const codec = codecOf(schema);
  return codec.revise(Buffer.from(stored), change(codec.decode(Buffer.from(stored))));
}

const WRITTEN: ReadonlyArray<Row<string>> = [
  [none, { none: null, empty: {}, list: [], unset: undefined }, '{"none":null,"empty":{},"list":[]}'],
  [none, Object.assign(Object.create(null), { a: 1 }), '{"a":1}'],
  [none, runInNewContext("({ a: [{ b: 1 }] })"), '{"a":[{"b":1}]}'],
  [none, Object.freeze({ a: Object.freeze([-0]) }), '{"a":[0]}'],
  [none, JSON.parse('{"__proto__":{"a":1},"constructor":2,"toJSON":3}'), '{"__proto__":{"a":1},"constructor":2,"toJSON":3}'],
  [none, { a: Object.assign([1], { unset: undefined }), [Symbol("library's mark")]: 1 }, '{"a":[1]}'],
  [none, [shared, shared], '[{"n":1},{"n":1}]'],
  [none, "\ud800", '"\\ud800"'],
];
const WRITTEN_WITH_SCHEMA: ReadonlyArray<Row<string>> = [
  [z.object({ a: z.number().default(1), b: z.number().default(2) }), { b: undefined }, "{}"],
  [v.object({ a: v.optional(v.number(), 1) }), {}, "{}"],
  [type({ a: "number = 1" }), Object.freeze({ b: 2 }), '{"b":2}'],
  [z.object({ a: z.string().trim() }), { a: "x" }, '{"a":"x"}'],
  [mutating, { n: 0 }, '{"n":0}'],
  [z.object({ at: z.coerce.date() }), { at: new Date(0) }, `{"at":${EPOCH}}`],
  [z.coerce.date(), runInNewContext("new Date(0)"), EPOCH],
  [revived((href) => new URL(href)), { a: new URL("app://x/") }, '{"a":"app://x/"}'],
  [revived(({ x }) => new Point(x)), { a: new Point(1) }, '{"a":{"x":1}}'],
  [revived((cents) => new Money(cents)), { a: new Money(5) }, '{"a":5}'],
];

const REFUSED: ReadonlyArray<Row<RegExp>> = [
  [none, { lastError: new Error("x") }, /^lastError is an Error, and would read back as an object; store plain objects/],
  [none, { items: [1, 2, { at: new Date(0) }] }, /^items\[2\]\.at is a Date, and would read back as a string; .*z\.coerce\.date\(\)$/],
  [none, { "a.b": { 0: new Map() } }, /^\["a\.b"\]\["0"\] is a Map,/],
  [none, [new Point(1)], /^\[0\] is a Point, and would read back as an object;/],
  [none, { a: List.of(1) }, /^a is a List, and would read back as an array;/],
  [none, { a: Object.assign([1], { total: 2 }) }, /^a is an array, and would read back as another array; .* named fields/],
  [none, { a: Object.create({ inherited: 1 }) }, /^a is an Object,/],
  [none, { a: Buffer.of(1) }, /^a is a Buffer,/],
  [none, { a: Object("x") }, /^a is a String,/],
  [none, { a: Number.NaN }, /^a is NaN, and would read back as null;/],
  [none, { a: [1, undefined] }, /^a\[1\] is undefined, and would read back as null; use null$/],
  [none, { a: new Array(1) }, /^a\[0\] is undefined,/],
  [none, { a() {} }, /^a is a function, and would be lost;/],
  [none, { a: Symbol() }, /^a is a symbol, and would be lost;/],
  [none, { z: [{}], a: [{ b: 1n }] }, /^a\[0\]\.b is a bigint, and would read back as a number; .*z\.coerce\.bigint\(\)$/],
  [none, { a: { toJSON: () => 1 } }, /^a is an object, and would read back as a number; store plain/],
  [none, { a: Object.defineProperty([1], "toJSON", { value: () => [2] }) }, /^a\[0\] is a number, and would read back as another/],
  [none, cycle(), /^children\[1\]\.parent is a cycle,/],
  [none, undefined, /^it is undefined, for which JSON has no form;/],
  [none, { ["k".repeat(1000)]: Number.NaN }, /^k{200}… is NaN,/],
  [z.object({}), { password: "secret" }, /^password is a string, and would be lost; .*z\.looseObject$/],
  [v.object({}), { constructor: 1 }, /^constructor is a number, and would be lost;/],
  [type({ "+": "delete" }), { a: 1 }, /^a is a number, and would be lost;/],
  [inMs, { timeout: 5, runs: 0 }, /^timeout is a number, and would read back as another number; use a schema that leaves it/],
  [z.string().trim(), " secret", /^it is a string, and would read back as another string;/],
  [mutating, { n: 1 }, /^n is a number,/],
  [revived((list) => list.slice(1)), { a: [1] }, /^a is an array, and would read back as another array;/],
  [z.object({ at: z.coerce.date() }), { at: new Date(Number.NaN) }, /^at is a Date, and would read back as another Date;/],
  [revived(() => new URL("app://y/")), { a: new URL("app://x/") }, /^a is a URL,/],
  [revived(() => new Set()), { a: new Set([1]) }, /^a is a Set,/],
  [revived(() => new Map([[1, 3]])), { a: new Map([[1, 2]]) }, /^a is a Map,/],
  [revived(() => new Error("y")), { a: new Error("x") }, /^a is an Error,/],
  [revived(() => new Hidden(0)), { a: new Hidden(5) }, /^a is a Hidden, and would read back as another Hidden; its toJSON/],
  [revived(() => new HalfHidden(0)), { a: new HalfHidden(5) }, /^a is a HalfHidden,/],
  [items, { items: [{ id: "1" }] }, /^items\[0\]\.id: .*expected number/],
  [v.object({ a: v.array(v.number()) }), { a: ["1"] }, /^a\[0\]: /],
  [type({ a: "number[]" }), { a: ["1"] }, /^a\[0\]: /],
];

const UPDATED: ReadonlyArray<Update<string>> = [
  [inMs, '{"timeout":5,"runs":0}', set({ runs: 1 }), '{"timeout":5,"runs":1}'],
  [inMs, '{"timeout":5,"runs":0,"new":[1]}', (read) => Object.assign(read, { runs: 1 }), '{"timeout":5,"runs":1,"new":[1]}'],
  [z.object({ a: z.object({ n: z.number() }) }), '{"a":{"n":1,"new":2}}', set({ a: { n: 3 } }), '{"a":{"n":3,"new":2}}'],
  [z.looseObject({ a: z.string().trim() }), '{"a":" x "}', set({ n: 1 }), '{"a":" x ","n":1}'],
  [z.looseObject({ a: z.number().default(1) }), "{}", set({ n: 1 }), '{"a":1,"n":1}'],
  [z.object({ a: z.number().default(1) }), '{"a":2,"new":3}', () => ({}), '{"new":3}'],
  [
    z.object({ a: z.number().default(1), b: z.string().transform(Number) }),
    '{"a":2,"b":"3","new":4}',
    () => ({ b: 3 }),
    '{"b":"3","new":4}',
  ],
  [z.record(z.string().toLowerCase(), z.number()), '{"Eve":1}', set({ n: 1 }), '{"Eve":1,"n":1}'],
  [
    revived((list) => list.toReversed()),
    '{"a":[{"id":1,"admin":true},{"id":2}]}',
    set({ n: 1 }),
    '{"a":[{"id":1,"admin":true},{"id":2}],"n":1}',
  ],
  [z.looseObject({ a: inMs.shape.timeout.default(5000) }), "{}", set({ n: 1 }), '{"n":1}'],
  [z.looseObject({ a: z.number().catch(0) }), '{"a":"bad"}', set({ n: 1 }), '{"a":"bad","n":1}'],
  [renaming, '{"api_key":"x","n":0}', set({ n: 1 }), '{"api_key":"x","n":1}'],
  [z.looseObject({ a: z.number().default(1) }), "{}", set({ a: 2 }), '{"a":2}'],
  [z.object({ a: z.any().default({ tags: [] }) }), "{}", (read) => read.a.tags.push(1) && read, '{"a":{"tags":[1]}}'],
  [v.object({ tags: v.fallback(v.array(v.number()), []) }), "{}", (read) => read.tags.push(1) && read, '{"tags":[1]}'],
  [z.any().transform((input) => ({ b: input.a, ...input })), '{"a":1}', set({ a: 2 }), '{"a":2,"b":1}'],
  [z.object({ a: z.number().optional() }), '{"a":1,"new":2}', () => ({}), '{"new":2}'],
  [z.object({ a: z.number().optional() }), '{"a":1,"new":2}', set({ a: undefined }), '{"new":2}'],
  [type({ a: "string.numeric.parse", "+": "delete", n: "number" }), '{"a":"1","n":0,"b":2}', set({ n: 1 }), '{"a":"1","n":1,"b":2}'],
  [mutating, '{"n":1}', set({ a: 1 }), '{"n":1,"a":1}'],
  [items, '{"items":[{"id":1,"new":2}]}', (read) => ({ items: [...read.items, { id: 3 }] }), '{"items":[{"id":1,"new":2},{"id":3}]}'],
  [items, '{"items":[{"id":1},{"id":2}],"new":3}', set({ items: [{ id: 2 }] }), '{"items":[{"id":2}],"new":3}'],
  [items, '{"items":[{"id":1,"new":1},{"id":1,"new":2}]}', withIds(), '{"items":[]}'],
  [events, `[{${DAY_1}},{${DAY_2}}]`, (read) => read.reverse(), `[{${DAY_2}},{${DAY_1}}]`],
  [events, `[{${DAY_1}},{${DAY_2}}]`, (read) => [read[0], { ...read[1], n: 1 }], `[{${DAY_1}},{${DAY_2},"n":1}]`],
  [events, `[{${DAY_1}},{${DAY_2}}]`, (read) => [read[1], { at: new Date(0) }], `[{${DAY_2}},{"at":${EPOCH}}]`],
  [z.array(z.string().trim()), '[" a","b"]', (read) => read.reverse(), '["b"," a"]'],
  [revived((list) => list.filter(Boolean)), '{"a":[0,1]}', set({ a: [1, 2] }), '{"a":[0,1,2]}'],
  [none, '{"ids":[1,9007199254740993]}', (read) => ({ ids: read.ids.slice(1) }), '{"ids":[9007199254740993]}'],
  [none, '[{"w":1.0,"n":0},{"w":2.0}]', (read) => [{ ...read[0], n: 1 }, read[1]], '[{"w":1.0,"n":1},{"w":2.0}]'],
  [z.array(z.coerce.date()), `[${EPOCH}, ${EPOCH}]`, (read) => read.slice(1), `[${EPOCH}]`],
  [z.looseObject({ at: z.coerce.date() }), '{"at":5}', set({ n: 1 }), '{"at":5,"n":1}'],
  [z.looseObject({ at: z.coerce.date() }), '{"at":5}', set({ at: new Date(0) }), `{"at":${EPOCH}}`],
  [revived(BigInt), '{"a":"5"}', set({ n: 1 }), '{"a":"5","n":1}'],
  [revived((list) => new Set(list)), '{"a":[1]}', set({ n: 1 }), '{"a":[1],"n":1}'],
  [revived((source) => new RegExp(source)), '{"a":"x"}', set({ n: 1 }), '{"a":"x","n":1}'],
  [revived((cents) => new Money(cents)), '{"a": 5}', set({ a: new Money(6) }), '{"a":6}'],
  [revived((text) => /x/.exec(text)), '{"a":"x"}', set({ n: 1 }), '{"a":"x","n":1}'],
  [revived(cycle), '{"a":1}', set({ n: 1 }), '{"a":1,"n":1}'],
  [none, '{"id":9007199254740993,"a":[1e400,-1E-400]}', set({ n: 1 }), '{"id":9007199254740993,"a":[1e400,-1E-400],"n":1}'],
  [none, '{"a":0.1234567890123456789,"b":"\\"1e400"}', set({ n: 1 }), '{"a":0.1234567890123456789,"b":"\\"1e400","n":1}'],
  [z.object({ n: z.number() }), '{"n":0,"id":9007199254740993}', set({ n: 1 }), '{"n":1,"id":9007199254740993}'],
  [none, '{"a":1.0,"b":[-0.0,1000000000000000000000]}', set({ n: 1 }), '{"a":1.0,"b":[-0.0,1000000000000000000000],"n":1}'],
  [none, '{"a":\n1.0\t}', set({ n: 1 }), '{"a":1.0,"n":1}'],
  [none, "1.0", (read) => read, "1.0"],
  [none, "[1.50]", (read) => [...read, 2], "[1.50,2]"],
  [none, '{"a":0.10000000000000001,"b":1e+30}', (read) => ({ c: read.a, d: read.b }), '{"c":0.1,"d":1e+30}'],
  [none, '{"id":9007199254740993}', set({ id: 1 }), '{"id":1}'],
  [none, "[9007199254740993]", (read) => [...read, 1], "[9007199254740993,1]"],
  [none, "[1.0, 1e3, 0.50000000000000000000, 0e5]", (read) => read.reverse(), "[0e5,0.50000000000000000000,1e3,1.0]"],
  [none, '{"a":[9007199254740993]}', set({ a: {} }), '{"a":{}}'],
  [none, '{"open":{"id":9007199254740993}}', (read) => ({ done: read.open }), '{"done":{"id":9007199254740993}}'],
  [none, "[9007199254740992,9007199254740993]", (read) => read.slice(1), "[9007199254740993]"],
  [none, '[1.0,{"id":9007199254740993}]', (read) => [{ ...read[1], n: 1 }], '[{"id":9007199254740993,"n":1}]'],
  [none, '{"id":9007199254740993.0,"a":-0}', set({ n: 1 }), '{"id":9007199254740993.0,"a":-0,"n":1}'],
  [z.looseObject({ at: z.coerce.date() }), '{"at":5.0}', set({ at: new Date(0) }), `{"at":${EPOCH}}`],
  [none, '{ "a": 1 }', set(JSON.parse('{"__proto__":{"b":2}}')), '{"a":1,"__proto__":{"b":2}}'],
  [none, '{ "__proto__": 1, "constructor": 2 }', () => ({}), "{}"],
];

const NOT_UPDATED: ReadonlyArray<Update<RegExp>> = [
  [inMs, '{"timeout":5,"runs":0}', set({ timeout: 6000 }), /^timeout is a number, and would read back as another number;/],
  [inMs, '{"timeout":5,"runs":0}', set({ extra: 1 }), /^extra is a number, and would be lost;/],
  [items, '{"items":[{"id":1,"new":2}]}', set({ items: [{ id: 3 }] }), /^the change of items would erase items\[0\]\.new; .*z\.looseObj/],
  [items, THREE_ITEMS, withIds(1, 2), /^the change of items would erase items\[\d\]\.new;/], // they may be 2 and 3, counted down
  [items, THREE_ITEMS, withIds(2, 1, 3), /^the change of items would erase items\[\d\]\.new;/],
  [items, '{"items":[{"id":1,"new":1},{"id":1,"new":2}]}', withIds(1), /^the change of items would erase items\[\d\]\.new;/],
  [events, `[{${DAY_1}},{${DAY_2}}]`, (read) => read.map(set({ n: 1 })), /^the change of it would rewrite \[\d\]\.at; [^;]* stored\. To/],
  [renaming, '{"api_key":"x","n":0}', set({ apiKey: undefined }), /^apiKey cannot be removed, because it is stored under another name;/],
  [z.record(z.string().toLowerCase(), z.number()), '{"Eve":1,"ada":2}', () => ({ ada: 2 }), /^eve cannot be removed/],
  [z.any().transform(({ key }) => ({ auth: { key } })), '{"key":1}', () => ({ auth: {} }), /^auth\.key cannot be removed/],
  [revived(({ x }) => new Point(x)), '{"a":{"x":1,"y":2}}', set({ a: new Point(3) }), /^the change of a would erase a\.y;/],
  [revived((list) => new Set(list)), '{"a":[1]}', set({ a: new Set([2]) }), /^the change of a would rewrite a;/],
  [revived((cents) => new Hidden(cents)), '{"a":5}', set({ a: new Hidden(6) }), /^a is a Hidden,/],
  [none, "[0.1,0.10000000000000000001]", (read) => read.slice(1), /^the change of it would round \[1\];/],
  [none, '[1,{"a":1e400}]', (read) => [{ ...read[1], n: 1 }], /^the change of it would round \[1\]\.a;/],
  [none, '{ "a": [] }', set({ a: Object.assign([], { ada: 1 }) }), /^a is an array, .* named fields/],
  [none, '{"a":1}', set({ b: new Date(0) }), /^b is a Date,/],
  [none, '{ "a": 1 }', set({ b: [new Date(0)] }), /^b\[0\] is a Date,/],
  [none, '{ "a": 1 }', set({ b: cycle() }), /^b\.children\[1\]\.parent is a cycle,/],
];

test("json() writes what reads back as it was given", () => {
  const anySchema = WRITTEN.map(([, value, source]) => [z.unknown(), value, source] as const);
  for (const [schema, value, source] of [...WRITTEN, ...anySchema, ...WRITTEN_WITH_SCHEMA]) {
    assert.equal(codecOf(schema).encode(value), source);
  }
});

test("json() refuses the rest with the field's path, and without its value", () => {
  for (const [schema, value, message] of REFUSED) {
    assert.throws(() => codecOf(schema ?? z.unknown()).encode(value), { message });
    assert.throws(
      () => codecOf(schema).encode(value),
      (error: Error) => message.test(error.message) && !error.message.includes("secret"),
    );
  }
});

test("an update leaves what it did not touch as it is stored", () => {
  for (const [schema, stored, change, source] of UPDATED) {
    assert.equal(update(schema, stored, change), source);
  }
});

test("an update that cannot do so is refused with the field's path", () => {
  for (const [schema, stored, change, message] of NOT_UPDATED) {
    assert.throws(() => update(schema, stored, change), { message });
  }
});

test("property: whatever is done to an array, each element that stays keeps what the program did not see, or the update is refused", async () => {
  const schema = z.array(z.object({ id: z.number(), at: z.coerce.date(), n: z.number() }));
  const keptOf = (id: number, hasUnknown: boolean): string => `{"id":${id},${DAY_2},${hasUnknown ? `"new":${id},` : ""}`;
  const step = fc.record({ kind: fc.constantFrom("remove", "insert", "edit", "to the front"), at: fc.nat(5) });
  const outcomes = new Set<boolean>();
  const property = fc.property(fc.nat(6), fc.boolean(), fc.array(step, { maxLength: 3 }), (length, hasUnknown, steps) => {
    const stored = `[${Array.from({ length }, (_, id) => `${keptOf(id, hasUnknown)}"n":0}`)}]`;
    const given = json(schema).decode(Buffer.from(stored));
    for (const { kind, at } of steps) {
      const taken = kind === "insert" ? [{ id: -1, at: new Date(0), n: 0 }] : given.splice(at, 1);
      const put = kind === "remove" ? [] : taken.map((element) => (kind === "edit" ? { ...element, n: 1 } : element));
      given.splice(kind === "to the front" ? 0 : at, 0, ...put);
    }
    const expected = given.map(({ id, n }) => (id < 0 ? `{"id":-1,"at":${EPOCH},"n":${n}}` : `${keptOf(id, hasUnknown)}"n":${n}}`));
    const mustPass = !hasUnknown && (steps.length === 1 || steps.every(({ kind }) => kind === "remove"));
    let source: string | undefined;
    try {
      source = update(schema, stored, () => given);
    } catch (error) {
      assert.match(mustPass ? "no refusal" : String(error), /the change of it would (erase|rewrite) \[\d\]/);
    }
    outcomes.add(source === undefined);
    if (source !== undefined) {
      assert.deepEqual(JSON.parse(source), JSON.parse(`[${expected}]`));
    }
  });
  await fc.assert(property, { numRuns: 1000 });
  assert.equal(outcomes.size, 2);
});

const ID = 1234567890123456789n;
/** All but the last two round to the number that is written as the third. The fourth is that number's own value. */
const IDS = [ID, ID + 1n, 1234567890123456800n, 1234567890123456768n, -9007199254740993n, 2n ** 127n + 1n];
const get = (schema: Schema<unknown> | undefined, stored: string): Value => codecOf(schema).decode(Buffer.from(stored));
/** A get, and a put of what it gave. */
const copy = (schema: Schema<unknown> | undefined, stored: string): string => codecOf(schema).encode(get(schema, stored));
/** Schemas of one id. */
const ID_SCHEMAS: Readonly<Record<string, Value>> = {
  "z.number()": z.number(),
  "z.number().catch(0)": z.number().catch(0),
  "z.number().refine(Number.isInteger)": z.number().refine(Number.isInteger),
  "z.coerce.number()": z.coerce.number(),
  "z.coerce.bigint()": z.coerce.bigint(),
  "z.bigint()": z.bigint(),
  "z.unknown()": z.unknown(),
  "v.integer()": v.pipe(v.number(), v.integer()),
  "v.fallback()": v.fallback(v.number(), 0),
  "v.bigint()": v.bigint(),
  "arktype's integer": type("number.integer"),
  "arktype's bigint": type("bigint"),
};

function recordOf(id: Value): Schema<unknown> {
  const { vendor } = id["~standard"];
  if (vendor === "arktype") {
    return type({ ids: id.array(), n: "number" }) as Value;
  }
  return vendor === "zod" ? z.object({ ids: z.array(id), n: z.number() }) : v.object({ ids: v.array(id), n: v.number() });
}

test("an integer is a bigint only where a number would write other digits", () => {
  const bigints = ["9007199254740993", "-9007199254740993", "18446744073709551615", "1000000000000000000000", "9".repeat(400)];
  for (const text of bigints) {
    assert.deepEqual([get(none, text), copy(none, `{"a":[${text}]}`)], [BigInt(text), `{"a":[${text}]}`]);
  }
  for (const text of ["1234567890123456789.00", "1.234567890123456789e18", "12345678901234567.890E+2"]) {
    assert.equal(get(none, text), ID);
  }
  const floats = ["1e30", "1.0000000000000001e+30", "9007199254740993.5", "0.1234567890123456789", "12345678901234567890e-1", "1e400"];
  for (const text of ["9007199254740991", "9007199254740992", "1234567890123456800", "-0", `"${ID}"`, ...floats]) {
    for (const schema of [none, z.unknown()]) {
      assert.deepEqual(get(schema, `[${text},${ID}]`), [JSON.parse(text), ID]);
    }
  }
  for (let spaces = 0; spaces < 33; spaces++) {
    assert.deepEqual(get(none, `[12345,${" ".repeat(spaces)}9007199254740993]`), [12345, 9007199254740993n]);
  }
  assert.equal(json().encode(IDS), `[${IDS}]`);
});

test("long ids keep their digits through a get and a put, an update and a move, whatever the schema calls them", () => {
  const stored = `{"ids":[${IDS}],"n":0}`;
  const reversed = `[${IDS.toReversed()}]`;
  for (const [name, schema] of [["no schema", none] as const, ...Object.entries(ID_SCHEMAS).map(([n, id]) => [n, recordOf(id)] as const)]) {
    assert.equal(copy(schema, stored), stored, name);
    assert.equal(json().encode(get(schema, stored).ids.reverse()), reversed, name);
    for (const hidden of ["", `,"hidden":${ID + 2n}`]) {
      const before = `{"ids":[${IDS}],"n":0${hidden}}`;
      assert.equal(update(schema, before, set({ n: 1 })), `{"ids":[${IDS}],"n":1${hidden}}`, name);
      const after = update(schema, before, (value) => ({ ...value, ids: value.ids.toReversed() }));
      assert.equal(after, `{"ids":${reversed},"n":0${hidden}}`, name);
    }
  }
});

test("a schema that moves, compares or coerces long ids gives each one exactly", () => {
  const numbers = z.array(z.number());
  const rows: ReadonlyArray<readonly [Schema<unknown>, string, unknown]> = [
    [numbers.transform((ids) => ids.slice(1)), `[${ID},${ID + 1n}]`, [ID + 1n]],
    [numbers.transform((ids) => ids.toSorted((a, b) => a - b)), `[${ID + 1n},${ID}]`, [ID, ID + 1n]],
    [numbers.refine((ids) => new Set(ids).size === 2), `[${ID},${ID + 1n},${ID}]`, [ID, ID + 1n, ID]],
    [z.object({ user_id: z.number() }).transform(({ user_id }) => ({ id: user_id })), `{"user_id":${ID}}`, { id: ID }],
    [z.tuple([z.number(), z.coerce.bigint(), z.coerce.string()]), `[${ID},${ID},${ID}]`, [ID, ID, `${ID}`]],
    [z.tuple([z.number(), z.string()]), `[${ID},"1234567890123456800"]`, [ID, "1234567890123456800"]],
    [z.tuple([z.number(), z.coerce.bigint().transform((id) => `u${id}`)]), `[${ID},${ID + 1n}]`, [ID, `u${ID + 1n}`]],
    [z.array(z.coerce.bigint()), `[5,${ID}]`, [5n, ID]],
    [z.number().transform(Math.sign).catch(0), `${ID}`, 1],
    [v.fallback(v.pipe(v.number(), v.transform(Math.sign)), 0), `${ID}`, 1],
    [
      z.coerce
        .bigint()
        .transform((id) => id % 100n)
        .catch(0n),
      `${ID}`,
      89n,
    ],
    [z.number().max(1e18), "1000000000000000000", 1e18],
  ];
  for (const [schema, stored, expected] of rows) {
    assert.deepEqual(get(schema, stored), expected);
  }
  assert.throws(() => get(items, `{"items":[{"id":${ID}},{"id":"2"}]}`), { message: /^items\[1\]\.id: [^;]*$/ });
});

test("property: ids that lie close together come out of a schema as they went in", async () => {
  const near = fc.tuple(fc.constantFrom(2n ** 53n, -(2n ** 53n), ID, 10n ** 21n), fc.integer({ min: -300, max: 300 }));
  const parts = fc.array(fc.tuple(near, fc.boolean()), { maxLength: 20 });
  const schema = z.array(z.union([z.string(), z.number()]));
  const property = fc.property(parts, (all) => {
    const texts = all.map(([[base, step], isQuoted]) => (isQuoted ? `"${base + BigInt(step)}"` : `${base + BigInt(step)}`));
    assert.equal(copy(schema, `[${texts}]`), `[${texts}]`);
  });
  await fc.assert(property, { numRuns: 300 });
});

test("a schema that converts a long id and takes no bigint reads and updates, but cannot write that id anew", () => {
  const money = z.number().transform((x) => new Money(x));
  const schema = z.object({ a: money, b: money.optional(), n: z.number() });
  const message = /^the schema may have rounded an integer above 2\^53; let it take a bigint/;
  for (const id of [ID, 1234567890123456800n, "1.7000000000000002e+16", `${ID},"hidden":1.2345678901234567E16`]) {
    assert.equal(update(schema, `{"a":${id},"n":0}`, set({ n: 1 })), `{"a":${id},"n":1}`);
  }
  assert.throws(() => copy(schema, `{"a":${ID},"n":0}`), { message });
  assert.throws(() => update(schema, `{"a":${ID},"n":0}`, (value) => ({ ...value, b: value.a })), { message });
  const coercing = z.coerce.number().transform((x) => new Money(x));
  assert.throws(() => copy(coercing, `${ID}`), { message });
  const exact = z.coerce.bigint().transform((id) => new Money(id as Value));
  for (const id of [...IDS, 10n ** 18n]) {
    assert.equal(copy(exact, `${id}`), `${id}`);
  }
  const inNanoseconds = z.object({ at: z.number().transform((ns) => new Date(ns / 1e6)), n: z.number() });
  assert.equal(update(inNanoseconds, `{"at":${ID},"n":0}`, set({ n: 1 })), `{"at":${ID},"n":1}`);
});

test("a program that gives bigints a toJSON still updates other fields, and stores no id as a string", (t) => {
  Object.assign(BigInt.prototype, {
    toJSON() {
      return String(this);
    },
  });
  t.after(() => Reflect.deleteProperty(BigInt.prototype, "toJSON"));
  assert.equal(update(none, `{"id":${ID}}`, set({ n: 1 })), `{"id":${ID},"n":1}`);
  assert.throws(() => copy(none, `{"id":${ID}}`), { message: /^id is a bigint, and would read back as a string;/ });
});

test("a schema that gives a promise is refused with both possible causes", () => {
  const message = /^the schema is asynchronous, or one of its checks has thrown;/;
  const secureUrl = z.string().refine((url) => new URL(url).protocol === "https:");
  assert.throws(() => json(secureUrl).encode("nope"), { message });
  assert.throws(() => codecOf(v.pipeAsync(v.string())).encode("a"), { message });
});

test("a default is written as the program saw it, whether or not the clock moves between the reads", () => {
  for (const [unknown, stepMs] of [
    ["", 0],
    ["", 1],
    [',"new":1', 1],
  ] as const) {
    let reads = 0;
    const schema = z.object({ n: z.number(), seenAt: z.number().default(() => 1 + stepMs * Math.floor(reads++ / 2)) });
    assert.equal(update(schema, `{"n":0${unknown}}`, set({ seenAt: 1 })), `{"n":0${unknown},"seenAt":1}`);
  }
});

test("a codec that is made from json() keeps its own stored form in an update", () => {
  const plain = json();
  const codec = {
    ...plain,
    encode: (value: unknown) => gzipSync(plain.encode(value)),
    decode: (stored: Uint8Array) => plain.decode(gunzipSync(stored)),
  };
  const revised = codec.revise?.(codec.encode({ n: 1 }), { n: 2 }) ?? "";
  assert.deepEqual(codec.decode(Buffer.from(revised)), { n: 2 });
});

test("a value that the codec cannot read can be replaced", () => {
  for (const stored of [Buffer.of(0xff), Buffer.from("text"), Buffer.from('{"items":1}')]) {
    assert.equal(codecOf(items).revise(stored, { items: [] }), '{"items":[]}');
  }
});

test("values may be nested as deeply as JSON.stringify takes them", () => {
  const nested = (depth: number): string => `${'{"a":'.repeat(depth)}1${"}".repeat(depth)}`;
  const deepest = [100_000, 3000, 1000].map(nested).find((source) => {
    try {
      return JSON.stringify(JSON.parse(source)) === source;
    } catch {
      return false; // older releases of Node run out of stack
    }
  });
  assert.ok(deepest !== undefined);
  for (const schema of [none, z.unknown()]) {
    assert.ok(codecOf(schema).encode(JSON.parse(deepest)) === deepest);
    assert.ok(update(schema, ` ${deepest}`, set({ n: 1 })) === `${deepest.slice(0, -1)},"n":1}`);
  }
});
