/** Estimating the time of a write from the notes of (revision, wall clock), also after long pauses and after very many notes. */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { noteTimes, RevisionTimes } from "./revision-times.ts";

/** A server in which each slot makes one revision. `look` fires its timer at a time, with that much applied and known to be decided. */
function watched() {
  const state = { atMs: 0, decided: 0, heardMs: 0, fire: () => {} };
  const store = { appliedSlot: 0, revision: 0 };
  const clock = {
    nowMicros: () => state.atMs * 1000,
    wallMillis: () => state.atMs,
    after: (_ms: number, fire: () => void) => Object.assign(state, { fire }),
  };
  const replicaStatus = () => ({ coordinator: "n1:1", coordinatorHeardAt: state.heardMs * 1000, highestKnownDecided: state.decided });
  const times = noteTimes({ life: { phase: "serving" }, store, clock, replicaStatus } as never);
  const look = (atMs: number, applied: number, decided: number, heardMs = atMs): void => {
    Object.assign(state, { atMs, decided, heardMs });
    Object.assign(store, { appliedSlot: applied, revision: applied });
    state.fire();
  };
  return { times, look };
}

test("a server that catches up on a few writes does not date them after its start", () => {
  const { times, look } = watched();
  look(1000, 10, 15);
  look(2000, 15, 15);
  deepEqual(times.spanOf(12), { afterMs: 0, beforeMs: 2000 });
});

test("a server that stood still does not date the writes that it missed after its pause", () => {
  const { times, look } = watched();
  look(1000, 10, 10);
  look(60_000, 10, 10);
  look(61_000, 12, 15);
  look(62_000, 15, 15);
  deepEqual(times.spanOf(14), { afterMs: 1000, beforeMs: 62_000 });
});

test("a server that is cut off, and still follows its coordinator, does not date the writes that it misses after that", () => {
  const { times, look } = watched();
  look(1000, 10, 10);
  look(2000, 10, 10, 1500);
  look(3000, 15, 15);
  deepEqual(times.spanOf(11), { afterMs: 1500, beforeMs: 3000 });
});

test("a busy server that always trails by a moment takes notes", () => {
  const { times, look } = watched();
  for (const second of [1, 2, 3]) {
    look(second * 1000, second * 5000 - 300, second * 5000);
  }
  deepEqual(times.spanOf(9900), { afterMs: 1000, beforeMs: 3000 }, "it was decided before the second look, and applied after it");
});

test("a write came between the last look without it and the first look with it", () => {
  const times = new RevisionTimes();
  deepEqual(times.spanOf(5), { afterMs: 0, beforeMs: 0 });
  times.note(5, 1000);
  times.note(5, 2000);
  times.note(5, 90_000);
  times.note(8, 91_000);
  deepEqual(times.spanOf(4), { afterMs: 0, beforeMs: 1000 }, "older than the server");
  deepEqual(times.spanOf(6), { afterMs: 90_000, beforeMs: 91_000 }, "a pause does not blur what follows it");
  deepEqual(times.spanOf(8), { afterMs: 90_000, beforeMs: 91_000 });
  deepEqual(times.spanOf(9), { afterMs: 91_000, beforeMs: 0 }, "newer than the last look");
});

test("a day of writes: true for all, exact for the last hours", () => {
  const times = new RevisionTimes();
  const day = 86_400;
  for (let second = 1; second <= day; second++) {
    times.note(second * 100, second * 1000);
  }
  for (const second of [2, day / 2, day - 3600, day - 1]) {
    const { afterMs, beforeMs } = times.spanOf(second * 100 - 50);
    ok(afterMs <= (second - 1) * 1000 && beforeMs >= second * 1000);
    ok(second < day - 3600 || beforeMs - afterMs === 1000);
  }
});

test("a week of writes: no time is vague by more than a thousandth of its age", () => {
  const times = new RevisionTimes();
  const week = 7 * 86_400;
  for (let second = 1; second <= week; second++) {
    times.note(second, second * 1000);
  }
  for (let second = 2; second < week - 3600; second += 1000) {
    const { afterMs, beforeMs } = times.spanOf(second);
    ok(beforeMs - afterMs <= week - second, `the write of second ${second} is put between ${afterMs} and ${beforeMs} ms`);
  }
});
