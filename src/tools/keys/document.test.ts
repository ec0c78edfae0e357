/** The files of `import` and `edit`: what people write, what `export` writes, and what is refused. */
import { deepEqual, equal, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { stringify } from "yaml";
import { fc } from "../../base/testing/fast-check.ts";
import { textOf } from "../../terminal/output/text.ts";
import { documentLine, readDocument } from "./document.ts";

async function read(file: string | Uint8Array) {
  const values = await readDocument(Buffer.from(file), "");
  return { values: values && Object.fromEntries(values) };
}

const READ: ReadonlyArray<readonly [file: string, values: Record<string, string>]> = [
  ["city: Paris\n", { city: "Paris" }],
  ['"a": "1" # c\n"b": \'it\'\'s\'', { a: "1", b: "it's" }],
  ['{"pool":20,"on":true,"id":12345678901234567890,"v":1.10}', { pool: "20", on: "true", id: "12345678901234567890", v: "1.10" }],
  ['{\n\t"db": {\n\t\t"host": "x"\n\t}\n}', { "db/host": "x" }],
  ["db/:\n  host: x\n  pool: {max: 010}", { "db/host": "x", "db/pool/max": "010" }],
  ["a: no\nb: ~\nc:\nd: 2024-01-02\n1e3: !!str 0x1F\n", { a: "no", b: "~", c: "", d: "2024-01-02", "1e3": "0x1F" }],
  ["%YAML 1.1\n---\na: 1:30\nb: yes\n...\n", { a: "1:30", b: "yes" }],
  ["a: |\r\n  1\r\n  2\r\nb: >-\r\n  x\r\n  y\r\n", { a: "1\n2\n", b: "x y" }],
  ["a: &a {x: 1, y: 2}\nb:\n  y: 3\n  <<: *a\n", { "a/x": "1", "a/y": "2", "b/x": "1", "b/y": "3" }],
  ['a: "\\udce9\\t\\e"\n---\nb: 2', { a: "\udce9\t\u001b", b: "2" }],
  ['\ufeff"a": "1"\r"b": "2"\r', { a: "1", b: "2" }],
  ['---\n# c\n"a":"1", "b":"2"\n   "c" : "3"\n', { a: "1", b: "2", c: "3" }],
  ["# only a comment\n", {}],
];
for (const [file, values] of READ) {
  test(`reads ${JSON.stringify(file)}`, async () => deepEqual(await read(file), { values }));
}

test("UTF-16 is read, and a blank file is told from one without keys", async () => {
  deepEqual((await read(Buffer.from('\ufeff{"a":"b"}', "utf16le"))).values, { a: "b" });
  equal((await read("\ufeff \r\n")).values, undefined);
});

const tenfold = (level: number): string => `l${level}: &l${level} {${[..."0123456789"].map((key) => `${key}: *l${level - 1}`).join(", ")}}`;
const REFUSED: Readonly<Record<string, readonly [file: string, message: RegExp]>> = {
  "a list": ['{"\\u001b[31mk":[]}', /^line 1: the value of '\\x1b\[31mk' is a list/],
  "a key twice in JSON": ['{"a/b":"1",\n"a\\u002fb":"1"}', /^line 2: the key 'a\/b' comes twice$/],
  "a key twice in the lines of an export": ['"a": "1"\n"a": "2"\n', /^line 2: the key 'a' comes twice$/],
  "a key twice in YAML": ["a: 1\n'a': 2", /^line 2: the key 'a' comes twice$/],
  "a key as a path and in a folder": ["a: {b: 1}\na/b: 2", /^line 2: the key 'a\/b' comes twice$/],
  "a key in two documents": ["a: 1\n---\na: 2", /^line 3: the key 'a' comes twice$/],
  "a folder twice": ["db: {host: x}\ndb: {port: 1}", /^line 2: the key 'db' comes twice$/],
  "a folder twice in JSON": ['{"a": {"db": {"host": "x"},\n"db": {}}}', /^line 2: the key 'db' comes twice$/],
  "an export that was cut off": ['{\n  "a": "1",\n  "b": "2"\n', /^line 3: this is not valid YAML/],
  "a missing comma": ['{"a": "1"\n "b": "2"}', /^line 2: this is not valid YAML/],
  "a comment in JSON": ['{"a": "1",\n // why\n "b": "2"}', /^line 2: JSON has no comments/],
  "an object of JavaScript": ["{a:1}", /^line 1: a key in braces has no value/],
  "a no-break space after a key": ["a:\u00a01\nb: 2", /^line 1: .*no-break spaces/],
  "another format": ["A=1\nB=2", /^line 1: expected keys with values/],
  "a tag": ["a: 1\npassword: !secret", /^line 2: the tag !secret is not supported/],
  "an alias without an anchor": ["host: *.example.org", /^line 1: .* needs quotes/],
  "half a character": ['{"a":"\\ud83d"}', /^line 1: an escape stands for half of a character/],
  "deep brackets": [`a: ${"[".repeat(100_000)}`, /^line 1: nested deeper than 64 levels$/],
  "a map within itself": ["a: &a {b: *a}", /nested deeper than 64 levels$/],
  "aliases of aliases": [["l0: &l0 x", ...[1, 2, 3, 4, 5, 6, 7, 8, 9].map(tenfold)].join("\n"), /more than 100000 values$/],
  "a long value that aliases repeat": [
    `a: &a ${"x".repeat(1_000_000)}\n${Array.from({ length: 100 }, (_, key) => `k${key}: *a\n`).join("")}`,
    /^line 68: the keys and values stand for more than 64 MiB$/,
  ],
  "aliases before a long comment": [
    ["l0: &l0 x", ...[1, 2, 3, 4, 5].map(tenfold), `# ${"x".repeat(2_000_000)}`].join("\n"),
    /more than 100000 values$/,
  ],
  "a long list": [`a:\n${"- x\n".repeat(2_000_000)}`, /^line \d+: the text is too long for YAML: .* about 200000 keys$/],
  "much YAML": [`"a": "1"\n${"b: 2\n".repeat(2_000_000)}`, /^line 2: input of more than 8 MiB must have the form that export writes/],
};
for (const [what, [file, message]] of Object.entries(REFUSED)) {
  test(`refuses ${what}`, () => rejects(read(file), { name: "CliError", exitCode: 3, message }));
}

test("an export may be larger than other YAML, and a value may be all escapes", async () => {
  const value = "\n".repeat(5_000_000);
  equal((await read(documentLine("k", value))).values?.["k"] === value, true);
});

test("the files that version 0.1.0 exported give the bytes that it held", async () => {
  const everyByte = Array.from({ length: 256 }, (_, byte) => [Uint8Array.of(byte), Uint8Array.of(0xc3, byte)].map(textOf));
  const odd = ["k".repeat(1100), "<<", "# no: comment", "\ufeff\u2028\u0085\u202e💩", "null", " "].map((text) => [`.${text}`, text]);
  for (const format of ["json", "yaml"]) {
    const path = `testdata/export-0.1.0.${format}.txt`;
    const values = Object.fromEntries([...everyByte, ...odd, ["", "the prefix itself"]]);
    deepEqual(await read(readFileSync(new URL(path, import.meta.url))), { values });
  }
});

test("property: any bytes survive export and import, also beside a line that needs the library", async () => {
  const parts = fc.array(
    fc.oneof(
      fc.uint8Array(),
      fc.string({ unit: "binary" }).map((text) => Buffer.from(text)),
    ),
    { maxLength: 4 },
  );
  const texts = parts.map((all) => textOf(Buffer.concat(all)));
  await fc.assert(
    fc.property(texts, texts, async (key, value) => {
      const line = documentLine(`.${key}`, value);
      deepEqual((await read(`{\n  ${line}\n}\n`)).values, { [`.${key}`]: value });
      deepEqual((await read(`${line}\n`)).values, { [`.${key}`]: value });
      deepEqual((await read(`${line}\nother: 1\n`)).values, { [`.${key}`]: value, other: "1" });
    }),
    { seed: 1 },
  );
});

test("property: any text survives as other programs write it in YAML", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom(..."a1 \n\t:#-'\"{[|>&*!é") }), async (value) => {
      deepEqual((await read(stringify({ value }))).values, { value });
    }),
    { seed: 1, numRuns: 300 },
  );
});
