/** The build refuses code that would behave differently in a bundle than in the unit tests. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { ROOT } from "../../support/processes.ts";

const { checkConstants, COMMON } = await import(pathToFileURL(join(ROOT, "scripts/build.js")).href);

async function check(contents: string): Promise<void> {
  const { outputFiles } = await build({ ...COMMON, stdin: { contents }, bundle: true, write: false });
  await checkConstants(outputFiles?.[0]?.text, "chunk.js");
}

test("an exported variable must not change, nor one that is named as a constant", async () => {
  for (const source of [
    "export let count = 0; export const add = () => count++;",
    "let a; export { a as late }; export const set = () => { [a] = [1]; };",
    "let LIMIT = 1; export const raise = () => ++LIMIT;",
  ]) {
    await assert.rejects(check(source), /must not change/, source);
  }
  await check("let count = 0; export const step = 1; export const add = (step) => { step *= 2; return (count += step); };");
});

test("the scripts for browsers need nothing of Node", () => {
  for (const path of ["dist/console/main.js", "dist/console/relay.js", "dist/simulator/page.js"]) {
    assert.equal(/\bBuffer\.|getBuiltinModule/.exec(readFileSync(join(ROOT, path), "utf8"))?.[0], undefined, path);
  }
});

test("the web console is below 150 kB, compressed", () => {
  const folder = join(ROOT, "dist/console");
  const bytes = readdirSync(folder).reduce((sum, name) => sum + gzipSync(readFileSync(join(folder, name))).length, 0);
  assert.ok(bytes < 150_000, `${bytes} bytes`);
});
