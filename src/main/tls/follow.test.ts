/** Following a file on a real disk. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { follow } from "./follow.ts";

test("a change before the first look at the file is noticed, and so is the next", { timeout: 60_000 }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-follow-"));
  const path = join(folder, "secret");
  writeFileSync(path, "second");
  let onChange = (_: string): void => {};
  const change = () => new Promise((resolve) => (onChange = resolve));
  const read = () => readFileSync(path, "utf8");
  const following = follow({ paths: [path], read, first: "first", onChange: (value) => onChange(value), onUnusable: assert.ifError });
  const alive = setInterval(() => {}, 1000);
  t.after(() => {
    clearInterval(alive);
    following.stop();
    rmSync(folder, { recursive: true });
  });
  assert.equal(await change(), "second");
  writeFileSync(path, "third");
  assert.equal(await change(), "third");
});
