/** The statistics of a server's own work, with a log, an applier and peers that the test plays. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { type Address, address, slot } from "../../../paxos/terms/ids.ts";
import { NEVER } from "../../../paxos/terms/state.ts";
import { WorkMeter } from "./work-meter.ts";

const A = address("127.0.0.1:9000");
const B = address("127.0.0.1:9001");

function harness() {
  const clock = new TestClock();
  const meter = new WorkMeter(clock);
  const peers = new Map<Address, { lastPong: number; roundTrip: number }>();
  const look = (applied: number, backlog: number): void => meter.look(clock.nowMicros(), { applied: slot(applied), backlog }, peers);
  return { clock, meter, peers, look };
}

test("a commit of the log is timed from its beginning until it is on disk", () => {
  const { clock, meter } = harness();
  const done: string[] = [];
  const wal = meter.timed({ commit: (_, synced) => void clock.after(3, synced) });
  wal.commit([], () => done.push("synced"));
  equal(meter.commits.longestUs, 0);
  clock.advance(10);
  deepEqual([done, meter.commits.longestUs], [["synced"], 3000]);
});

test("a coordinator counts once, however often it is told", () => {
  const { meter } = harness();
  for (const host of ["a", "a", "b", "b", "a"]) {
    meter.onCoordinator(address(`${host}:9000`));
  }
  equal(meter.coordinators, 3);
});

test("a decided batch that waits for 100 ms is a slow one, once", () => {
  const { clock, meter, look } = harness();
  const pass = (millis: number, applied: number, backlog: number): number => {
    clock.advance(millis);
    look(applied, backlog);
    return meter.slowApplies;
  };
  deepEqual([pass(500, 1, 0), pass(50, 1, 1), pass(99, 2, 1), pass(99, 2, 1), pass(1, 2, 1), pass(500, 2, 1)], [0, 0, 0, 0, 1, 1]);
  deepEqual([pass(500, 3, 1), pass(500, 3, 1)], [1, 2]);
});

test("round trips are noted once a second, of servers that answer, and forgotten with them", () => {
  const { clock, meter, peers, look } = harness();
  const trips = (): unknown => [...meter.roundTrips].map(([peer, { totalUs }]) => [peer, totalUs]);
  for (let i = 0; i < 9; i++) {
    clock.advance(250);
    peers.set(A, { lastPong: clock.nowMicros(), roundTrip: 300 });
    peers.set(B, { lastPong: NEVER, roundTrip: 5000 });
    look(1, 0);
  }
  deepEqual(trips(), [[A, 900]]);
  peers.delete(A);
  clock.advance(1000);
  look(1, 0);
  deepEqual(trips(), []);
});
