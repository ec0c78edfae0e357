/**
 * What a lightly loaded cluster does for each call: messages, timers and syncs. Each of them wakes a process, which is most of a call's cost.
 * In virtual time the counts are exact. The load is the production benchmark's: 60 % writes, at all servers, each of which has a watcher.
 */
import { deepEqual, equal } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { MachineClock } from "../../../sim/cluster/machine-clock.ts";
import type { Host } from "../../../sim/engine/host.ts";
import { type Outcome, TestCluster } from "../../../sim/testing/test-cluster.ts";
import { nextInt, seedPrng } from "../../base/prng.ts";
import { utf8Encode } from "../../base/utf8.ts";
import type { Clock } from "../ports/clock.ts";

const SERVERS = [0, 1, 2];
const SECONDS = 4;

/** Counts the timers that fire on all machines. Polls are left out, because they share one timer. */
function countTimers(t: TestContext, counts: { timers: number }) {
  const { portOf } = MachineClock.prototype;
  t.mock.method(MachineClock.prototype, "portOf", function (this: MachineClock, host: Host): Clock {
    const clock = portOf.call(this, host);
    const after: Clock["after"] = (millis, work, kind) =>
      clock.after(millis, () => {
        counts.timers += kind === "poll" ? 0 : 1;
        work();
      });
    return { ...clock, after };
  });
}

/** The counts of all three servers in one second. A message to two servers counts twice. */
async function countsAt(t: TestContext, perSecond: number) {
  const counts = { messages: 0, pings: 0, timers: 0, syncs: 0 };
  countTimers(t, counts);
  const cluster = await TestCluster.started(3, { quorum: "majority" });
  const interest = { key: utf8Encode("key"), puts: true, deletes: true, withPrevious: true };
  for (const i of SERVERS) {
    cluster.server(i).watches.watch(interest, 0, { onEvents: () => true, onCompacted: () => {}, onEnd: () => {} });
    await cluster.outcomeOf(cluster.put(i, "key", "value"));
  }
  await cluster.run(3000);
  counts.timers = 0;
  cluster.lose = (_from, _to, { kind }) => {
    counts.messages++;
    counts.pings += kind === "ping" ? 1 : 0;
    return false;
  };
  const writes = SERVERS.map((i) => t.mock.method(cluster.disk(i), "write").mock);
  const prng = seedPrng(1);
  const calls: { outcome: Outcome | null }[] = [];
  for (let ms = 0; ms < SECONDS * 1000; ms++) {
    if (calls.length < (ms * perSecond) / 1000) {
      const at = calls.length % SERVERS.length;
      calls.push(nextInt(prng, 0, 100) < 60 ? cluster.put(at, "key", "value") : cluster.get(at, "key"));
    }
    await cluster.run(1);
  }
  counts.syncs = writes.flatMap((mock) => mock.calls).filter((call) => call.arguments[0].durable).length;
  const result = Object.entries(counts).map(([name, count]) => ({ name, count: Math.round(count / SECONDS) }));
  await cluster.run(10);
  equal(calls.filter(({ outcome }) => outcome?.error !== null).length, 0);
  return result;
}

/** By the calls a second. Each bound is a little above the count: lower it when a change saves some. */
const BOUNDS = new Map<number, Record<string, number>>([
  [0, { messages: 43, pings: 11, timers: 18, syncs: 0 }],
  [100, { messages: 405, pings: 24, timers: 58, syncs: 200 }],
  [600, { messages: 2240, pings: 98, timers: 68, syncs: 1130 }],
]);

for (const [perSecond, bounds] of BOUNDS) {
  test(`at ${perSecond} calls a second, three servers stay within their counts`, async (t) => {
    const exceeded = (await countsAt(t, perSecond)).filter(({ name, count }) => count > (bounds[name] ?? 0));
    deepEqual(exceeded, []);
  });
}
