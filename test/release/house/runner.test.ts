/** The runner of the tests: what it runs where, and that a run repeats. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { ROOT } from "../../support/processes.ts";

const load = (name: string) => import(pathToFileURL(join(ROOT, "scripts/test", name)).href);
const { GROUPS, PARTS, jobsOf, isOnlyInFull, testFiles } = await load("jobs.js");
const { runWeighted } = await load("schedule.js");

const filesOf = (tier: string, isShort: boolean): string[] => testFiles({ tier, patterns: [], isShort }).files;
const all = filesOf("all", false);

test("a file is quick, slow, or slow and only in a full run", () => {
  assert.deepEqual([...filesOf("quick", true), ...filesOf("slow", true), ...all.filter(isOnlyInFull)].sort(), all);
});

test("the parts that .ci/run --full names have each file once", () => {
  const parts = /^all_parts=\((.*)\)/m.exec(readFileSync(join(ROOT, ".ci/run"), "utf8"))?.[1]?.split(" ") ?? [];
  assert.deepEqual(parts.sort(), Object.keys(PARTS).sort());
  assert.deepEqual(
    parts.flatMap((part) => testFiles({ tier: "all", patterns: [], isShort: false, group: undefined, part }).files).sort(),
    all,
  );
});

test("each file is in one job, and a slow one shares its process only if it tests the server or its API", () => {
  const { computing, withServers } = jobsOf(all);
  const jobs: string[][] = [...computing, ...withServers].map(({ files }) => files);
  assert.deepEqual(jobs.flat().sort(), all);
  const sharing = jobs.filter((files) => files.length > 1).flat();
  assert.ok(sharing.length > 200, `${sharing.length} files share a process`);
  assert.deepEqual(
    sharing.filter((file) => file.includes(".slow.") && (isOnlyInFull(file) || !/^src\/(core\/server|api)\//.test(file))),
    [],
  );
});

test("the groups that run with other programs have their tests, and not the simulator's", () => {
  const groupsOf = (file: string): string[] =>
    Object.keys(GROUPS).filter((group) => testFiles({ tier: "all", patterns: [], isShort: false, group }).files.includes(file));
  const files = ["src/main/http/gateway.test.ts", "test/tools/migrate/manual.slow.test.ts", "test/tools/commands/backup.slow.test.ts"];
  assert.deepEqual([...files, "sim/run.slow.test.ts"].map(groupsOf), [["--node-apis"], ["--moves"], ["--executable"], []]);
});

test("no test lets fast-check take its seed from the clock", () => {
  assert.deepEqual(
    all.filter((file) => /^import .* from "fast-check"/m.test(readFileSync(join(ROOT, file), "utf8"))),
    [],
  );
});

test("jobs start in order as they fit the budget, and one that never fits runs alone", async () => {
  const weights = { a: 1, b: 1, huge: 4, c: 0.5, d: 0.5 };
  const running = new Map<string, () => void>();
  const done = runWeighted(
    Object.entries(weights).map(([name, weight]) => ({ name, weight })),
    1.5,
    ({ name }: { name: string }) => new Promise<void>((resolve) => running.set(name, resolve)),
  );
  const seen = [[...running.keys()].join()];
  for (const name of ["a", "c", "b", "d", "huge"]) {
    running.get(name)?.();
    running.delete(name);
    await setImmediate();
    seen.push([...running.keys()].join());
  }
  assert.deepEqual(seen, ["a,c", "c,b", "b,d", "d", "huge", ""]);
  await done;
});

test("a file fails if it has no test, or exits with 0 before its last one", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const first = 'test("first", (t) => t.test("inner", () => new Promise(setImmediate)));';
  const files = { whole: first, empty: "", early: `${first} test("exits", () => process.exit(0));` };
  for (const [name, tests] of Object.entries(files)) {
    writeFileSync(join(folder, `${name}.mjs`), `import { test } from "node:test"; ${tests}`);
  }
  writeFileSync(
    join(folder, "run.mjs"),
    `import { runProgram } from ${JSON.stringify(pathToFileURL(join(ROOT, "scripts/test/run-job.js")))};
    for (const name of ${JSON.stringify(Object.keys(files))}) {
      await runProgram(process.cwd() + "/" + name + ".mjs", name, { failed: [], printed: [], costs: {} });
    }`,
  );
  const printed = execFileSync(process.execPath, ["run.mjs"], { cwd: folder, env: {}, encoding: "utf8" });
  assert.equal(printed.replace(/ .* /g, " "), "ok whole\nFAILED empty\nFAILED early\n");
});
