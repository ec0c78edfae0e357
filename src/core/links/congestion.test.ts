/** When `Congestion` calls an overload lasting, and the speed that it gives. The test plays the pacer. */
import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { Congestion, LASTING } from "./congestion.ts";

const SECOND = 1_000_000;
const RECEIPT_EVERY = 50_000;

function link() {
  const congestion = new Congestion();
  let now = 0;
  return {
    /** Data waits for `micros`, and then the queue is empty. */
    full(micros: number, bytesASecond: number, every = RECEIPT_EVERY): void {
      congestion.note(now, true);
      for (const end = now + micros; now < end;) {
        now += every;
        congestion.note(now, now < end, (bytesASecond * every) / SECOND);
      }
    },
    rest(micros: number): void {
      now += micros;
    },
    speed: () => congestion.bytesASecond(now),
    isFull: () => congestion.isFull(now),
  };
}

test("a link has a speed only after it was full for LASTING", () => {
  const { full, speed, isFull } = link();
  full(LASTING - RECEIPT_EVERY, 100_000);
  ok(isFull());
  equal(speed(), Infinity);
  full(RECEIPT_EVERY, 100_000);
  ok(Math.abs(speed() - 100_000) <= 1);
});

test("dips with a break of a second never add up", () => {
  const { full, rest, speed } = link();
  for (let dip = 0; dip < 50; dip++) {
    full(2.9 * SECOND, 100_000);
    equal(speed(), Infinity);
    rest(SECOND);
  }
});

test("a link that is full for four fifths of the time is not overloaded", () => {
  const { full, rest, speed } = link();
  for (let burst = 0; burst < 1000; burst++) {
    full(4 * RECEIPT_EVERY, 100_000);
    equal(speed(), Infinity);
    rest(RECEIPT_EVERY);
  }
});

test("one long stall is no overload", () => {
  const { full, speed } = link();
  full(60 * SECOND, 100, 60 * SECOND);
  equal(speed(), Infinity);
});

test("an overload outlasts a short break, and ends without any later traffic", () => {
  const { full, rest, speed, isFull } = link();
  full(3600 * SECOND, 100_000);
  rest(0.3 * SECOND);
  ok(Number.isFinite(speed()));
  rest(0.3 * SECOND);
  equal(speed(), Infinity);
  rest(0.5 * SECOND);
  equal(isFull(), false);
});

test("the speed follows a link that changes", () => {
  const { full, speed } = link();
  full(60 * SECOND, 1_000_000);
  full(10 * SECOND, 100_000);
  ok(speed() > 100_000 && speed() < 110_000, String(speed()));
});
