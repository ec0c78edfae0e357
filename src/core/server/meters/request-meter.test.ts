/** The counts of requests per piece of time, and the detection of gaps, on a clock that the test moves. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { BUCKETS, FIRST_BUCKET_US } from "./durations.ts";
import { GAPS_MAX } from "./gaps.ts";
import { PIECE_MS, PIECES_MAX } from "./piece-ring.ts";
import { RequestMeter } from "./request-meter.ts";

/** A meter whose clock stands at the beginning of piece 4. */
function harness() {
  const clock = new TestClock();
  const meter = new RequestMeter(clock);
  /** One write that takes `millis` while `others` wait, too. */
  const write = (millis: number, others = 0): void => {
    const arrival = meter.arrive();
    meter.mark(1 + others);
    clock.advance(millis);
    meter.answer(arrival, 1);
    meter.mark(others);
  };
  return { clock, meter, write };
}

test("a write counts in the bucket of its latency and in the piece in which it was answered", () => {
  const { clock, meter, write } = harness();
  write(1);
  write(1);
  write(10);
  meter.answerReads(5);
  clock.advance(PIECE_MS - 15);
  write(8);
  clock.advance(PIECE_MS);
  const { pieces, newest } = meter.observe(0, 0);
  equal(newest, 5);
  deepEqual(
    pieces.map(({ number, reads, longestUs }) => ({ number, reads, longestUs })),
    [
      { number: 4, reads: 5, longestUs: 10_000 },
      { number: 5, reads: 0, longestUs: 8000 },
    ],
  );
  // 64 us * 2^4 = 1.02 ms, * 2^7 = 8.2 ms, * 2^8 = 16.4 ms
  deepEqual(
    pieces.map(({ latencies }) => latencies.flatMap((count, bucket) => (count > 0 ? [[bucket, count]] : []))),
    [
      [
        [4, 2],
        [8, 1],
      ],
      [[7, 1]],
    ],
  );
});

test("a call that joins an older write waits from now on, and not since the server's start", () => {
  const { clock, meter } = harness();
  clock.advance(60_000);
  meter.mark(1);
  clock.advance(5);
  equal(meter.waitingMs, 5);
});

test("the bounds of buckets belong to them, and the last one takes what is longer than all", () => {
  const { meter } = harness();
  const { writes } = meter.totals();
  for (const micros of [0, 1, FIRST_BUCKET_US, FIRST_BUCKET_US + 1, 2 * FIRST_BUCKET_US, 2 * FIRST_BUCKET_US + 1, 2 ** 40]) {
    writes.add(micros);
  }
  deepEqual([...writes.buckets], [3, 2, 1, ...new Array(BUCKETS - 4).fill(0), 1]);
});

test("each piece and each gap is told once to a caller who names the newest piece that it has", () => {
  const { clock, meter, write } = harness();
  const numbers: number[] = [];
  const gaps: number[] = [];
  let newest = 0;
  for (let i = 0; i < 50; i++) {
    write(20 + i);
    const seen = meter.observe(newest, 0);
    numbers.push(...seen.pieces.map(({ number }) => number));
    gaps.push(...seen.gaps.map(({ lengthMs }) => lengthMs));
    newest = seen.newest;
  }
  clock.advance(PIECE_MS);
  gaps.push(...meter.observe(newest, 0).gaps.map(({ lengthMs }) => lengthMs));
  equal(new Set(numbers).size, numbers.length);
  deepEqual(
    gaps,
    Array.from({ length: 50 }, (_, i) => 20 + i),
  );
  equal(meter.observe(newest + 1000, 0).pieces.length, numbers.length + 1, "a caller from a later time gets all");
});

test("a gap lasts from the first write that waits, or the last answer, to the next answer", () => {
  const { clock, meter, write } = harness();
  write(19);
  clock.advance(100); // nobody waits: no gap
  write(30, 1); // another one goes on waiting
  write(40, 0);
  clock.advance(PIECE_MS);
  deepEqual(meter.observe(0, 0).gaps, [
    { fromMs: 1119, lengthMs: 30 },
    { fromMs: 1149, lengthMs: 40 },
  ]);
});

test("a gap that is not over is told as such, and ends when nobody waits any more", () => {
  const { clock, meter } = harness();
  meter.arrive();
  meter.mark(3);
  clock.advance(5000);
  const { waiting, waitingMs, gaps } = meter.observe(0, 3);
  deepEqual({ waiting, waitingMs, gaps }, { waiting: 3, waitingMs: 5000, gaps: [] });
  meter.fail(3);
  meter.mark(0);
  clock.advance(PIECE_MS);
  const after = meter.observe(0, 0);
  deepEqual([after.waitingMs, after.gaps.map(({ lengthMs }) => lengthMs), after.pieces], [0, [5000], []]);
  equal(meter.totals().failedWrites, 3);
});

test("memory is bounded: the oldest pieces go, and the shortest gaps", () => {
  const { clock, meter, write } = harness();
  write(1000);
  for (let i = 0; i < PIECES_MAX + 10; i++) {
    clock.advance(PIECE_MS - 25);
    write(25);
  }
  clock.advance(PIECE_MS);
  const { pieces, gaps, newest } = meter.observe(0, 0);
  equal(pieces.length, PIECES_MAX);
  equal(pieces.at(-1)?.number, newest);
  deepEqual([gaps.length, gaps[0]?.lengthMs], [GAPS_MAX, 1000]);
  const { writes } = meter.totals();
  equal(
    writes.buckets.reduce((sum, count) => sum + count),
    PIECES_MAX + 11,
    "totals forget nothing",
  );
});
