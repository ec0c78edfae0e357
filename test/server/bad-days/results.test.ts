/** The table of bad days: what a new measurement replaces, which rows are named, and that the manual shows the recorded runs. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../support/processes.ts";
import { type Measurement, merge, pageOf, readResults, verdictText } from "./results.ts";

function measured(row: string, store: string, version: string, gapsMs: readonly (number | null)[]): Measurement {
  const runs = gapsMs.map((gapMs) => (gapMs === null ? null : { isBlocked: false, servedPercent: 100, gapMs, lost: 0 }));
  return { row, store, version, machine: "A machine.", runs };
}

test("new runs replace their own row and store, and every line keeps its version and number of runs", () => {
  const old = [
    measured("stalls", "etcd", "3.5.30", [1000]),
    measured("stalls", "majority", "old", [9000]),
    measured("power-cut", "majority", "old", [800]),
  ];
  const page = pageOf(merge(old, [measured("stalls", "majority", "new", [1200, null, 1400])]));
  assert.deepEqual(
    page.split("\n").filter((line) => line.includes(" lost |")),
    [
      "| power-cut | `majority` | 100 %, 0.8 s, 0 lost |",
      "| stalls | etcd | 100 %, 1.0 s, 0 lost |",
      "|  | `majority` new, **2 of 3** runs | 100 %, 1.2 s, 0 lost; 100 %, 1.4 s, 0 lost |",
    ],
  );
  assert.ok(page.includes("\n- etcd 3.5.30, 1 run\n- `majority` old, 1 run\n"), page);
  assert.match(page, /worse than etcd in 0 of 1 rows compared\./);
});

test("a row that is worse is named with the figure that shows it", () => {
  const page = pageOf([
    ...["power-cut", "stalls"].map((row) => measured(row, "etcd", "3.5.30", [1000, 1100, 1200])),
    measured("power-cut", "majority", "new", [900, 7000, 1000]),
    measured("stalls", "majority", "new", [900, 7000, 5000]),
  ]);
  assert.match(
    page,
    /2 of 2 rows compared:\n- power-cut, by the worst \(gap\)\n- stalls, by the median \(gap\) and by the worst \(gap\)\n/,
  );
});

test("a median takes three runs", () => {
  const pageWith = (...gapsMs: number[]): string =>
    pageOf([measured("stalls", "etcd", "3.5.30", [1000]), measured("stalls", "majority", "new", gapsMs)]);
  assert.match(pageWith(5000), /- stalls, in its one run \(gap\)\n/);
  assert.doesNotMatch(pageWith(5000), /median|worst/);
  assert.doesNotMatch(pageWith(5000, 7000), /median/);
  assert.match(pageWith(5000, 7000, 900), /\| median 100 %, 5.0 s, 0 lost; worst 100 %, 7.0 s, 0 lost \|/);
});

test("the manual shows the recorded runs", () => {
  assert.ok(readFileSync(join(ROOT, "bench/results/bad-days.md"), "utf8").includes(pageOf(readResults())));
  assert.ok(readFileSync(join(ROOT, "docs/internals/bad-days.md"), "utf8").includes(verdictText(readResults())));
});
