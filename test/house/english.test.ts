/**
 * Checks the rules of plain English that a program can check, in comments, messages and pages. It must never judge style: a sentence
 * that passes may still need rewriting.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readTexts, type Text } from "./texts.js";

const PROSE_COLUMNS_MAX = 120;
const CELL_CHARS_MAX = 100;

/** A capital "Who" or "What" opens a sentence. It is allowed in a question, and in a label of up to three words, such as "What happened". */
const PRONOUN_AS_SUBJECT = /\b(?:Who|Whom|Whose|Whoever|What|Whatever)\b(?![^.:\n]*\?)(?!(?: \w+){0,2}(?:["<]|\*\*| \|))/g;
/** The titles of tests begin in lower case. */
const PRONOUN_IN_TITLE = /\b(?:test\(|step\(t, )["`](?:who|whom|whoever|what|whatever) /g;
/** Matches "it is no member" and "the id is none", but not "there is no member", "is no longer" or "is no larger than". */
const NO_FOR_NOT = /(?<!\b[Tt]here[\s*/#]+)\b(?:is|are|was|were) (?:none\b(?! of)|no (?!longer|more|less|\w+ than)\w+)/g;

/** Generated code repeats the proto files, results are records of past runs, and this file quotes the mistakes. */
const EXEMPT = /\/gen\/|^bench\/results\/|\.json$|english\.test\.ts$/;
const texts = readTexts().filter(({ path }) => !EXEMPT.test(path));
const pages = texts.filter(({ path }) => path.endsWith(".md"));

function placesOf(pattern: RegExp, { path, text }: Text): readonly string[] {
  return [...text.matchAll(pattern)].map(({ index, 0: found }) => `${path}:${text.slice(0, index).split("\n").length}: ${found}`);
}

/** The places of a page's lines for which `isWrong` holds. Code blocks and the targets of links are left out, since they cannot wrap. */
function linesWhere(isWrong: (line: string) => boolean, { path, text }: Text): readonly string[] {
  return text
    .replaceAll(/```.*?```|(?<=\n\n)(?: {4}[^\n]*\n)+/gs, (code) => code.replaceAll(/[^\n]/g, ""))
    .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, "$1")
    .split("\n")
    .flatMap((line, i) => (isWrong(line) ? [`${path}:${i + 1}`] : []));
}

const isRow = (line: string): boolean => line.trimStart().startsWith("|");
const isLongProse = (line: string): boolean => !isRow(line) && line.length > PROSE_COLUMNS_MAX;
const hasLongCell = (line: string): boolean => isRow(line) && line.split("|").some((cell) => cell.trim().length > CELL_CHARS_MAX);

function assertNone(places: readonly string[], remedy: string): void {
  assert.ok(places.length === 0, `${remedy}\n${places.join("\n")}`);
}

test("no statement starts with who, whoever or what", () => {
  const places = texts.flatMap((text) => [...placesOf(PRONOUN_AS_SUBJECT, text), ...placesOf(PRONOUN_IN_TITLE, text)]);
  assertNone(places, 'Name the subject: "The bytes written", not "What was written".');
});

test('"is no" never stands for "is not a"', () => {
  const places = texts.flatMap((text) => placesOf(NO_FOR_NOT, text));
  assertNone(places, 'Write "is not a member", not "is no member".');
});

test("the prose of pages is wrapped", () => {
  const places = pages.flatMap((page) => linesWhere(isLongProse, page));
  assertNone(places, `Wrap these lines at ${PROSE_COLUMNS_MAX} columns.`);
});

test("table cells hold words, not paragraphs", () => {
  const places = pages.flatMap((page) => linesWhere(hasLongCell, page));
  assertNone(places, `Keep a cell within ${CELL_CHARS_MAX} characters: move the rest below the table, or use a list.`);
});

test("each rule finds its mistake, and leaves correct text alone", () => {
  const page = (...lines: readonly string[]): Text => ({ path: "a", text: lines.join("\n") });
  const subjects = page("Done. Whoever asks waits.", "Who asks?", "<h2>What happened</h2>", "/** What was written. */");
  assert.deepEqual(placesOf(PRONOUN_AS_SUBJECT, subjects), ["a:1: Whoever", "a:4: What"]);
  assert.deepEqual(placesOf(PRONOUN_IN_TITLE, page('test("what fails"', 'test("whole files"')), ['a:1: test("what ']);
  const denials = page("It is no member, 0 is none.", "There is no quorum, and there", " * is none. It is no longer used.");
  assert.deepEqual(placesOf(NO_FOR_NOT, denials), ["a:1: is no member", "a:1: is none"]);
  const long = "x".repeat(PROSE_COLUMNS_MAX + 1);
  const layout = page("```", long, "```", long, `[short](${long})`, `| ${long} |`, "| short ".repeat(20), "", `    ${long}`, "");
  assert.deepEqual(linesWhere(isLongProse, layout), ["a:4"]);
  assert.deepEqual(linesWhere(hasLongCell, layout), ["a:6"]);
  assert.ok(pages.length > 10, `${pages.length} pages found`);
});
