/** The benchmark's arithmetic: medians, spreads, ratios, the choice of rows and the chart. Measures nothing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { drawChart } from "../../bench/chart.js";
import { type Run, ratiosOf, table, verdict } from "../../bench/report.js";
import { pickRows, ROWS, type Row } from "../../bench/rows.js";
import { bothWays, pairRatios, spread, turns } from "../../bench/statistics.js";

const rowNamed = (name: string): Row => ROWS.find((row) => row.name === name) ?? assert.fail(name);

test("the median is the middle figure, or lies between the two middle ones", () => {
  assert.deepEqual(spread([5, 1, 100]), { median: 5, min: 1, max: 100 });
  assert.deepEqual(spread([4, 1, 100, 2]), { median: 3, min: 1, max: 100 });
  assert.deepEqual(spread([7]), { median: 7, min: 7, max: 7 });
});

test("a missing figure has no median", () => {
  assert.throws(() => spread([]));
  assert.throws(() => spread([1, Number.NaN]));
});

test("ratios are taken pair by pair, and above 1 speak for the first system", () => {
  assert.deepEqual(pairRatios([10, 40], [5, 80], "higher"), [2, 0.5]);
  assert.deepEqual(pairRatios([10, 40], [5, 80], "lower"), [0.5, 2]);
  assert.throws(() => pairRatios([1, 2], [1], "higher"));
});

test("systems take turns: A B B A", () => {
  assert.deepEqual(
    [0, 1, 2, 3].map((round) => turns(2, round)),
    [
      [0, 1],
      [1, 0],
      [0, 1],
      [1, 0],
    ],
  );
});

test("a row is judged by its own figure", () => {
  const figures = [[{ perSecond: 100, p50Ms: 3 }], [{ perSecond: 50, p50Ms: 6 }]];
  assert.deepEqual(ratiosOf(rowNamed("put 1x1"), figures), [2]);
  assert.deepEqual(ratiosOf(rowNamed("one put every 20 ms"), figures), [2]);
  assert.throws(() => spread(ratiosOf(rowNamed("coordinator killed"), figures)), "a figure that was not measured is not a result");
});

test("only what exceeds all that systems did against themselves is a difference", () => {
  const noChange = spread(bothWays([0.8, 1, 1.1]));
  assert.deepEqual(noChange, { median: 1, min: 0.8, max: 1.25 });
  assert.equal(verdict(spread([1.05, 1.2, 1.3]), noChange), "no difference shown");
  assert.equal(verdict(spread([1.05, 1.3, 1.4]), noChange), "better");
  assert.equal(verdict(spread([0.7, 0.75, 1]), noChange), "worse");
});

test("rows are picked by their name, else by a part of it", () => {
  const names = (picked: string): string[] => pickRows(picked, false).map((row) => row.name);
  assert.deepEqual(names("put 1x1"), ["put 1x1"]);
  assert.deepEqual(names("100 KB, killed"), ["put 100 KB", "get 100 KB", "coordinator killed"]);
  assert.throws(() => names("put 1x1,nonsense"), /no row is called "nonsense"/);
  assert.equal(pickRows(undefined, false).length, ROWS.length);
  assert.ok(pickRows(undefined, true).length < ROWS.length);
  assert.equal(new Set(ROWS.map((row) => row.name)).size, ROWS.length);
  assert.ok(ROWS.every((row) => !row.name.includes(",")));
});

test("the table has medians of both systems and the median of the ratios", () => {
  const side = (rates: number[]) => rates.map((perSecond) => ({ perSecond }));
  const run: Run = {
    systems: [
      { name: "synod", version: "1" },
      { name: "etcd", version: "2" },
    ],
    pace: { rounds: 3, firstWarmUpMs: 0, warmUpMs: 0, measureMs: 0, idleMs: 0, faultMs: 0 },
    results: [{ row: rowNamed("put 1x1"), figures: [side([100, 200, 400]), side([100, 50, 200])] }],
    remarks: [],
  };
  assert.match(table(run), /\| put 1x1 \| 200 \/ 100\/s \| \*\*2\.0x\*\* \| 1\.00x to 4\.0x \|/);
});

test("half as fast is drawn as long as twice as fast, on the other side of the middle", () => {
  const bar = (name: string, ratio: number) => ({ name, ratio: spread([ratio]) });
  const drawing = drawChart("a < b", { worse: "b", better: "a" }, [bar("up", 2), bar("down", 0.5)]);
  const found = (kind: string): RegExpExecArray =>
    new RegExp(`class="${kind}" x="([\\d.]+)" width="([\\d.]+)"`).exec(drawing) ?? assert.fail(`no bar that is ${kind}`);
  const [, betterFrom, betterWidth] = found("better").map(Number);
  const [, worseFrom, worseWidth] = found("worse").map(Number);
  assert.equal(betterWidth, worseWidth);
  assert.equal((worseFrom ?? 0) + (worseWidth ?? 0), betterFrom);
  assert.match(drawing, /a &lt; b/);
});
