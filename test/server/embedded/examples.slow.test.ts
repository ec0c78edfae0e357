/**
 * Runs each program of docs/develop/embedding.md against the built package in an empty folder. Its closing
 * comments are its expected output.
 */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ending, freePorts, ROOT, runProgram, startProgram } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

const page = readFileSync(join(ROOT, "docs/develop/embedding.md"), "utf8");
const examples = [...page.matchAll(/^## ([^\n]+)\n```ts\n(.*?)```/gms)];

/** An empty folder in which the package is installed. */
function project(context: TestContext): string {
  const cwd = mkdtempSync(join(tmpdir(), "synod-example-"));
  context.after(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(ROOT, join(cwd, "node_modules/synod"));
  return cwd;
}

test("every program of the page is found", () => {
  assert.equal(examples.length, page.match(/```ts/g)?.length);
});

for (const [, title = "", source = ""] of examples) {
  test(title, async (context) => {
    const cwd = project(context);
    writeFileSync(join(cwd, "example.mts"), source);
    const { status, stdout, stderr } = await runProgram(process.execPath, ["example.mts"], { cwd });
    assert.deepEqual({ status, stderr }, { status: 0, stderr: "" }, stdout);
    const expected = source.match(/(?<=^\/\/ ).*/gm);
    if (expected !== null) {
      assert.deepEqual(stdout.trimEnd().split("\n"), expected);
    }
  });
}

test("A cluster of three processes", async (context) => {
  const cwd = project(context);
  const ports = await freePorts(3);
  const source = /^## A cluster of three processes\n```js\n(.*?)```/ms.exec(page)?.[1] ?? assert.fail();
  writeFileSync(
    join(cwd, "app.mjs"),
    source.replace(/:900(\d)/g, (_, digit) => `:${ports[digit - 1]}`),
  );
  const lines: string[] = [];
  const processes = [0, 1, 2].map((n) => startProgram("sh", ["-c", 'cd "$0" && exec "$@"', cwd, process.execPath, "app.mjs", String(n)]));
  try {
    for (const { stdout, stderr } of processes) {
      stdout.on("data", (line) => lines.push(String(line)));
      stderr.on("data", (line) => lines.push(String(line)));
    }
    await until("a line of each process", async () => lines.length >= processes.length || null);
    assert.deepEqual(
      lines.sort(),
      [0, 1, 2].map((n) => `process ${n} has written\n`),
    );
  } finally {
    await Promise.all(processes.map((one) => one.kill("SIGKILL") && ending(one)));
  }
});
