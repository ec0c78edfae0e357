// Only in a full run.
/** A paced production row on a real cluster: its short turns add up, and its counts see the servers' work. It judges no time. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { synodAt } from "../../../bench/common/systems.ts";
import { FULL, measureAll } from "../../../bench/throughput/measure.ts";
import { pickRows } from "../../../bench/throughput/rows.ts";
import { ROOT } from "../../support/processes.ts";

const LACKS_SS = spawnSync("ss", ["--version"]).status !== 0 && "needs Linux, and ss of iproute2";
const PACE = {
  ...FULL,
  rounds: 1,
  settleMs: 0,
  clusterWarmUpMs: 100,
  firstWarmUpMs: 100,
  productionMs: 900,
  pacedCallsMin: 0,
  countMs: 1000,
};
const SERVERS = 3;

test("a round of several turns is measured, and each call is counted", { skip: LACKS_SS }, async () => {
  const rows = pickRows("production at 100/s", false).map((row) => ({ ...row, load: { ...row.load, keys: 500 } }));
  const { results, remarks } = await measureAll(rows, [synodAt(ROOT)], PACE);
  const { figures, counts } = results[0] ?? assert.fail(remarks.join());
  const { clusterMicros = 0, p50Ms = 0 } = figures[0]?.[0] ?? assert.fail();
  assert.ok(clusterMicros > 0 && p50Ms > 0, JSON.stringify(figures));

  const { messages, timers = 0, syncs, wakeUps } = counts?.[0] ?? assert.fail();
  assert.ok(Math.min(timers, syncs, wakeUps) > 0, JSON.stringify(counts));
  assert.ok(syncs < SERVERS, `a server syncs at most once for an update, and never for a get: ${syncs}`);
  assert.ok(messages > syncs / SERVERS, `each batch is sent: ${messages}`);
});
