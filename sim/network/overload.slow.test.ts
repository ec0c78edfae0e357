// Only in a full run.
/** More writes than the coordinator's links carry, from clients that wait for no answer. Default settings, and virtual time. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../testing/test-cluster.ts";

/** Bytes a second: ten puts. */
const THIN = 100_000;
const FAST = 100 * THIN;
const VALUE = "v".repeat(10_000);

/** Server 0 coordinates, by its priority. */
async function started(size = 3) {
  const cluster = new TestCluster(size);
  const all = [...cluster.addresses.keys()];
  cluster.reconfigure(0, { coordinatorPriority: 5 });
  for (const i of all) {
    await cluster.start(i);
  }
  await cluster.until(() => cluster.coordinator() === 0);
  await cluster.run(1000);
  /** Sets the links that leave `servers`. */
  const shape = (bytesASecond: number, servers = all): void => {
    for (const link of servers.flatMap((from) => all.map((to) => cluster.link(from, to)))) {
      Object.assign(link, { lagMicros: 5000, bytesASecond });
    }
  };
  shape(FAST);
  const before = cluster.sent.of("handover");
  const warnings = (i: number) =>
    cluster
      .server(i)
      .status()
      .warnings.filter((text) => text.includes("replicat"));
  return { cluster, shape, warnings, handovers: () => cluster.sent.of("handover") - before };
}

/** Offers puts in turn to the servers `at`. Counts those that end meanwhile, and the longest time to a refusal. */
function client(cluster: TestCluster, at: readonly number[]) {
  let open: { box: ReturnType<TestCluster["put"]>; since: number }[] = [];
  let turn = 0;
  return async (seconds: number, perSecond: number, burst = 1) => {
    const seen = { ok: 0, refused: 0, other: 0, refusalMs: 0 };
    for (let step = 0; step < (seconds * perSecond) / burst; step++) {
      for (let i = 0; i < burst; i++) {
        open.push({ box: cluster.put(at[turn++ % at.length] ?? 0, "k", VALUE), since: cluster.engine.now });
      }
      await cluster.run((1000 * burst) / perSecond);
      for (const { box, since } of open.filter(({ box }) => box.outcome !== null)) {
        const isRefused = box.outcome?.error?.code === "overloaded" && box.outcome.error.outcome === "not-applied";
        seen[box.outcome?.text === "ok" ? "ok" : isRefused ? "refused" : "other"]++;
        seen.refusalMs = Math.max(seen.refusalMs, isRefused ? (cluster.engine.now - since) / 1000 : 0);
      }
      open = open.filter(({ box }) => box.outcome === null);
    }
    return seen;
  };
}

for (const at of [[0], [1], [1, 2], [0, 1, 2]]) {
  test(`twice the load of equal links, at servers ${at}: only the excess fails, at once, and the office stays`, async () => {
    const { cluster, shape, handovers } = await started();
    shape(THIN);
    const seen = await client(cluster, at)(30, 20);
    ok(seen.ok > 0.9 * 300 && seen.other === 0 && seen.refusalMs < 1000, JSON.stringify(seen));
    equal(handovers(), 0);
  });
}

test("bursts that fit their deadline are not refused", async () => {
  const { cluster, shape } = await started();
  shape(2 * THIN); // on a slower link, Pings would wait behind its first window until an election
  deepEqual(await client(cluster, [0, 1, 2])(20, 15, 60), { ok: 300, refused: 0, other: 0, refusalMs: 0 });
});

for (const at of [[0], [1], [1, 2]]) {
  test(`dips of 2.5 s to a quarter of the load, with puts at servers ${at}: no refusal, warning or handover`, async () => {
    const { cluster, handovers } = await started();
    const offer = client(cluster, at);
    for (let dip = 0; dip < 3; dip++) {
      for (const link of [1, 2].flatMap((other) => [cluster.link(0, other), cluster.link(other, 0)])) {
        link.dip = { bytesASecond: 0.375 * THIN, end: cluster.engine.now + 2_500_000 };
      }
      const { refused, other } = await offer(4, 16);
      deepEqual([refused, other], [0, 0]);
    }
    deepEqual([cluster.logged.filter(({ text }) => text.includes("replicat")), handovers()], [[], 0]);
  });
}

// The second is a process whose event loop needs several periods of its CPU limit for one turn.
for (const { runMs, periodMs } of [
  { runMs: 20, periodMs: 100 },
  { runMs: 12, periodMs: 300 },
]) {
  test(`a coordinator that runs for ${runMs} of every ${periodMs} ms refuses no large put, and blames no link`, async () => {
    const { cluster } = await started();
    const { host } = cluster.machine(0);
    const puts = [];
    for (let period = 0; period < 50; period++) {
      puts.push(...[1, 2, 1].map((at) => cluster.put(at, "k", VALUE.repeat(10))));
      host?.pause();
      await cluster.run(periodMs - runMs);
      host?.resume();
      await cluster.run(runMs);
    }
    await cluster.run(5000);
    deepEqual([...new Set(puts.map(({ outcome }) => outcome?.text))], ["ok"]);
    deepEqual(
      cluster.logged.filter(({ text }) => text.includes("replicat")),
      [],
    );
  });
}

test("status names a full link, and a healed link refuses nothing", async () => {
  const { cluster, shape, warnings } = await started();
  const offer = client(cluster, [1, 2]);
  shape(THIN);
  ok((await offer(10, 20)).refused > 0);
  const [own, second, third] = cluster.addresses;
  match(warnings(0).join(), new RegExp(`from ${own} to ${second} and ${third} reaches only \\d+.* KiB a second.*bandwidth.*CPU`));
  shape(FAST);
  await offer(1, 20);
  deepEqual([await offer(1, 200, 200), warnings(0)], [{ ok: 200, refused: 0, other: 0, refusalMs: 0 }, []]);
});

test("a member whose link stays full goes on refusing its excess, although the quorum has recovered", async () => {
  const { cluster, shape, warnings } = await started();
  const offer = client(cluster, [2]);
  shape(THIN);
  cluster.link(2, 0).bytesASecond = 2 * THIN;
  await offer(10, 20);
  equal(warnings(0).length, 1, "the links to the quorum are full");
  cluster.link(0, 1).bytesASecond = FAST;
  cluster.link(1, 0).bytesASecond = FAST;
  cluster.link(2, 0).bytesASecond = FAST;
  await offer(6, 20);
  const { ok: served, refused, other } = await offer(10, 20);
  ok(served > 80 && refused > 80 && other === 0, JSON.stringify({ served, refused, other }));
});

test("an overload ends with its load: the warning goes, and the next burst is served, with no write in between", async () => {
  const { cluster, shape, warnings } = await started();
  shape(THIN);
  ok((await client(cluster, [1, 2])(10, 20)).refused > 0);
  await cluster.run(8000);
  deepEqual(warnings(0), []);
  deepEqual(await client(cluster, [1])(8, 5, 40), { ok: 40, refused: 0, other: 0, refusalMs: 0 });
});

for (const size of [3, 5]) {
  test(`a preferred coordinator of ${size} on a thin link hands over once, and returns when the link has healed`, async () => {
    const { cluster, shape, warnings, handovers } = await started(size);
    const offer = client(cluster, [1, 2]);
    shape(THIN, [0]);
    equal((await offer(12, 20)).other, 0);
    equal(handovers(), 1);
    const seen = await offer(size === 3 ? 330 : 20, 6, 3);
    deepEqual([seen.refused, seen.other, handovers()], [0, 0, 1]);
    match(warnings(0).join(), /handed over, because it replicated only .* KiB a second/);
    shape(FAST);
    await offer(80, 6, 3);
    deepEqual([cluster.coordinator(), handovers(), warnings(0)], [0, 2, []]);
  });
}

test("a preferred coordinator on a thin link returns once the load has ended", async () => {
  const { cluster, shape, handovers } = await started();
  shape(THIN, [0]);
  await client(cluster, [1, 2])(12, 20);
  await cluster.run(330_000);
  deepEqual([cluster.coordinator(), handovers()], [0, 2]);
});

test("links that are only twice as fast do not get the office, and their probe ends", async () => {
  const { cluster, shape, handovers } = await started();
  shape(2 * THIN);
  shape(THIN, [0]);
  await client(cluster, [0])(20, 20);
  const { carriedBytes } = cluster.link(1, 2);
  ok(carriedBytes > 2 * THIN && carriedBytes < 3.5 * THIN, `${carriedBytes} bytes`);
  equal(handovers(), 0);
});

test("a burst beyond the writes that may be under way is refused too, and not forwarded", async () => {
  const { cluster, shape } = await started();
  shape(2 * THIN);
  shape(THIN, [0]);
  await client(cluster, [0])(7, 20);
  shape(FAST, [1]);
  const puts = Array.from({ length: 2000 }, () => cluster.put(1, "k", VALUE));
  await cluster.run(1);
  const taken = puts.filter(({ outcome }) => outcome === null).length;
  ok(taken > 0 && taken < 40, `${taken} puts were taken`);
});

test("the refusals of a client with a short deadline cost other clients nothing", async () => {
  const { cluster, shape } = await started();
  const offer = client(cluster, [0]);
  shape(THIN);
  await offer(2, 20);
  await offer(3, 12);
  const hasty = cluster.put(0, "k", "v", 500);
  const { refused } = await offer(2, 9);
  deepEqual([hasty.outcome?.error?.code, refused], ["overloaded", 0]);
});

test("a coordinator that gets the office back waits before it hands over again", async () => {
  const { cluster, shape, handovers } = await started();
  const offer = client(cluster, [1, 2]);
  shape(THIN, [0]);
  await offer(10, 20);
  cluster.server(cluster.coordinator() ?? 0).elect(cluster.server(0).address);
  await offer(20, 20);
  deepEqual([cluster.coordinator(), handovers()], [0, 2]);
});
