/** Numbers of the whole cluster from what each server counted. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { ObserveResponseSchema } from "../../../../src/api/gen/recording_pb.ts";
import { added, lastSecond, pointOf, ratesOf, seriesOf } from "./series.ts";

const observed = (init: MessageInitShape<typeof ObserveResponseSchema>) => create(ObserveResponseSchema, init);
const NEWEST = 1000n;
/** The wall clock when that piece is over. */
const END_MS = 1001 * 250;

test("the servers' writes are one line, and what a server told is kept when it dies", () => {
  const one = added(
    undefined,
    observed({ newest: NEWEST - 8n, pieces: [{ number: NEWEST - 8n, writes: 7, latencies: [7], longestUs: 60 }] }),
  );
  const two = added(
    undefined,
    observed({ newest: NEWEST - 1n, pieces: [{ number: NEWEST - 8n, writes: 3, latencies: [0, 3], longestUs: 100 }] }),
  );
  const later = added(two, observed({ newest: NEWEST, pieces: [{ number: NEWEST, writes: 5, latencies: [0, 5], longestUs: 128 }] }));
  const { points, endMs } = seriesOf([one, later]);
  equal(endMs, END_MS);
  deepEqual([points.at(-1)?.writes, points.at(-2)?.writes, points.at(-9)?.writes], [5, 0, 10]);
  equal(points.at(-2)?.medianUs, undefined);
  equal(lastSecond([one, later]).writes, 3, "15 writes in five seconds");
});

test("latency: one slow write among a hundred moves the 99th percentile, not the median", () => {
  const latencies = [0, 0, 0, 98, 0, 0, 0, 0, 2];
  const { medianUs, p99Us } = pointOf(observed({ pieces: [{ number: 1n, writes: 100, latencies, longestUs: 9000 }] }).pieces);
  ok(medianUs !== undefined && medianUs > 256 && medianUs < 512, `${medianUs}`);
  ok(p99Us !== undefined && p99Us > 8000 && p99Us <= 9000, `${p99Us}`);
});

test("a gap that several servers tell of is one, the longest; one that goes on ends now", () => {
  const gap = (fromMs: number, lengthMs: number) => ({ fromMs: BigInt(fromMs), lengthMs });
  const lists = [
    added(undefined, observed({ newest: NEWEST, gaps: [gap(END_MS - 9000, 38), gap(END_MS - 5000, 20)], waitingMs: 700, waiting: 1 })),
    added(undefined, observed({ newest: NEWEST, gaps: [gap(END_MS - 8990, 25)] })),
  ];
  deepEqual(
    seriesOf(lists).pauses.map(({ fromMs, endMs, isOpen }) => [END_MS - fromMs, endMs - fromMs, isOpen]),
    [
      [9000, 38, false],
      [5000, 20, false],
      [700, 700, true],
    ],
  );
});

test("a refused write does not end a gap, an answered one does", () => {
  const gaps = [3000, 2200, 1400].map((agoMs) => ({ fromMs: BigInt(END_MS - agoMs), lengthMs: 500 }));
  const pausesWith = (pieces: MessageInitShape<typeof ObserveResponseSchema>["pieces"]) =>
    seriesOf([added(undefined, observed({ newest: NEWEST, gaps, waitingMs: 300, waiting: 1, pieces: pieces ?? [] }))]).pauses;
  deepEqual(
    pausesWith([]).map(({ fromMs, endMs, isOpen }) => [endMs - fromMs, isOpen]),
    [[3000, true]],
  );
  const answer = { number: BigInt(Math.floor((END_MS - 1700) / 250)), writes: 1, latencies: [1], longestUs: 60 };
  deepEqual(
    pausesWith([answer]).map(({ fromMs, endMs }) => endMs - fromMs),
    [1300, 1400],
  );
});

test("of many gaps the longest are shown, and one that goes on", () => {
  const gaps = [30, 90, 40, 80, 50, 70, 60].map((lengthMs, index) => ({ fromMs: BigInt(END_MS - 9000 + index * 1200), lengthMs }));
  const { pauses } = seriesOf([added(undefined, observed({ newest: NEWEST, gaps, waitingMs: 20, waiting: 1 }))]);
  deepEqual(
    pauses.map(({ fromMs, endMs }) => endMs - fromMs),
    [90, 80, 50, 70, 60, 20],
  );
});

test("where every write takes long, its time is not a gap", () => {
  const slow = { writes: 10, latencies: [...Array(10).fill(0), 10], longestUs: 60_000 };
  const pieces = [NEWEST - 3n, NEWEST].map((number) => ({ ...slow, number }));
  const gaps = [
    { fromMs: BigInt(END_MS - 900), lengthMs: 50 },
    { fromMs: BigInt(END_MS - 500), lengthMs: 400 },
  ];
  const { pauses } = seriesOf([added(undefined, observed({ newest: NEWEST, pieces, gaps }))]);
  deepEqual(
    pauses.map(({ fromMs, endMs }) => endMs - fromMs),
    [400],
  );
});

test("few writes have a steady rate, and many that of the last second, also at a server that answers late", () => {
  const told = (newest: bigint, writes: number, every: number) => {
    const numbers = Array.from({ length: 40 / every }, (_, index) => newest - BigInt(index * every + every - 1));
    return added(undefined, observed({ newest, pieces: numbers.map((number) => ({ number, writes, latencies: [writes] })) }));
  };
  const few = [told(NEWEST, 1, 2)];
  equal(lastSecond(few).writes, 2);
  deepEqual(new Set(ratesOf(seriesOf(few).points).slice(-20)), new Set([2]));
  equal(lastSecond([told(NEWEST, 50, 1), told(NEWEST - 6n, 25, 1)]).writes, 300);
});
