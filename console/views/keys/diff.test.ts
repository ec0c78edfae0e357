/** For seeded pairs of values, a difference leads from one to the other, and its summary is a part of it. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../src/base/testing/fast-check.ts";
import { utf8Encode } from "../../../src/base/utf8.ts";
import { type DiffLine, diffLines, inBrief } from "./diff.ts";
import { comparable } from "./value-forms.ts";

/** Few names and numbers, so that they repeat. */
const field = fc.tuple(fc.constantFrom("n", "port"), fc.nat(3));
const lineEnd = fc.constantFrom("\n", "\n", "\r\n", " \n", "\n\n");
const json = field.map(([name, value]) => JSON.stringify({ [name]: value }));
const yaml = fc.tuple(fc.constantFrom("", "  ", "  - "), field, lineEnd).map(([start, pair, end]) => start + pair.join(": ") + end);
const plain = fc.tuple(fc.constantFrom("a", "b", "", " a", "a → b"), lineEnd).map((parts) => parts.join(""));

/** Two values whose items are shared, or are only in one of them. */
function pairsOf(item: fc.Arbitrary<string>, join: (items: readonly string[]) => string): fc.Arbitrary<readonly [string, string]> {
  const placed = fc.tuple(item, fc.constantFrom("both", "both", "both", "before", "after"));
  return fc.array(placed, { maxLength: 30, size: "max" }).map((items) => {
    const without = (other: string): string => join(items.flatMap(([text, place]) => (place === other ? [] : [text])));
    return [without("after"), without("before")];
  });
}

const PAIRS = fc.oneof(
  pairsOf(json, (items) => `[${items.join()}]`),
  pairsOf(yaml, (items) => items.join("")),
  pairsOf(plain, (items) => items.join("").slice(0, -1)),
);

/** Reads both texts along a difference. Each of its lines must be the next one of the texts that it speaks of. */
function checkDifference(lines: readonly DiffLine[], texts: readonly string[]): void {
  const [old = [], fresh = []] = texts.map((text) => (text === "" ? [] : text.split("\n")));
  for (const { kind, text } of lines) {
    if (kind === "skipped") {
      deepEqual(old.splice(0, Number(text)), fresh.splice(0, Number(text)));
    } else {
      for (const side of { same: [old, fresh], removed: [old], added: [fresh] }[kind]) {
        equal(side.shift(), text);
      }
    }
  }
  deepEqual([old, fresh], [[], []]);
}

test("a summary is the first removed and added lines of the real difference, and says if there are more", async () => {
  const property = fc.property(PAIRS, ([before, after]) => {
    const texts = comparable(utf8Encode(before), utf8Encode(after));
    const lines = diffLines(...texts);
    checkDifference(lines, texts);
    const { first, hasMore } = inBrief(lines);
    equal(first.length === 0, before === after);
    const indents = new Set<string>();
    let unshown = 0;
    for (const kind of ["removed", "added"]) {
      const [real = [], shown = []] = [lines, first].map((all) => all.filter((line) => line.kind === kind).map(({ text }) => text));
      equal(shown.length, Math.min(3, real.length), `${kind} lines`);
      unshown += real.length - shown.length;
      for (const [at, text] of shown.entries()) {
        const line = real[at] ?? "";
        const indent = " ".repeat(line.length - text.length);
        equal(indent + text, line);
        indents.add(indent);
      }
    }
    ok(indents.size <= 1, "a change of indentation stays");
    equal(hasMore, unshown > 0);
  });
  await fc.assert(property, { numRuns: 1000 });
});

test("a long line is cut between characters", () => {
  const [line] = diffLines("", `x${"😀".repeat(300)}y`);
  equal(line?.text, `x${"😀".repeat(99)} … ${"😀".repeat(99)}y`);
});
