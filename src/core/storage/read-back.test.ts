/** Values that only the disk holds: they are read back while the log runs, and a start leaves them where they are. On a disk in memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { commandsBatch } from "../../paxos/terms/batch.ts";
import { slot } from "../../paxos/terms/ids.ts";
import { segmentName, writeAt } from "./directory/layout.ts";
import { BLOCK_BYTES, SPARE_SEGMENTS_MAX } from "./limits.ts";
import type { Storage } from "./storage.ts";
import { accept, commit, DIRECTORY, openWorld, trimTo } from "./testing/storage-world.ts";

const OPTIONS = { segmentBytes: 128 * 1024 };
const SLOTS = 60;

const valueAt = (at: number): Uint8Array => new Uint8Array(8000).fill(at);

async function filled(disk: TestDisk): Promise<Storage> {
  const { storage } = await openWorld(disk, 1, OPTIONS);
  for (let at = 1; at <= SLOTS; at += 2) {
    await commit(storage, [accept(at, 1, valueAt(at)), accept(at + 1, 1, valueAt(at + 1))]);
  }
  return storage;
}

/** Asks for the `values` from slot `from` on, and returns the numbers that the payloads are filled with. */
async function read({ wal }: Storage, from: number, values: readonly number[]): Promise<readonly unknown[] | undefined> {
  const digests = values.map((value) => commandsBatch(valueAt(value)).digest);
  return (await wal.read(slot(from), digests))?.map(({ payload }) => payload[0]);
}

test("values are read back across segments and restarts, and many restarts do not fill the disk", async () => {
  const disk = new TestDisk();
  let storage = await filled(disk);
  const bytes = storage.wal.diskBytes();
  const inner = Array.from({ length: SLOTS - 2 }, (_, i) => i + 2);
  for (let boot = 2; boot < 30; boot++) {
    assert.deepEqual(await read(storage, 2, inner), inner);
    await storage.close();
    ({ storage } = await openWorld(disk, boot, OPTIONS));
    const bound = boot === 2 ? bytes + OPTIONS.segmentBytes : 2 * bytes + SPARE_SEGMENTS_MAX * OPTIONS.segmentBytes;
    assert.ok(storage.wal.diskBytes() <= bound, `start ${boot}: ${storage.wal.diskBytes()} bytes`);
  }
});

test("the digest picks among the values that a slot has held", async () => {
  const storage = await filled(new TestDisk());
  await commit(storage, [{ kind: "learn", slot: slot(2), batch: commandsBatch(valueAt(102)) }]);
  await commit(storage, [accept(2, 2, valueAt(202))]);
  assert.deepEqual(await read(storage, 1, [1, 102, 3]), [1, 102, 3]);
});

test("a value that was trimmed is not an error, and one that was damaged is reported", async () => {
  const disk = new TestDisk();
  const storage = await filled(disk);
  const file = await disk.fileSystem().open(`${DIRECTORY}/${segmentName(1)}`, { mode: "update", durable: true });
  await writeAt(file, 3 * BLOCK_BYTES, Uint8Array.of(0xff));
  assert.equal(await read(storage, 1, [1, 2]), undefined);
  assert.match(storage.logDamage()?.text ?? "", /wal-0+1.log.*the value of slot 1 is lost/);
  await commit(storage, [trimTo(30)]);
  assert.equal(await read(storage, 1, [1, 2]), undefined);
  assert.deepEqual(await read(storage, 31, [31]), [31]);
});

test("a deleted segment gives no values, and is not a failure of the disk", async () => {
  const disk = new TestDisk();
  const storage = await filled(disk);
  await disk.fileSystem().remove(`${DIRECTORY}/${segmentName(1)}`);
  assert.equal(await read(storage, 1, [1]), undefined);
  assert.equal(storage.logDamage(), null);
});

test("the last batch reaches the disk even if the system's cache drops it after recovery has read it", async () => {
  const disk = new TestDisk();
  await filled(disk);
  disk.kill();
  const fileSystem = disk.fileSystem();
  const open = fileSystem.open.bind(fileSystem);
  const zeros = { read: async (_position: number, length: number) => new Uint8Array(length) };
  fileSystem.open = async (path, options) => Object.assign(await open(path, options), options.mode === "update" ? zeros : {});
  const { storage } = await openWorld(disk, 2, { ...OPTIONS, fileSystem });
  assert.deepEqual(await read(storage, SLOTS, [SLOTS]), [SLOTS]);
});
