// Only in a full run.
/** The soak's load on real servers for a few seconds, and its table and chart on made-up samples. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inProduction, synodAt } from "../../../bench/common/systems.ts";
import { SoakLoad } from "../../../bench/soak/load.ts";
import { soakChart, soakTable } from "../../../bench/soak/report.ts";
import { ROOT } from "../../support/processes.ts";
import { withServers } from "../../support/stores.ts";
import { pauseUntil } from "../../support/wait.ts";

test("the soak's load passes its checks, and notices an update that is not its own", async () => {
  await withServers("Synod", inProduction(synodAt(ROOT)).options, async (servers) => {
    const load = new SoakLoad(servers.endpoints);
    await load.fill();
    await servers.ask(0, "kv/put", { key: btoa("/objects/1/1"), value: btoa("other") });
    await load.run(1500, 1);
    assert.deepEqual(load.failures.toSorted(), ["get: the value is current", "update: the guard holds"]);
  });
});

test("pauseUntil lets a late caller go on in the same turn of the event loop, and an early one wait", async () => {
  let hasTurned = false;
  setImmediate(() => {
    hasTurned = true;
  });
  await pauseUntil(performance.now() - 1);
  assert.equal(hasTurned, false);
  await pauseUntil(performance.now() + 1000);
  assert.equal(hasTurned, true);
});

test("the soak's table has the median memory of each quarter, and the chart a line for each store and figure", () => {
  const seriesOf = (name: string, residentAt: (minute: number) => number) => ({
    name,
    samples: Array.from({ length: 13 }, (_, at) => ({ minute: 10 * at, residentMiB: residentAt(10 * at), diskMiB: 64, cpuSeconds: at })),
  });
  const all = [seriesOf("Synod", (minute) => 100 + minute), seriesOf("etcd", () => 50)];
  const table = soakTable(all);
  assert.ok(table.includes("| median memory in minutes 0 to 30, MiB | 120 / 50 | **2.4x** |"), table);
  assert.ok(table.includes("| median memory in minutes 90 to 120, MiB | 210 / 50 | **4.2x** |"), table);
  assert.ok(table.includes("| most memory, MiB | 220 / 50 | **4.4x** |"), table);
  const chart = soakChart(all);
  assert.equal(chart.match(/<polyline/g)?.length, 4);
  assert.doesNotMatch(chart, /NaN|undefined/);
});
