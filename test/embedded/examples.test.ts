/**
 * Runs each program of docs/EMBEDDING.md, and the README's embedded server, against the built package in an empty folder. Its closing
 * comments are its expected output.
 */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { transformSync } from "esbuild";
import { ROOT, runProgram } from "../support/processes.js";

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const page = `${read("docs/EMBEDDING.md")}${/^## An etcd for unit tests.*?^(?=## )/ms.exec(read("README.md"))?.[0] ?? assert.fail()}`;
const examples = [...page.matchAll(/^## ([^\n]+)\n```ts\n(.*?)```/gms)];

test("every program of the page is found", () => {
  assert.equal(examples.length, page.match(/```ts/g)?.length);
});

for (const [, title = "", source = ""] of examples) {
  test(title, async (context) => {
    const cwd = mkdtempSync(join(tmpdir(), "synod-example-"));
    context.after(() => rmSync(cwd, { recursive: true }));
    mkdirSync(join(cwd, "node_modules"));
    symlinkSync(ROOT, join(cwd, "node_modules/synod"));
    writeFileSync(join(cwd, "example.mjs"), transformSync(source, { loader: "ts", target: "node20" }).code);
    const { status, stdout, stderr } = await runProgram(process.execPath, ["example.mjs"], { cwd });
    assert.deepEqual({ status, stderr }, { status: 0, stderr: "" }, stdout);
    const expected = source.match(/(?<=^\/\/ ).*/gm);
    if (expected !== null) {
      assert.deepEqual(stdout.trimEnd().split("\n"), expected);
    }
  });
}
