/** Estimating the time of a write from the notes of (revision, wall clock), also after long pauses and after very many notes. */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { RevisionTimes } from "./revision-times.js";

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
