/**
 * The tests that planted bugs name exist, each invariant that is built has a bug, and MUTANTS.md lists them. Plants and runs nothing.
 */
import { deepEqual, ok } from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { PROMISES } from "../client/promises.ts";
import { CHECKS } from "../long/checks/names.ts";
import { loadPlanter, REPOSITORY } from "../testing/planter.ts";

const { readHarmfulBugs, testFileOf } = await loadPlanter();
const bugs = readHarmfulBugs();
const readDocument = (path: string): string => readFileSync(new URL(path, REPOSITORY), "utf8");

test("each test that a bug names is there", () => {
  for (const named of new Set(bugs.flatMap((bug) => bug.test ?? []))) {
    ok(existsSync(new URL(testFileOf(named), REPOSITORY)), named);
  }
});

test("each invariant that is built has a bug that breaks it", () => {
  const rows = readDocument("docs/internals/protocol.md").matchAll(/^\| (\d+) \| .* \| [AST ]+ \|$/gm);
  const built = [...rows].map(([, number]) => `invariant ${number}`);
  ok(built.length > 30);
  const broken = new Set(bugs.map(({ breaks }) => breaks));
  deepEqual(
    built.filter((invariant) => !broken.has(invariant)),
    [],
  );
});

test("each check of the client has a bug that breaks it", () => {
  deepEqual(new Set(bugs.filter(({ name }) => name.startsWith("npm-")).map(({ breaks }) => breaks)), new Set(PROMISES));
});

test("each check of the long seeds has a bug that breaks it", () => {
  deepEqual(new Set(bugs.filter(({ file }) => file.endsWith("/long.txt")).map(({ breaks }) => breaks)), new Set(CHECKS));
});

test("sim/mutants/MUTANTS.md says what caught each of them", () => {
  const record = readDocument("sim/mutants/MUTANTS.md");
  const listed = [...record.matchAll(/^\| ([a-z0-9-]+) \| (?!.*\*\*nothing yet\*\*)/gm)].map(([, name]) => name);
  deepEqual(listed.filter((name) => name !== "name").sort(), bugs.map(({ name }) => name).sort(), "npm run mutants writes that page");
});
