/** The file system in memory passes the tests of its port, and stores no zeros. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { writeAt } from "../../core/storage/directory/layout.ts";
import { fileSystemConformance } from "../../core/storage/testing/file-system-conformance.ts";
import { MemoryFileSystem } from "./memory-file-system.ts";

fileSystemConformance("memory", async () => ({ fileSystem: new MemoryFileSystem(), directory: "/data/one" }));

test("zeros overwrite data, and take no memory elsewhere", async () => {
  const fileSystem = new MemoryFileSystem();
  await fileSystem.makeDirectory("/data");
  const file = await fileSystem.open("/data/a", { mode: "create", durable: true });
  await writeAt(file, 0, Uint8Array.of(1, 2));
  const zeros = new Uint8Array(64 * 1024 * 1024);
  const before = process.memoryUsage().arrayBuffers;
  await writeAt(file, 1, zeros);
  assert.ok(process.memoryUsage().arrayBuffers - before < zeros.length / 4);
  assert.deepEqual(await file.read(0, 3), Uint8Array.of(1, 0, 0));
  assert.equal(await file.size(), 1 + zeros.length);
});
