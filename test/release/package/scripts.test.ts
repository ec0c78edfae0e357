/** The scripts `bench`, `check` and `release`, without running their programs, and the hosted workflows. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, runProgram } from "../../support/processes.ts";
import { VERSION } from "./instructions.ts";

const RUN = join(ROOT, "scripts/run.js");
const LACKS_ACTIONLINT = spawnSync("actionlint", ["-version"]).status !== 0 && "actionlint is NOT INSTALLED (conda-forge has it)";

const run = (...words: string[]) => runProgram(process.execPath, [RUN, ...words]);

test("every program exists", () => {
  for (const [path] of readFileSync(RUN, "utf8").matchAll(/(?<=\[")[\w/-]+\.[jt]s/g)) {
    assert.ok(existsSync(join(ROOT, path)), path);
  }
});

test("an unknown or missing name is refused with the list of names", async () => {
  for (const words of [["check", "fuz"], ["check"], ["check", "--minutes", "1"], ["check", "constructor"]]) {
    const { status, stderr } = await run(...words);
    assert.equal(status, 2);
    assert.match(stderr, /^Error: .*\nUsage: npm run check -- NAME[\s\S]*\n {2}fuzz /);
  }
});

test("a Node that is older than `engines` asks for gets one sentence in place of a build", async () => {
  const least = Number(JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")).engines.node.replace(">=", ""));
  const older = `data:text/javascript,Object.defineProperty(process.versions, "node", { value: "${least - 1}.9.0" })`;
  const { status, stderr } = await runProgram(process.execPath, ["--import", older, join(ROOT, "scripts/prepare.js")]);
  assert.deepEqual([status, stderr], [1, `Error: Synod needs Node.js ${least} or newer, but this is ${least - 1}.9.0.\n`]);
});

test("a release's tag must name the version", async () => {
  const check = (tag: string) => runProgram(process.execPath, [join(ROOT, "scripts/release/check-tag.ts"), tag]);
  assert.equal((await check(`v${VERSION}`)).status, 0);
  for (const tag of [VERSION, `v${VERSION}1`, ""]) {
    const { status, stderr } = await check(tag);
    assert.equal(status, 1);
    assert.match(stderr, /^Error: the tag is .*, but the version is .*\ntry: /);
  }
});

test("actionlint accepts the workflows", { skip: LACKS_ACTIONLINT }, async () => {
  const { status, stdout, stderr } = await runProgram("actionlint", [".github/workflows/ci.yml", ".github/workflows/release.yml"], {
    cwd: ROOT,
  });
  assert.equal(status, 0, stdout + stderr);
});
