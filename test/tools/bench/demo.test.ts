/** Tests the arithmetic behind the demo's figures and picture on writes made up here: slowest, longest gap, take-over, errors, and where things are drawn. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { draw } from "../../../bench/failover/picture.ts";
import { headline, type Run, sparkline, summarize, type Write } from "../../../bench/failover/summary.ts";

const write = (startedMs: number, tookMs: number, server: number, isDone = true): Write => ({ startedMs, tookMs, server, isDone });

/** One write every 100 ms; that of 300 meets the kill and is answered at 498, before those after it. */
const WRITES = [write(0, 2, 1), write(100, 4, 2), write(200, 2, 3), write(300, 198, 2), write(400, 110, 2), write(500, 3, 3)];
const RUN: Run = { writes: WRITES, servers: 3, lastsMs: 1000, first: 1, second: 3, killedAtMs: 310, returnedAtMs: 800, lost: 0 };

test("the figures: slowest, longest time without an acknowledgement, take-over", () => {
  assert.deepEqual(summarize(RUN), { count: 6, errors: 0, medianMs: 4, slowestMs: 198, longestGapMs: 296, takenOverAtMs: 503 });
  assert.equal(headline(summarize(RUN)), "6 writes, 0 errors, slowest 198 ms");
});

test("a failed write is an error, and acknowledges nothing", () => {
  const writes = [...WRITES.slice(0, 5), write(500, 5000, 3, false)];
  const { errors, slowestMs, longestGapMs, takenOverAtMs } = summarize({ ...RUN, writes });
  assert.deepEqual([errors, slowestMs, longestGapMs, takenOverAtMs], [1, 5000, 296, 510]);
  assert.match(headline(summarize({ ...RUN, writes })), /^6 writes, 1 error, slowest 5000 ms$/);
});

test("the line of the terminal shows the slowest write of each moment, and none where none began", () => {
  assert.equal(sparkline(WRITES, 1000, 10), "▁▁▁█▅▁    ");
});

test("the picture: each write once, in the lane of its server, as high as it took", () => {
  const svg = draw(RUN);
  const lanes = svg.split("<g ").slice(1);
  const bars = lanes.map((lane) => [...lane.matchAll(/M([\d.]+) 38v-([\d.]+)/g)].map(([, x, height]) => [Number(x), Number(height)]));
  assert.deepEqual(
    bars.map((lane) => lane.length),
    [1, 3, 2],
  );
  assert.deepEqual(bars[1]?.[1], [352.4, 34], "at 300 of 1,000 ms, the slowest: full height");
  assert.match(svg, /6 writes, 0 errors, slowest 198 ms/);
  assert.match(lanes[0] ?? "", /class="cross"/);
  assert.match(lanes[2] ?? "", /new coordinator/);
  assert.doesNotMatch(svg, /NaN|undefined|Infinity|<script|https?:\/\/(?!www\.w3\.org\/2000\/svg)/);
});
