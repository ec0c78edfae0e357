/** When snapshots are due, at sizes that no test could write. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { SnapshotSchedule } from "./snapshot-schedule.ts";

const [MB, GB] = [1e6, 1e9];
const CONFIG = { snapshotEverySlots: 100_000, snapshotEveryBytes: 128 * MB };
const FACTS = { now: 0, slots: 1000, logBytes: 0, writes: 0, stateBytes: 2 * GB, freeBytes: 100 * GB, rank: 0, members: 3 };
const isDue = (facts: Partial<typeof FACTS>) => new SnapshotSchedule(CONFIG, 2 * GB).isDue({ ...FACTS, ...facts });

test("a snapshot is due when the log is as large as the state, in bytes or in blocks", () => {
  deepEqual(
    [5 * MB, 1.9 * GB, 2 * GB].map((logBytes) => isDue({ logBytes })),
    [false, false, true],
  );
  deepEqual(
    [100_000, 250_000].map((slots) => isDue({ slots })),
    [false, true],
  );
});

test("small writes bring the snapshot sooner, since each takes time to replay", () => {
  const isDueAtHalf = (valueBytes: number) => isDue({ logBytes: GB, writes: GB / valueBytes });
  deepEqual([4096, 250].map(isDueAtHalf), [false, true]);
});

test("a log never takes the room that the snapshot needs", () => {
  deepEqual(
    [5 * GB, 4 * GB].map((freeBytes) => isDue({ logBytes: 128 * MB, freeBytes })),
    [false, true],
  );
});

/** The second at which each of three servers begins, if the log is due now and grows by `bytesPerSecond`. */
function beginnings(bytesPerSecond: number, stateBytes = 2 * GB) {
  return [0, 1, 2].map((rank) => {
    const schedule = new SnapshotSchedule(CONFIG, 2 * GB);
    let second = 0;
    while (
      !schedule.isDue({ ...FACTS, rank, stateBytes, now: second * 1e6, logBytes: (stateBytes < GB ? 0 : 2 * GB) + second * bytesPerSecond })
    ) {
      second++;
    }
    return second;
  });
}

test("servers take turns, also after a large delete, and sooner where the log grows fast", () => {
  deepEqual(beginnings(0), [0, 40, 80]);
  deepEqual(beginnings(0, 500 * MB), [0, 10, 20]);
  const [first, second = 0, third = 0] = beginnings(100 * MB);
  equal(first, 0);
  ok(0 < second && second < third && third <= 10, `${second}, ${third}`);
});
