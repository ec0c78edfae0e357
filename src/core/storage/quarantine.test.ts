/**
 * The mark of a quarantine, which must outlive everything else on a disk: the log that it was written to, snapshots, crashes and
 * starts. Directories of earlier formats open as well, and are written in the newest format from then on.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { crc32c } from "../../base/crc32c.ts";
import { seedPrng } from "../../base/prng.ts";
import { utf8Encode } from "../../base/utf8.ts";
import { slot } from "../../paxos/terms/ids.ts";
import type { WalRecord } from "../../paxos/terms/record.ts";
import { FORMAT_FILE, pathIn, segmentName, writeAt } from "./directory/layout.ts";
import { BLOCK_BYTES } from "./limits.ts";
import { FORMAT_3 } from "./testing/format-3.ts";
import { accept, commit, DIRECTORY, IDENTITY, Model, openWorld, payload, takeSnapshot, textOf, trimTo } from "./testing/storage-world.ts";
import { BATCH_HEADER_BYTES, decodeBatchHeader, encodeBatchHeader } from "./wal/batch-header.ts";
import { viewOf } from "./wal/block.ts";

const MARK: WalRecord = { kind: "quarantine", slot: slot(4096), cause: "state" };

test("the mark is there after the segment that it was written to is used again, a snapshot is installed, and the power goes", async () => {
  const disk = new TestDisk();
  const { storage, clock } = await openWorld(disk, 1);
  await commit(storage, [IDENTITY]);
  await commit(storage, [MARK]);
  for (let at = 1; at <= 60; at++) {
    await commit(storage, [accept(at, 1, payload(seedPrng(at), 2000)), trimTo(at - 1)]);
    await clock.run(20);
  }
  await commit(storage, [{ kind: "snapshotInstalled", meta: await takeSnapshot(storage.snapshots, 70) }]);
  for (let life = 2; life < 5; life++) {
    disk.kill();
    const again = await openWorld(disk, life);
    assert.deepEqual([again.storage.durable.quarantinedAt, again.storage.durable.trimmed], [4096, 70]);
  }
});

/** A disk with the directory that format 3 left. */
async function diskOfFormat3(): Promise<TestDisk> {
  const disk = new TestDisk();
  const fileSystem = disk.fileSystem();
  await fileSystem.makeDirectory(DIRECTORY);
  for (const [name, compressed] of Object.entries(FORMAT_3)) {
    const file = await fileSystem.open(pathIn(DIRECTORY, name), { mode: "create", durable: true });
    await writeAt(file, 0, gunzipSync(Buffer.from(compressed, "base64")));
  }
  await fileSystem.syncDirectory(DIRECTORY);
  return disk;
}

/** Makes the segments of a directory of format 3 what an earlier one had: another checksum of bodies and, in the first, headers that end eight bytes earlier. */
async function takeBack(disk: TestDisk, numbers: readonly number[], version: number): Promise<void> {
  const fileSystem = disk.fileSystem();
  const format = await fileSystem.open(pathIn(DIRECTORY, FORMAT_FILE), { mode: "update", durable: true });
  await writeAt(format, 0, utf8Encode(`synod data directory\nformat ${version}\n`));
  for (const number of numbers) {
    const file = await fileSystem.open(pathIn(DIRECTORY, segmentName(number)), { mode: "update", durable: true });
    const bytes = (await file.read(0, await file.size())).slice();
    const view = viewOf(bytes);
    const length = view.getUint32(12, true) - (version === 1 ? 8 : 0);
    view.setUint32(8, version, true);
    view.setUint32(12, length, true);
    bytes.fill(0, length, BLOCK_BYTES);
    view.setUint32(16, crc32c(bytes, 20, length, crc32c(bytes, 0, 16)), true);
    for (let at = BLOCK_BYTES; at < bytes.length; at += BLOCK_BYTES) {
      const header = decodeBatchHeader(bytes.subarray(at));
      if (header !== null) {
        const from = at + BATCH_HEADER_BYTES;
        encodeBatchHeader(bytes.subarray(at), { ...header, bodyCrc: crc32c(bytes, from, from + header.bodyBytes) });
      }
    }
    await writeAt(file, 0, bytes);
  }
}

for (const version of [1, 2, 3] as const) {
  test(`a directory of format ${version} opens with all that it holds, and can be marked`, () => opensOlder(version));
}

async function opensOlder(version: 1 | 2 | 3): Promise<void> {
  const disk = await diskOfFormat3();
  const model = new Model();
  model.apply([IDENTITY]);
  model.apply([accept(1, 3, payload(seedPrng(1), 100))]);
  if (version < 3) {
    await takeBack(disk, [1, 2], version);
  }
  const second = await openWorld(disk, 2);
  assert.equal(textOf(second.storage.durable), model.texts.at(-1));
  const { boot, start, startBefore } = second.storage.durable;
  assert.deepEqual([boot, start > 0, startBefore], [2, true, 0], "the start before has no number, which does not indicate an older copy");
  await commit(second.storage, [MARK]);
  await second.storage.close();
  model.apply([MARK]);
  assert.equal(textOf((await openWorld(disk, 3)).storage.durable), model.texts.at(-1));
}
