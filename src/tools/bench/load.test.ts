/** The figures of `bench` and the verdicts of `check perf`, from known latencies. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { verdicts } from "./bench.ts";
import { histogram, measure, percentile } from "./load.ts";

test("percentiles and histogram", () => {
  const sorted = Float64Array.of(1, 1.9, 4);
  deepEqual([percentile(sorted, 0.5), percentile(sorted, 0.99)], [1.9, 4]);
  deepEqual(histogram(sorted), [`    < 2 ms  ${"█".repeat(40)} 2`, "    < 4 ms   0", `    < 8 ms  ${"█".repeat(20)} 1`]);
});

test("failed requests are counted apart", async () => {
  const send = async (index: number) => index < 7 || Promise.reject(index);
  const { latenciesMs, failed, firstError } = await measure({ total: 10, clients: 3, signal: new AbortController().signal, send });
  deepEqual([latenciesMs.length, failed, firstError], [7, 3, 7]);
});

test("each limit of check perf can fail", () => {
  deepEqual(verdicts({ latenciesMs: Float64Array.of(10, 30), perSecond: 136, failed: 0, firstError: undefined }, 150), [
    "PASS: Throughput is 136 writes/s",
    "PASS: Slowest request took 0.030000s",
    "PASS: Stddev is 0.010000s",
  ]);
  deepEqual(verdicts({ latenciesMs: Float64Array.of(1, 501), perSecond: 135, failed: 2, firstError: new Error("full") }, 150), [
    "FAIL: too many errors",
    "FAIL: ERROR(full) -> 2",
    "FAIL: Throughput too low: 135 writes/s",
    "Slowest request took too long: 0.501000s",
    "Stddev too high: 0.250000s",
  ]);
});
