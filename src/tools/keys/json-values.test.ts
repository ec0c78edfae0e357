/** Files whose top-level values are JSON: what is stored for them, what is refused, and which values count as the same. */
import { deepEqual, equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { stringify } from "yaml";
import { fc } from "../../base/testing/fast-check.ts";
import { readDocument } from "./document.ts";
import { isSameJson } from "./json-text.ts";

async function read(file: string): Promise<Record<string, string>> {
  return Object.fromEntries((await readDocument(Buffer.from(file), "", { jsonValues: true })) ?? []);
}

const READ: ReadonlyArray<readonly [file: string, values: Record<string, string>]> = [
  ['{\n "a": { "b" : [ 1, "x ]\\" y" ] },\n "c": {}, "d":null}', { a: '{"b":[1,"x ]\\" y"]}', c: "{}", d: "null" }],
  ['{"id": 12345678901234567890, "v": [1.10, 1e999, -0]}', { id: "12345678901234567890", v: "[1.10,1e999,-0]" }],
  ["id: 12345678901234567890\nv: [1.10, 1e+999, -0]", { id: "12345678901234567890", v: "[1.10,1e+999,-0]" }],
  [
    "a: [True, ~, 'no', '1', !!str 2, 1.2.3, 2024-01-02, 9:30]\nb:",
    { a: '[true,null,"no","1","2","1.2.3","2024-01-02","9:30"]', b: "null" },
  ],
  ["a:\n  - on: 1\n    2: []\n  - |\n    x\n", { a: '[{"on":1,"2":[]},"x\\n"]' }],
  ["a: &a {x: 1, y: 2}\nb: {y: 3, <<: *a}\n---\nc: {}", { a: '{"x":1,"y":2}', b: '{"y":3,"x":1}', c: "{}" }],
  ['"a":\n  "b": 1\n', { a: '{"b":1}' }],
  ['{"a": [{"b": "b"}, {"c": {"b": ["b", "b"]}, "b": "}"}]}', { a: '[{"b":"b"},{"c":{"b":["b","b"]},"b":"}"}]' }],
  ['"a": 1#2\n', { a: '"1#2"' }],
];
for (const [file, values] of READ) {
  test(`reads ${JSON.stringify(file)}`, async () => deepEqual(await read(file), values));
}

const tenfold = (level: number): string => `l${level}: &l${level} [${Array(10).fill(`*l${level - 1}`)}]`;
const REFUSED: ReadonlyArray<readonly [file: string, message: RegExp]> = [
  ["a:\n  paused: no", /^line 2: 'no' may be a boolean or text/],
  ...["010", "0x1F", "1_000", "+1", ".5", "1.", "-.inf", ".NaN"].map((text) => [`a: [${text}]`, /is not a number in JSON/] as const),
  ["commit: 12e4567", /may be a number or a hash; expected 12e\+4567 or "12e4567"/],
  ['a: !!int "1"', /only the tag !!str/],
  ["a:\n  b: 1\n  b: 2", /^line 3: the key 'b' comes twice/],
  ['{"a": 1,\n"c": [{"b": {"b": 1}, "\\u0062" : 2}]}', /^line 2: the field 'b' comes twice in the value of 'c'/],
  ['"a": {"b": 1, "b": 1}\n', /^line 1: the field 'b' comes twice/],
  ['{"a": 1,\n"a": 2}', /^line 2: the key 'a' comes twice/],
  ["a: 1\n---\na: 2", /^line 3: the key 'a' comes twice/],
  ['{"a": 1,\n "b": [NaN]}', /^line 2: .* not valid JSON/],
  ['{"a": {"b": 1}', /not valid JSON/],
  ['{"a": 1 2}', /not valid JSON/],
  ["[1]", /expected keys with values/],
  ["a: &a [*a]", /nested deeper than 64 levels/],
  [["l0: &l0 x", ...[1, 2, 3, 4, 5, 6].map(tenfold)].join("\n"), /more than 100000 values$/],
  [[`l0: &l0 ${"x".repeat(10_000)}`, ...[1, 2, 3, 4].map(tenfold)].join("\n"), /more than 64 MiB$/],
];
for (const [file, message] of REFUSED) {
  test(`refuses ${JSON.stringify(file.slice(0, 30))}`, () => rejects(read(file), { name: "CliError", exitCode: 3, message }));
}

const COMPARED: ReadonlyArray<readonly [one: string, other: string, isSame: boolean]> = [
  ['{"a":1,"b":{"c":true,"d":"é"}}', ' { "b": {"d": "\\u00e9", "c": true},\n"a": 1 }', true],
  ["[1,2]", "[2,1]", false],
  ["12345678901234567890", "12345678901234567891", false],
  ["1.0", "1", false],
  ["1", '"1"', false],
  ["1", '{"rawJSON":"1"}', false],
  ['"a b"', '"ab"', false],
  ['{"a":null}', "{}", false],
  ["word", '"word"', false],
  ['"\udcff"', '"\\udcff"', false],
];
for (const [one, other, isSame] of COMPARED) {
  test(`compares ${JSON.stringify([one, other])}`, () => equal(isSameJson(one, other), isSame));
}

test("property: any value is stored as a json() view would store it, from JSON and from YAML", async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), async (given) => {
      const stored = JSON.stringify(given);
      const file = { value: JSON.parse(stored) };
      deepEqual(await read(JSON.stringify(file, null, 2)), { value: stored });
      deepEqual(await read(stringify(file, { compat: "yaml-1.1" })), { value: stored });
    }),
    { seed: 1, numRuns: 500 },
  );
});

test("values that are nested too deeply to compare count as different", () => {
  const deep = "[".repeat(100_000) + "]".repeat(100_000);
  equal(isSameJson(deep, ` ${deep}`), false);
});
