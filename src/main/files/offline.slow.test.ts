/** A snapshot of etcd that is large enough to be hashed on another thread, on a real disk. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileOf } from "../../core/etcd-file/testing/files.ts";
import { Store } from "../../core/kv/store.ts";
import { put } from "../../core/kv/testing/kit.ts";
import { loadBackup } from "./offline.ts";

test("a large snapshot is taken, and one wrong byte anywhere is told as a wrong checksum", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const inspect = (bytes: Uint8Array) => {
    writeFileSync(join(folder, "db"), bytes);
    return loadBackup(join(folder, "db"), {});
  };
  const store = Store.empty();
  for (let i = 0; i < 97; i++) {
    put(store, `key ${i}`, "x".repeat(2 ** 20));
  }
  const database = fileOf(store);
  const snapshot = Buffer.concat([database, createHash("sha256").update(database).digest()]);
  let threads = 0;
  process.once("worker", (worker) => worker.once("message", () => threads++));
  const { store: loaded, isVerified } = await inspect(snapshot);
  assert.deepEqual([loaded.stats().keys, isVerified, threads], [97, true, 1]);
  // The first of these also fails the import, and sooner.
  for (const at of [snapshot.indexOf("key 0") - 1, snapshot.lastIndexOf("xxxx"), database.length - 1]) {
    await assert.rejects(inspect(Buffer.from(snapshot).fill(0xff, at, at + 1)), /does not match its checksum/, `byte ${at}`);
  }
  t.mock.method(process.getBuiltinModule("node:worker_threads"), "Worker", () => assert.fail("no thread can be started"));
  assert.equal((await inspect(snapshot)).isVerified, true);
});
