/** The lines of `tree` against a model that splits the keys as text, and calls itself for each folder. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../base/testing/fast-check.ts";
import { Piece } from "../../terminal/output/piece.ts";
import { bytesOf, printable, textOf } from "../../terminal/output/text.ts";
import { KeyTree } from "./key-tree.ts";

function modelOf(values: ReadonlyMap<string, string>, path: string, name: string, indent: string): string {
  const value = values.get(path);
  const below = [...values.keys()].filter((key) => /(^|\/)$/.test(path) && key.startsWith(path));
  const names = [...new Set(below.flatMap((key) => key.slice(path.length).match(/^[^/]*\/|^[^/]+/) ?? []))];
  const children = names.map((child, at) => {
    const [branch, further] = at === names.length - 1 ? ["└─ ", "   "] : ["├─ ", "│  "];
    return indent + branch + modelOf(values, path + child, child, indent + further);
  });
  return `${printable(name)}${value === undefined ? "" : ` = ${printable(value)}`}\n${children.join("")}`;
}

test("property: each folder and key has one line, with its branches and its value", async () => {
  const text = fc.string({ unit: fc.constantFrom("/", "/", "a", "0", " ", "é", "\x1b", "\udcff"), maxLength: 5 });
  const entries = fc.uniqueArray(fc.tuple(text, text), { selector: ([key]) => key });
  const property = fc.property(fc.constantFrom("", "top/"), entries, (folder, given) => {
    const pairs = given.map(([key, value]) => [bytesOf(folder + key), bytesOf(value)] as const).filter(([key]) => key.length > 0);
    pairs.sort(([a], [b]) => Buffer.compare(a, b));
    const tree = new KeyTree(bytesOf(folder));
    for (const [key, value] of pairs) {
      tree.add(key, value);
    }
    const piece = new Piece();
    const [lines, add] = tree.lines();
    for (const line of lines) {
      add(piece, line);
    }
    const values = new Map(pairs.map(([key, value]) => [textOf(key), textOf(value)]));
    equal(piece.take().toString(), modelOf(values, folder, folder || ".", ""));
  });
  await fc.assert(property, { numRuns: 500 });
});
