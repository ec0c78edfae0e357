// Only in a full run.
/** `npm run release`, on a copy of the working tree. */
import assert from "node:assert/strict";
import { appendFileSync, existsSync, lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, runProgram } from "../../support/processes.ts";
import { commitAll, copyCheckout } from "./checkout.ts";
import { run } from "./npm.ts";

const NEXT = "98.76.54";
const ARCHIVE = `synod-${NEXT}-linux-${process.arch}.tar.gz`;
const NAMES = [ARCHIVE, `synod-${NEXT}.tgz`, `synod-client-${NEXT}.tgz`];
const CURRENT: string = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")).version;
const skip = (!existsSync(join(ROOT, ".git")) && "this is not a git checkout") || (process.platform !== "linux" && "this is not Linux");

test("a release sets the version and packs", { skip }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-release-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const copy = copyCheckout(folder);
  const release = (...words: string[]) =>
    runProgram("npm", ["run", "--silent", "release", "--", ...words], { cwd: copy, withinMs: 600_000 });
  const changes = (): string => run(copy, "git", "status", "--porcelain");
  async function refuses(words: readonly string[], reason: RegExp): Promise<void> {
    const before = changes();
    const { status, stderr } = await release(...words);
    assert.equal(status, 1, stderr);
    assert.match(stderr, new RegExp(`Error: .*${reason.source}[^]*\\ntry: `));
    assert.equal(changes(), before);
  }

  await t.test("it refuses bad input and a tree that is not ready, and changes nothing", async () => {
    for (const words of [["v1.2.3"], ["1.2"], ["1.02.3"], [NEXT, "--publish"]]) {
      await refuses(words, /is not a version/);
    }
    await refuses(["0.0.9"], /before the current/);
    await refuses([NEXT], /no section "## 98.76.54"/);
    appendFileSync(join(copy, "CHANGELOG.md"), `\n## ${NEXT}\nSome changes.\n`);
    await refuses([NEXT], /not committed:\n M CHANGELOG.md/);
    commitAll(copy);
    run(copy, "git", "-c", "tag.gpgSign=false", "tag", `v${CURRENT}`);
    await refuses([CURRENT], /is released/);
  });

  await t.test("a failed build leaves the old version", async () => {
    const path = join(copy, "scripts/declare.js");
    const source = readFileSync(path);
    writeFileSync(path, "(");
    commitAll(copy);
    await refuses([NEXT], /npm pack failed/);
    writeFileSync(path, source);
    commitAll(copy);
  });

  await t.test("the archive, both packages and the chart have the new version, and the tag is left to its user", async () => {
    const { status, stdout, stderr } = await release(NEXT);
    assert.equal(status, 0, stderr);
    assert.ok(lstatSync(join(copy, "node_modules")).isSymbolicLink(), "the borrowed dependencies are left alone");
    assert.match(stdout, new RegExp(`git commit .*\\n {2}git tag v${NEXT}\\n$`));
    assert.equal(run(copy, "git", "tag", "--list", `v${NEXT}`), "");
    const places = run(copy, "git", "grep", "--count", "--fixed-strings", NEXT, "--", "package*.json", "deploy");
    assert.equal(places, "deploy/chart/Chart.yaml:2\npackage-lock.json:2\npackage.json:1\npackages/client/package.json:1\n");
    assert.doesNotMatch(run(copy, "git", "grep", "-E", "YOUR_REGISTRY/|imageTag:", "--", "docs"), new RegExp(`: ?${CURRENT}`));
    const packed = join(copy, "dist/release");
    assert.equal(run(packed, "sha256sum", "--check", "SHA256SUMS"), NAMES.map((name) => `${name}: OK\n`).join(""));
    run(packed, "tar", "-xzf", ARCHIVE);
    assert.match(run(packed, "bin/synod", "--version"), new RegExp(NEXT));
    assert.match(readFileSync(join(packed, "share/synod/deploy/chart/Chart.yaml"), "utf8"), new RegExp(NEXT));
    for (const [name, program] of [
      ["synod", "synod"],
      ["synod-client", "synodctl"],
    ]) {
      run(copy, "tar", "-xzf", `dist/release/${name}-${NEXT}.tgz`, "-C", "dist/release");
      assert.match(run(copy, `dist/release/package/bin/${program}`, "--version"), new RegExp(NEXT));
    }
  });

  await t.test("without a version it packs the tree as it is, also without git", async () => {
    rmSync(join(copy, ".git"), { recursive: true });
    const { status, stdout, stderr } = await release();
    assert.equal(status, 0, stderr);
    assert.doesNotMatch(stdout, /git/);
    assert.deepEqual(readdirSync(join(copy, "dist/release")).sort(), [...NAMES, "SHA256SUMS"].sort());
  });
});
