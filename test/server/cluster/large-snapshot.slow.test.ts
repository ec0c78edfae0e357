/** A snapshot of several large pages is loaded from a real disk, through two arrays that are overwritten in turns. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { Store } from "../../../src/core/kv/store.ts";
import { bytes, chunksOf, run } from "../../../src/core/kv/testing/kit.ts";
import { loadStore } from "../../../src/core/server/lifecycle/load-store.ts";
import { openWorld, snapshotBase } from "../../../src/core/storage/testing/storage-world.ts";
import { NodeFileSystem } from "../../../src/main/adapters/node-file-system.ts";

test("the history of one key may span chunks whose memory is used twice", async (t) => {
  const store = Store.empty();
  for (let i = 0; i < 1100; i++) {
    run(store, { kind: "put", key: bytes("the only key"), value: new Uint8Array(100_000).fill(i) });
  }
  const directory = mkdtempSync(join(tmpdir(), "synod-large-"));
  const { storage } = await openWorld(new TestDisk(), 1, { fileSystem: new NodeFileSystem(), directory });
  t.after(() => storage.close().then(() => rmSync(directory, { recursive: true })));
  const chunks = chunksOf(store.openReadView());
  const writer = await storage.snapshots.create(snapshotBase(store.appliedSlot));
  for (const chunk of chunks) {
    await writer.push(chunk);
  }

  const restore = Store.restore();
  const write = t.mock.method(restore, "write");
  const loaded = await loadStore(storage.snapshots, await writer.finish(), restore);
  assert.equal(new Set(write.mock.calls.map(({ arguments: [chunk] }) => chunk?.buffer)).size, 2);
  assert.ok(Buffer.concat(chunksOf(loaded.openReadView())).equals(Buffer.concat(chunks)));
});
