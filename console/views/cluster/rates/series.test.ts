/** Numbers of the whole cluster from what each server counted. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { ObserveResponseSchema } from "../../../../src/api/gen/recording_pb.ts";
import { added, lengthOf, pointOf, ratesOf, recentOf, seriesOf } from "./series.ts";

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
  equal(recentOf([one, later]).writes, 15);
});

test("latency: one slow write among a hundred moves the 99th percentile, not the median", () => {
  const latencies = [0, 0, 0, 98, 0, 0, 0, 0, 2];
  const { medianUs, p99Us } = pointOf(observed({ pieces: [{ number: 1n, writes: 100, latencies, longestUs: 9000 }] }).pieces);
  ok(medianUs !== undefined && medianUs > 256 && medianUs < 512, `${medianUs}`);
  ok(p99Us !== undefined && p99Us > 8000 && p99Us <= 9000, `${p99Us}`);
});

const gapOf = (agoMs: number, lengthMs: number) => ({ fromMs: BigInt(END_MS - agoMs), lengthMs });
/** A write in each of the pieces that these times fall into. */
const writesAt = (...agoMs: readonly number[]) =>
  agoMs.map((ms) => ({ number: BigInt(Math.floor((END_MS - ms) / 250)), writes: 1, latencies: [1], longestUs: 60 }));
/** How long ago each pause began, its length, and whether it goes on. */
const pausesOf = (...answers: ReadonlyArray<Omit<MessageInitShape<typeof ObserveResponseSchema>, "$typeName">>) =>
  seriesOf(answers.map((one) => added(undefined, observed({ newest: NEWEST, ...one })))).pauses.map(({ fromMs, endMs }) => [
    END_MS - fromMs,
    endMs - fromMs,
    endMs === END_MS,
  ]);

test("a gap that several servers tell of is one, the longest; one that goes on ends now", () => {
  const one = { gaps: [gapOf(9000, 38), gapOf(5000, 620)], pieces: writesAt(8962, 4380), waitingMs: 700 };
  deepEqual(pausesOf(one, { gaps: [gapOf(8990, 25)] }), [
    [9000, 38, false],
    [5000, 620, false],
    [700, 700, true],
  ]);
});

test("refused writes are one pause, until one is answered", () => {
  const gaps = [gapOf(17_000, 728), gapOf(12_000, 500), gapOf(4000, 500)];
  deepEqual(pausesOf({ gaps }), [[17_000, 13_500, false]]);
  deepEqual(pausesOf({ gaps }, { pieces: writesAt(8000, 1000) }), [
    [17_000, 5500, false],
    [4000, 500, false],
  ]);
});

test("while nobody writes, a pause goes on only if the cluster is blocked", () => {
  const told = added(undefined, observed({ newest: NEWEST, gaps: [gapOf(17_100, 728)], pieces: writesAt(17_110) }));
  deepEqual(seriesOf([told], true).pauses.map(lengthOf), [17_100]);
  deepEqual(seriesOf([told], false).pauses.map(lengthOf), [728]);
});

test("of a pause from before the last two minutes, only they count: the writes before them are not kept", () => {
  deepEqual(pausesOf({ waitingMs: 200_000 }, { pieces: writesAt(130_000) }), [[120_000, 120_000, true]]);
});

test("the wait at a server that is cut off is no pause while another answers", () => {
  const pieces = writesAt(...Array.from({ length: 40 }, (_, index) => 250 * (index + 1)));
  deepEqual(pausesOf({ gaps: [gapOf(9000, 5000)], waitingMs: 3000 }, { pieces }), []);
});

test("a gap that is timed just after the piece of its answer is over", () => {
  deepEqual(pausesOf({ gaps: [gapOf(5040, 41)], pieces: writesAt(5001) }), [[5040, 41, false]]);
});

test("of many gaps the longest are shown, and one that goes on", () => {
  const gaps = [30, 90, 40, 80, 50, 70, 60].map((lengthMs, index) => gapOf(9000 - index * 1000, lengthMs));
  const pieces = writesAt(...gaps.map(({ fromMs }) => END_MS - Number(fromMs)));
  deepEqual(
    pausesOf({ gaps, pieces, waitingMs: 20 }).map(([, lengthMs]) => lengthMs),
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

test("the line has the writes of each second, and the figures those of five, also at a server that answers late", () => {
  const told = (newest: bigint, writes: number, every: number) => {
    const numbers = Array.from({ length: 40 / every }, (_, index) => newest - BigInt(index * every + every - 1));
    return added(undefined, observed({ newest, pieces: numbers.map((number) => ({ number, writes, latencies: [writes] })) }));
  };
  const few = [told(NEWEST, 1, 2)];
  equal(recentOf(few).writes, 10);
  deepEqual(new Set(ratesOf(seriesOf(few).points).slice(-20)), new Set([2]));
  equal(recentOf([told(NEWEST, 50, 1), told(NEWEST - 6n, 25, 1)]).writes, 1500);
});
