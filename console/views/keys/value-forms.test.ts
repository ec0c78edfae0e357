/** Keys and values as people see them: no byte is lost on the way, and what is too long stays short. */
import { deepEqual, equal, notEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { bytesOf, foldersOf, nameOf, nameOfText, textOf } from "../../parts/key-name.ts";
import { diffLines } from "./diff.ts";
import { linesOfJson } from "./json-text.ts";
import { comparable, formsOf, hexLines } from "./value-forms.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test("a key of any bytes has a text, and the text leads back to it", () => {
  const all = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  for (const [key, text] of [
    [bytes("app/limits"), "app/limits"],
    [bytes("größe/\u{1f600}"), "größe/\u{1f600}"],
    [bytes("a\\x00b"), "a\\\\x00b"],
    [Uint8Array.of(0x61, 0, 0x0a), "a\\x00\\x0a"],
    [Uint8Array.of(0x61, 0xff, 0xc3, 0xbc), "a\\xff\\xc3\\xbc"],
    [bytes("rtl\u202egnp.exe"), "rtl\\u202egnp.exe"],
    [bytes("a\u00a0\u{e0041}\\u202e"), "a\\u00a0\\U000e0041\\\\u202e"],
    [bytes(" a b  c "), "\\x20a b \\x20c\\x20"],
    [all, undefined],
  ] as const) {
    const name = nameOf(key);
    deepEqual(bytesOf(name), new Uint8Array(key));
    equal(nameOfText(textOf(name)), name);
    ok(text === undefined || textOf(name) === text, textOf(name));
  }
  deepEqual(foldersOf(nameOfText("a/b//c")), ["a/", "a/b/", "a/b//"]);
  deepEqual(foldersOf(nameOfText("a")), []);
});

test("names sort as the store sorts keys", () => {
  const keys = [bytes("a"), bytes("a/"), bytes("é"), bytes("\u{10000}"), bytes("\uffff"), Uint8Array.of(0xff)];
  const sorted = [...keys].sort((a, b) => Buffer.compare(a, b)).map(nameOf);
  deepEqual(keys.map(nameOf).sort(), sorted);
});

test("JSON is laid out in lines without a change to what it says", () => {
  equal(
    linesOfJson('{"a":1,"list":["x","y, [z]"],"b":{},"c":[]}'),
    '{\n  "a": 1,\n  "list": [\n    "x",\n    "y, [z]"\n  ],\n  "b": {},\n  "c": []\n}',
  );
  equal(linesOfJson('{"n":12345678901234567890.10,"n":1e400}'), '{\n  "n": 12345678901234567890.10,\n  "n": 1e400\n}');
  equal(linesOfJson('[{"a":"\\"{"}]'), '[\n  {\n    "a": "\\"{"\n  }\n]');
  for (const text of ["", "12", '"a"', "{", "[1,]", "hello"]) {
    equal(linesOfJson(text), undefined);
  }
  const depth = 50_000;
  const deep = `${"[".repeat(depth)}${"]".repeat(depth)}`;
  equal(linesOfJson(deep)?.replace(/\s/g, ""), deep);
});

test("the form that fits a value is chosen", () => {
  deepEqual(
    [bytes("16"), bytes('{"a":1}'), bytes(""), Uint8Array.of(0xff), bytes("a\u0000b")].map((value) => formsOf(value).best),
    ["text", "json", "text", "hex", "hex"],
  );
  equal(hexLines(bytes("0123456789abcdefg\n")).split("\n")[1], `00000010  67 0a ${" ".repeat(42)} g.`);
});

test("different values are never compared as equal", () => {
  for (const [a, b] of [
    ['{"a":1}', '{ "a": 1 }'],
    ["", "{}"],
    ["a", "a\n"],
  ] as const) {
    notEqual(...comparable(bytes(a), bytes(b)));
  }
  notEqual(...comparable(Uint8Array.of(0xff), Uint8Array.of(0xfe)));
});

/** `-a +b  c` for a removed, an added and an equal line; `~4` for four lines that are left out. */
function inShort(before: string, after: string): string {
  const signs = { same: " ", added: "+", removed: "-", skipped: "~" };
  return diffLines(before, after)
    .map(({ kind, text }) => `${signs[kind]}${text}`)
    .join("|");
}

test("a difference has the lines that changed, and a few around them", () => {
  equal(inShort("a\nb\nc", "a\nx\nc"), " a|-b|+x| c");
  equal(inShort("", "a\nb"), "+a|+b");
  equal(inShort("a\nb", ""), "-a|-b");
  equal(inShort("a\na\nb", "a\nb\nb"), " a|-a|+b| b");
  const lines = Array.from({ length: 20 }, (_, index) => `${index}`);
  equal(inShort(lines.join("\n"), lines.with(10, "x").join("\n")), "~7| 7| 8| 9|-10|+x| 11| 12| 13|~6");
});

test("the difference of two megabytes is short, and shows where it is", () => {
  const many = Array.from({ length: 100_000 }, (_, index) => `line ${index}`);
  const other = many.map((line) => `${line}!`);
  ok(diffLines(many.join("\n"), other.join("\n")).length < 1000);
  const long = "x".repeat(1_000_000);
  const [removed, added] = diffLines(`${long}a${long}`, `${long}b${long}`);
  ok(removed !== undefined && removed.text.length < 1000 && removed.text.includes("xax"));
  ok(added !== undefined && added.text.length < 1000 && added.text.includes("xbx"));
});

test("long lines show every place where they differ", () => {
  const fields = Array.from({ length: 2000 }, (_, index) => `field${index}=0`);
  const [theirs, mine] = [fields.with(1500, "THEIRS").join(), fields.with(3, "MINE").with(1900, "ALSO").join()];
  const [removed, , added] = diffLines(`${theirs}\nold`, `${mine}\nnew`).map(({ text }) => text);
  ok(removed?.includes(",THEIRS,") && removed.includes(",field3=0,") && removed.length < 1000, removed);
  ok(added?.includes(",MINE,") && added.includes(",field1500=0,") && added.includes(",ALSO,") && added.length < 1000, added);
});
