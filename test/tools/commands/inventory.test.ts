/** The files of `compare --save` are closed again, however much of them was read. */
import { ok, rejects } from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { loadInventory, saveInventory } from "../../../src/mirror/inventory.ts";
import { until } from "../../support/wait.ts";

const OPEN_FILES = "/proc/self/fd";

/** More than a stream reads ahead. */
async function* items() {
  for (let at = 0; at < 5000; at++) {
    yield { key: `${at}`, value: "", createRevision: 2, modRevision: 2, version: 1, lease: "0" };
  }
}

test("no file stays open that was replaced or refused", { skip: !existsSync(OPEN_FILES) && "needs /proc" }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  let isCollected = false;
  process.on("warning", ({ message }) => {
    isCollected ||= message.includes("garbage collection");
  });
  const path = join(folder, "before");
  for (const revision of [2, 3]) {
    await saveInventory({ prefix: "", revision, leases: {}, items: items() }, path);
  }
  writeFileSync(path, "notes\n".repeat(100_000));
  await rejects(loadInventory(path), /was not written by compare/);
  const isOurs = (link: string): boolean => existsSync(link) && readlinkSync(link).startsWith(folder);
  await until("the files to close", () => !readdirSync(OPEN_FILES).some((name) => isOurs(join(OPEN_FILES, name))) || null, 5000);
  ok(!isCollected);
});
