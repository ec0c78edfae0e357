/** The note of the log's synced end, on a disk in memory: which logs it condemns, which it must not, and what it costs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { mapLog } from "../../../sim/disk/log-map.ts";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { present } from "../../base/assert.ts";
import { ballot } from "../../paxos/terms/ballot.ts";
import { END_NOTE_FILE, pathIn } from "./directory/layout.ts";
import { readDirectory } from "./directory/read-directory.ts";
import { BLOCK_BYTES, SPACE_POLL_MS } from "./limits.ts";
import { accept, commit, DIRECTORY, IDENTITY, openWorld, salvageOf, type World } from "./testing/storage-world.ts";

const NOTE = pathIn(DIRECTORY, END_NOTE_FILE);
const OPTIONS = { segmentBytes: 128 * 1024 };
const LOST = { kind: "corrupt", message: /its end is lost/ };

/** A running storage that has accepted the slots 1 to `count`, each in a block of its own. */
async function withValues(disk: TestDisk, count: number, seed = 1): Promise<World> {
  const world = await openWorld(disk, seed, OPTIONS);
  await commit(world.storage, [IDENTITY]);
  for (let at = 1; at <= count; at++) {
    await commit(world.storage, [accept(at, 1, Uint8Array.of(at))]);
  }
  return world;
}

/** A stopped directory with five values. */
async function stopped(): Promise<TestDisk> {
  const disk = new TestDisk();
  await (await withValues(disk, 5)).storage.close();
  return disk;
}

/** Zeroes the newest segment from this block on. */
function zeroFrom(disk: TestDisk, block: number): void {
  const inode = present([...mapLog(disk.directoryOf(DIRECTORY).names).live].at(-1), "there is a segment");
  inode.write(block * BLOCK_BYTES, new Uint8Array(inode.size - block * BLOCK_BYTES), true);
}

async function valuesAtStart(disk: TestDisk): Promise<number> {
  const { storage } = await openWorld(disk.clone(), 99, OPTIONS);
  assert.deepEqual(storage.warnings, []);
  return storage.durable.accepted.size;
}

test("a log that is zeroed from any batch on is refused by a start and by a reader, and can be salvaged", async () => {
  for (let block = 1; block <= 5; block++) {
    const disk = await stopped();
    disk.losePower();
    zeroFrom(disk, block);
    await assert.rejects(valuesAtStart(disk), LOST);
    await assert.rejects(readDirectory(disk.fileSystem(), DIRECTORY), LOST);
    assert.deepEqual(await salvageOf(disk), { snapshot: 0, slots: [1, 2, 3, 4].slice(0, block - 1) });
  }
});

test("the loss of the last seal is no damage", async () => {
  const disk = await stopped();
  zeroFrom(disk, 6);
  assert.equal(await valuesAtStart(disk), 5);
});

test("a running storage notes its end within a poll and without a sync, and then writes nothing while it is idle", async () => {
  const disk = new TestDisk();
  const { clock } = await withValues(disk, 5);
  const changes: string[] = [];
  await clock.run(SPACE_POLL_MS / 2);
  disk.refuse = (boundary, path) => {
    changes.push(`${boundary} ${path}`);
    return null;
  };
  await clock.run(20 * SPACE_POLL_MS);
  assert.deepEqual(changes, [`write ${NOTE}`]);
  assert.equal(disk.inode(NOTE).isSynced(0, BLOCK_BYTES), false);
  disk.kill();
  zeroFrom(disk, 5);
  await assert.rejects(openWorld(disk, 2, OPTIONS), LOST);
});

test("a newest segment that is gone with the mark before it is missed", async () => {
  const disk = await stopped();
  const { storage } = await openWorld(disk, 2, OPTIONS);
  await commit(storage, [accept(6, 1, new Uint8Array(OPTIONS.segmentBytes))]);
  await storage.close();
  zeroFrom(disk, 0);
  zeroFrom(disk, 8);
  await assert.rejects(valuesAtStart(disk), LOST);
});

test("a note that is damaged at any byte, cut, missing or of another store condemns nothing", async () => {
  const disk = await stopped();
  zeroFrom(disk, 3);
  const inode = disk.inode(NOTE);
  for (let at = 0; at < 60; at++) {
    inode.rot(at, 1);
    assert.equal(await valuesAtStart(disk), 2);
    inode.rot(at, 1);
  }
  const other = new TestDisk();
  await (await withValues(other, 1, 7)).storage.close();
  other.inode(NOTE).write(0, inode.view(), true);
  assert.equal(await valuesAtStart(other), 1);
  inode.truncate(30);
  assert.equal(await valuesAtStart(disk), 2);
  await disk.fileSystem().remove(NOTE);
  assert.equal(await valuesAtStart(disk), 2);
});

test("a note is stale once a release that keeps none has started on the log", async () => {
  for (const isOlderStart of [false, true]) {
    const disk = await stopped();
    if (isOlderStart) {
      await (await openWorld(disk, 2, OPTIONS)).storage.close();
    }
    const note = disk.inode(NOTE).view().slice();
    zeroFrom(disk, 2);
    await disk.fileSystem().remove(NOTE);
    await (await openWorld(disk, 3, OPTIONS)).storage.close();
    disk.inode(NOTE).write(0, note, true);
    assert.equal(await valuesAtStart(disk), 1);
  }
});

test("the power may fail anywhere in a start that rewinds the noted segment", async () => {
  const disk = new TestDisk();
  const { storage } = await withValues(disk, 0);
  for (let round = 1; round <= 20; round++) {
    await commit(storage, [{ kind: "promise", ballot: ballot(round, 1) }]);
  }
  await storage.close();
  const whole = disk.clone();
  await openWorld(whole, 2, OPTIONS);
  assert.ok(mapLog(whole.directoryOf(DIRECTORY).names).provable.length < 10, "the segment was rewound");
  for (let count = 1, total = whole.changes; count < total; count++) {
    const cut = disk.clone(count);
    await cut.losePowerAt(count, async () => (await openWorld(cut, 2, OPTIONS)).storage.close());
    assert.equal((await openWorld(cut, 3, OPTIONS)).storage.durable.promised.round, 20);
  }
});

test("a disk without room for the note stops nothing, and gets it later", async () => {
  const disk = new TestDisk();
  disk.refuse = (_boundary, path) => (path === NOTE ? "EDQUOT" : null);
  const { clock, failures } = await withValues(disk, 5);
  await clock.run(2 * SPACE_POLL_MS);
  disk.refuse = () => null;
  await clock.run(2 * SPACE_POLL_MS);
  assert.deepEqual(failures, []);
  zeroFrom(disk, 5);
  await assert.rejects(valuesAtStart(disk), LOST);
});
