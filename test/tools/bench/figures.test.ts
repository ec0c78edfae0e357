/** The benchmark's arithmetic: medians, spreads, ratios, the choice of rows and the chart. Measures nothing. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { drawChart } from "../../../bench/common/chart.ts";
import { bothWays, pairRatios, randomTurns, spread, turns } from "../../../bench/common/statistics.ts";
import { FULL } from "../../../bench/throughput/measure.ts";
import { headline, publishedTable } from "../../../bench/throughput/published.ts";
import { clearWinner, pairsOf, passage, type Run, ratiosOf, table, verdict } from "../../../bench/throughput/report.ts";
import { API_SERVER, pickRows, ROWS, type Row } from "../../../bench/throughput/rows.ts";
import { seedPrng } from "../../../src/base/prng.ts";
import { RESULTS } from "../../support/page.ts";
import { ROOT } from "../../support/processes.ts";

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

test("short turns come in an order that the seed decides, and no side gets ahead", () => {
  const order = randomTurns(seedPrng(1), 2, 50);
  assert.deepEqual(randomTurns(seedPrng(1), 2, 50), order);
  assert.notDeepEqual(randomTurns(seedPrng(2), 2, 50), order);
  const pairs = Array.from({ length: 50 }, (_, at) => order.slice(2 * at, 2 * at + 2).join());
  assert.deepEqual(new Set(pairs), new Set(["0,1", "1,0"]));
});

test("a side wins only in every round, and by more than two clusters of one build differ", () => {
  const winnerOf = (...rates: number[]) =>
    clearWinner({ row: rowNamed("put 1x1"), figures: [rates.map((perSecond) => ({ perSecond })), rates.map(() => ({ perSecond: 100 }))] });
  assert.equal(winnerOf(101, 110, 120), 0);
  assert.equal(winnerOf(99, 90, 80), 1);
  assert.equal(winnerOf(99, 150, 160), undefined);
  assert.equal(winnerOf(102, 103, 104), undefined);
  assert.equal(winnerOf(98, 97, 96), undefined);
});

test("counts have a table of their own, in which etcd's timers are unknown", () => {
  const counts = [
    { messages: 4, timers: 0.5, syncs: 1.8, wakeUps: 12 },
    { messages: 6, timers: undefined, syncs: 2, wakeUps: 40 },
  ];
  const result = { row: rowNamed("idle"), figures: [[{ cpuPercent: 1, residentMiB: 1, privateMiB: 1 }]], counts };
  const text = passage({ systems: [{ name: "Synod", version: "1" }], pace: FULL, results: [result], remarks: [] });
  assert.ok(text.includes("| idle, each second | 4 / 6 | 0.5 / ? | 1.8 / 2 | 12 / 40 |"), text);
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
  assert.deepEqual(names("start"), ["start"]);
  assert.deepEqual(names("100 KB, killed"), ["put 100 KB", "coordinator killed"]);
  assert.throws(() => names("put 1x1,nonsense"), /no row is called "nonsense"/);
  assert.equal(pickRows(undefined, false).length, ROWS.filter((row) => !row.isExtra).length);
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
    pace: FULL,
    results: [{ row: rowNamed("put 1x1"), figures: [side([100, 200, 400]), side([100, 50, 200])] }],
    remarks: [],
  };
  assert.match(table(run), /\| put 1x1 \| 200 \/ 100\/s \| \*\*2\.0x\*\* \| 1\.00x to 4\.0x \| synod\? \|/);
});

/** Synod under two runtimes, and etcd. The first doubles every figure of etcd, and the second triples it. */
function runOfThree(): Run {
  const side = (factor: number) => {
    const names = ["perSecond", "p50Ms", "p99Ms", "gapMs", "cpuPercent", "residentMiB", "startMs", "startCpuMs", "clusterMicros"];
    return [
      {
        ...Object.fromEntries([...names, "privateMiB", "warmStartCpuMs", "warmClusterMicros"].map((name) => [name, 10 * factor])),
        bareNodeCpuMs: 5,
      },
    ];
  };
  return {
    systems: [
      { name: "Synod", version: "abc", node: { version: "20" } },
      { name: "Synod", version: "abc", node: { version: "24" } },
      { name: "etcd", version: "3.5" },
    ],
    pace: FULL,
    results: ROWS.map((row) => ({ row, figures: [side(2), side(3), side(1)] })),
    remarks: [],
  };
}

test("each runtime has its table against etcd, in which a lost row names etcd", () => {
  const [first = "", second = ""] = pairsOf(runOfThree()).map(table);
  assert.ok(first.includes("| put 16x16 | 20 / 10/s | **2.0x** | 2.0x to 2.0x | Synod | 20 / 10 (2.0x) | 20 / 10 (2.0x) |"), first);
  assert.ok(second.includes("| memory with a million keys | 30 / 10 MiB | **3.0x** | 3.0x to 3.0x | etcd |"), second);
  assert.match(passage(runOfThree()), /Node 20.*5 ms of CPU to start, and Synod \*\*4.0x.*Node 24.*Synod \*\*6.0x/s);
});

test("an API server's start is not compared with that of Node.js alone", () => {
  const run = runOfThree();
  assert.doesNotMatch(passage({ ...run, results: run.results.filter(({ row }) => row === API_SERVER) }), /Node alone/);
});

test("the manual has the first runtime in full, and the ratio of the second", () => {
  const text = publishedTable(runOfThree(), "production");
  assert.ok(text.includes("| Synod on Node 20 / etcd | median of ratios | range | better | ratio on Node 24 |"), text);
  assert.ok(text.includes("| 100 calls a second: p99 of updates | 20 / 10 ms | **2.0x** | 2.0x to 2.0x | etcd | 3.0x |"), text);
  assert.doesNotMatch(text, /small writes/);
});

test("the headline has the same six rows whoever wins them, in their units, and no bold figure for a tie", () => {
  const run = runOfThree();
  const rounds = (startCpuMs: readonly number[], residentMiB: number) => startCpuMs.map((ms) => ({ startCpuMs: ms, residentMiB }));
  const apiServer = { row: API_SERVER, figures: [rounds([1, 3], 50), rounds([1, 3], 50), rounds([2, 2], 100)] };
  const text = headline({ ...run, results: run.results.map((result) => (result.row === API_SERVER ? apiServer : result)) }, 2);
  assert.deepEqual(text.split("\n").slice(2), [
    "| calls a second at saturation, under a load like Kubernetes' | **20** | 10 |",
    "| small writes a second, 256 at once | **20** | 10 |",
    "| memory of a server with a million keys | 20 MiB | **10 MiB** |",
    "| pause of writes when the leader's process is killed | 20 ms | **10 ms** |",
    "| CPU time while Kubernetes' API server starts | 2 ms | 2 ms |",
    "| memory of a server under that API server | **50 MiB** | 100 MiB |",
  ]);
});

test("the README has the headline of the last benchmark, with two rows that etcd wins", () => {
  const latest = JSON.parse(readFileSync(join(RESULTS, "latest.json"), "utf8"));
  const systems = latest.systems.map((system: { readonly node?: string }) => ({ ...system, node: { version: system.node } }));
  const table = headline({ ...latest, systems }, latest.machine.cores);
  assert.ok(readFileSync(join(ROOT, "README.md"), "utf8").includes(table), `the README must have this table:\n${table}`);
  assert.equal(table.match(/\*\* \|$/gm)?.length, 2, table);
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
