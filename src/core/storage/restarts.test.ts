/** Starts on a disk that has no byte to spare: any number of them works, and the power may fail anywhere in one. On a disk in memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { SLOW } from "../../base/testing/run-settings.ts";
import { ballot } from "../../paxos/terms/ballot.ts";
import { segmentName } from "./directory/layout.ts";
import { accept, commit, DIRECTORY, IDENTITY, openWorld, salvageOf, textOf } from "./testing/storage-world.ts";

const SEGMENT = 64 * 1024;
const OPTIONS = { segmentBytes: SEGMENT, ballastBytes: SEGMENT, reserveBytes: SEGMENT };
const VALUES = 40;

/** A log of several segments, which no start has room to copy. */
async function fullDisk(): Promise<TestDisk> {
  const disk = new TestDisk();
  const { storage, clock } = await openWorld(disk, 1, OPTIONS);
  await commit(storage, [IDENTITY]);
  for (let at = 1; at <= VALUES; at++) {
    await commit(storage, [accept(at, 1, new Uint8Array(7000).fill(at))]);
  }
  await clock.run(5000);
  disk.kill();
  return disk;
}

/** One life with an election. Whatever space the last one left has been taken by others. */
async function live(disk: TestDisk, round: number) {
  disk.capacity = disk.used();
  const { storage, failures, clock } = await openWorld(disk, round, OPTIONS);
  await commit(storage, [{ kind: "promise", ballot: ballot(round, 1) }]);
  await clock.run(20);
  assert.deepEqual(failures, []);
  disk.kill();
  return storage.durable;
}

test("any number of starts on a full disk keeps the values, the promise, and the name of the start before", SLOW, async () => {
  const disk = await fullDisk();
  let before = await live(disk, 2);
  for (let round = 3; round < 100; round++) {
    const now = await live(disk, round);
    assert.deepEqual([now.boot, now.promised.round, now.accepted.size, now.startBefore], [round, round - 1, VALUES, before.start]);
    before = now;
  }
});

test("the power may fail anywhere in such a start", SLOW, async () => {
  const disk = await fullDisk();
  let longest = 0;
  for (let round = 2; round < 14; round++) {
    await live(disk, round);
    const whole = disk.clone();
    whole.capacity = whole.used();
    const { changes } = whole;
    const expected = textOf((await openWorld(whole, 1, OPTIONS)).storage.durable);
    const steps = whole.changes - changes;
    longest = Math.max(longest, steps);
    for (let count = 1; count <= steps; count++) {
      const cut = disk.clone(count);
      cut.capacity = cut.used();
      await cut.losePowerAt(count, () => openWorld(cut, 2, OPTIONS));
      assert.equal(textOf((await openWorld(cut, 3, OPTIONS)).storage.durable), expected, `start ${round}, change ${count}`);
    }
  }
  assert.ok(longest > 10, "one of the starts rewound its segment");
});

test("the loss of the newest segment is noticed, wherever a crash interrupted its beginning", async () => {
  for (let count = 1; count <= 3; count++) {
    const disk = new TestDisk(count);
    const { storage, clock } = await openWorld(disk, 1, OPTIONS);
    await commit(storage, [accept(1, 1, new Uint8Array(40_000))]);
    await clock.run(5000);
    await disk.losePowerAt(count, () => commit(storage, [accept(2, 1, new Uint8Array(40_000))]));
    await commit((await openWorld(disk, 2, OPTIONS)).storage, [accept(2, 1, new Uint8Array(40_000))]);
    disk.kill();
    await disk.fileSystem().remove(`${DIRECTORY}/${segmentName(2)}`);
    await assert.rejects(openWorld(disk, 3, OPTIONS), { kind: "corrupt" });
    assert.match(String(await salvageOf(disk)), /which cluster/);
  }
});
