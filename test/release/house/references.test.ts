/**
 * Citations lead somewhere: each `PROTOCOL §4.2` to a heading of that page in docs/, each `invariant 29` to a row of PROTOCOL §7.1, each
 * source file that a page names to a file.
 * A citation names its document just before the §: a page of docs/, by its path or in capitals, an RFC (`RFC 9113 §8.1`), or a paper, whose
 * title ends with a comma (`Paxos Made Live, §5.2`). In a page of docs/ a § without a document is a section of that page.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readTexts, type Text } from "./texts.ts";

/** Between two words of a citation, which may go on in the next line of a comment. */
const GAP = "[\\s*]+";
const list = (item: string): string => `(${item}(?:(?:,|${GAP}(?:and|or|to))${GAP}${item})*)`;
/** Captures: an RFC or a paper; a page of docs/; the numbers. */
const SECTIONS = new RegExp(
  `(?:\\b(?:(RFC${GAP}\\d+|[A-Z]\\w*,)|([A-Z]{2,}|\\w+(?=\\.md))(?:\\.md\\)?)?)${GAP})?${list("§\\d+(?:\\.\\d+)*")}`,
  "g",
);
const INVARIANTS = new RegExp(`\\binvariants?:?${GAP}${list("\\d+")}`, "gi");

const texts = readTexts();
/** "PROTOCOL" for docs/internals/protocol.md. */
const pageOf = (path: string): string | undefined => /^docs\/\w+\/([\w-]+)\.md$/.exec(path)?.[1]?.toUpperCase();
const captures = (text: string, pattern: RegExp): readonly string[] => [...text.matchAll(pattern)].map(([, captured = ""]) => captured);
/** The numbered headings of each page of docs/. */
const headings = new Map(texts.map(({ path, text }) => [pageOf(path), captures(text, /^#+ (\d+(?:\.\d+)*)\.? /gm)]));
const protocol = texts.find(({ path }) => pageOf(path) === "PROTOCOL")?.text ?? "";
const invariants = captures(protocol.slice(protocol.indexOf("### 7.1 ")), /^\| (\d+) \|/gm);

/** The citations of one text that lead nowhere, each with its place and the numbers that there are. */
function wrongCitations({ path, text }: Text): readonly string[] {
  const wrong: string[] = [];
  const check = ({ index, 0: cited }: RegExpExecArray, numbers: string, known: readonly string[], there: string): void => {
    if (!numbers.match(/\d+(?:\.\d+)*/g)?.every((number) => known.includes(number))) {
      const line = text.slice(0, index).split("\n").length;
      wrong.push(`${path}:${line}: "${cited.replaceAll(/[\s*]+/g, " ")}": ${there} ${known.join(" ")}`);
    }
  };
  for (const match of text.matchAll(SECTIONS)) {
    const [, foreign, page = pageOf(path), numbers = ""] = match;
    if (foreign === undefined) {
      const there = page === undefined ? "name the document, as in PROTOCOL §1.4" : `the sections of ${page} are`;
      check(match, numbers, headings.get(page?.toUpperCase() ?? "") ?? [], there);
    }
  }
  for (const match of text.matchAll(INVARIANTS)) {
    check(match, match[1] ?? "", invariants, "the invariants of PROTOCOL §7.1 are");
  }
  return wrong;
}

test("every section and invariant that is cited exists", () => {
  assert.deepEqual(texts.flatMap(wrongCitations), []);
});

test("every source file that a page of docs/ names exists", () => {
  const named = texts.flatMap(({ path, text }) =>
    pageOf(path) === undefined ? [] : captures(text, /`([\w./-]+\.(?:ts|js|txt|proto))`/g).map((file) => ({ path, file })),
  );
  assert.ok(named.length > 50, `${named.length} found`);
  const isThere = (file: string): boolean => texts.some(({ path }) => `/${path}`.endsWith(`/${file}`));
  assert.deepEqual(
    named.filter(({ file }) => !isThere(file)),
    [],
  );
});

test("a section and an invariant have a number of their own", () => {
  for (const numbers of [headings.get("PROTOCOL") ?? [], invariants]) {
    assert.ok(numbers.length >= 40, `${numbers.length} found`);
    assert.deepEqual([...new Set(numbers)], numbers);
  }
});

test("a wrong citation is told with its place; RFCs and papers are left alone", () => {
  // With # for §, so that this file cites nothing wrong itself.
  const wrongIn = (text: string): readonly string[] =>
    wrongCitations({ path: "a.ts", text: text.replaceAll("#", "§") }).map((told) => told.replaceAll("§", "#").replace(/": .*/, '"'));
  assert.deepEqual(wrongIn("PROTOCOL #1.4,\n * #1.5; RFC 9113 #99; Lamport, Paxos Made Simple, #99.1; docs/internals/storage.md #3"), []);
  assert.deepEqual(wrongIn("one\ntwo (PROTOCOL\n * #1.4 and #1.44)\n NOWHERE #1, (#1.4)"), [
    'a.ts:2: "PROTOCOL #1.4 and #1.44"',
    'a.ts:4: "NOWHERE #1"',
    'a.ts:4: "#1.4"',
  ]);
  const unused = Number(invariants.at(-1)) + 1;
  assert.deepEqual(wrongIn(`an ${"invariant"} 1 and ${unused}`), [`a.ts:1: "${"invariant"} 1 and ${unused}"`]);
});
