// Only in a full run.
/** Clusters with default settings on links that have a speed. Time is virtual, so rates and waits are the same in every run. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { ServerConfig } from "../../src/core/server/terms/config.ts";
import { TestCluster } from "../testing/test-cluster.ts";

const MB = 1_000_000;

async function three(config: Partial<ServerConfig> = {}) {
  const cluster = await TestCluster.started(3, config);
  await cluster.run(100); // less than the time to the next Hello: flow control must hold from the founding on
  const leader = cluster.coordinator() ?? 0;
  /** Sets the links from and to `servers`. */
  const shape = (roundTripMs: number, bytesASecond: number, servers = [0, 1, 2]): void => {
    for (const link of servers.flatMap((a) => [0, 1, 2].flatMap((b) => [cluster.link(a, b), cluster.link(b, a)]))) {
      Object.assign(link, { lagMicros: 500 * roundTripMs, bytesASecond, carriedBytes: 0 });
    }
  };
  return { cluster, leader, follower: (leader + 1) % 3, other: (leader + 2) % 3, shape };
}

type Flood = { at: readonly number[]; writers: number; bytes: number; ms: number };

/** Writers that put without a pause, and one reader at the coordinator. No call may fail, and no election begin. */
async function flood(cluster: TestCluster, { at, writers, bytes, ms }: Flood) {
  const [leader = 0, prepares, from] = [cluster.coordinator(), cluster.sent.of("prepare"), cluster.engine.now];
  const padded = [0, 0, 0]; // the padding of probes is no copy of a write; overload.slow.test.ts bounds it
  cluster.delay = (_from, to, message) => {
    const server = cluster.addresses.indexOf(to);
    padded[server] = (padded[server] ?? 0) + (message.kind === "padding" ? message.payload.length : 0);
    return 0;
  };
  const value = "v".repeat(bytes);
  const put = (i: number) => cluster.put(at[i % at.length] ?? 0, `k${i}`, value, 10_000);
  const read = () => ({ since: cluster.engine.now, box: cluster.get(leader, "none") });
  const puts = new Map(Array.from({ length: writers }, (_, i) => [i, put(i)]));
  let [get, getMs, written] = [read(), 0, 0];
  while (puts.size > 0) {
    await cluster.run(5);
    for (const [i, { outcome }] of puts) {
      if (outcome !== null) {
        equal(outcome.text, "ok");
        written += bytes;
        cluster.engine.now - from < 1000 * ms ? puts.set(i, put(i)) : puts.delete(i);
      }
    }
    getMs = Math.max(getMs, (cluster.engine.now - get.since) / 1000);
    get = get.box.outcome?.text === "absent" ? read() : get;
  }
  equal(cluster.sent.of("prepare"), prepares, "no election");
  const carried = padded.map((padding, to) => [0, 1, 2].reduce((sum, server) => sum + cluster.link(server, to).carriedBytes, -padding));
  return { rate: (written * 1e6) / (cluster.engine.now - from), copies: Math.max(...carried) / written, getMs };
}

for (const [name, speed, writers, bytes, place] of [
  ["at the coordinator", 1.25 * MB, 128, 20_000, "leader"],
  ["at a follower", 1.25 * MB, 128, 20_000, "follower"],
  ["at all servers", 1.25 * MB, 256, 20_000, "all"],
  ["of values that take three seconds each", 0.5 * MB, 2, 1.5 * MB, "leader"],
] as const) {
  test(`writers ${name} fill a thin link, and each byte crosses it once`, async () => {
    const { cluster, leader, follower, shape } = await three();
    shape(30, speed);
    const at = { leader: [leader], follower: [follower], all: [0, 1, 2] }[place];
    const { rate, copies, getMs } = await flood(cluster, { at, writers, bytes, ms: 4000 });
    ok(rate > 0.93 * speed, `${rate} bytes a second`);
    ok(copies > 1 && copies < 1.07, `${copies} copies`);
    ok(getMs < 400, `a get took ${getMs} ms`);
  });
}

test("a large write at a follower is forwarded once", async () => {
  const { cluster, follower, shape } = await three();
  shape(30, 0.5 * MB);
  const { copies } = await flood(cluster, { at: [follower], writers: 1, bytes: 1.5 * MB, ms: 0 });
  ok(copies < 1.07, `${copies} copies`);
});

test("a Forward that waits at the coordinator is kept and not sent again; a lost one is, after a second", async () => {
  const { cluster, leader, follower } = await three({ windowSlots: 1 });
  let forwards = 0;
  cluster.lose = (_from, _to, message) => message.kind === "forward" && message.payload.length > 0 && ++forwards === 1;
  const mend = cluster.breakDisks("stall", 0, 1, 2);
  cluster.put(leader, "fills the window", "v", 10_000);
  const put = cluster.put(follower, "k", "v", 10_000);
  await cluster.run(1150);
  equal(forwards, 2);
  await cluster.run(5000);
  mend();
  deepEqual([await cluster.outcomeOf(put), forwards], ["ok", 2]);
});

test("the window follows a route that becomes longer under load", async () => {
  const { cluster, leader, shape } = await three();
  shape(2, 1.25 * MB);
  cluster.engine.after(1_500_000, () => shape(200, 1.25 * MB));
  const { rate } = await flood(cluster, { at: [leader], writers: 64, bytes: 20_000, ms: 8000 });
  ok(rate > MB, `${rate} bytes a second`);
});

test("one thin follower slows nobody, and catches up", async () => {
  const { cluster, leader, follower, shape } = await three();
  shape(2, 5 * MB);
  shape(30, 0.5 * MB, [follower]);
  const { rate, getMs } = await flood(cluster, { at: [leader], writers: 64, bytes: 20_000, ms: 2000 });
  ok(rate > 4.7 * MB && getMs < 200, `${rate} bytes a second; a get took ${getMs} ms`);
  await cluster.until(() => cluster.server(follower).store.appliedSlot === cluster.server(leader).store.appliedSlot, 26_000);
});

test("the other follower takes over when the coordinator dies on a full link", async () => {
  const { cluster, leader, follower, shape } = await three();
  shape(30, 1.25 * MB);
  const puts = Array.from({ length: 128 }, (_, i) => cluster.put(follower, `k${i}`, "v".repeat(20_000)));
  await cluster.run(700);
  cluster.kill(leader);
  await cluster.until(() => puts.every(({ outcome }) => outcome !== null));
  deepEqual(new Set(puts.map(({ outcome }) => outcome?.text)), new Set(["ok"]));
});

for (const [what, config] of [
  ["entries", {}],
  ["a snapshot", { keepBytes: MB, snapshotEveryBytes: 23 * MB }],
] as const) {
  for (const [roundTripMs, speed, seconds] of [
    [200, Number.POSITIVE_INFINITY, 3.5],
    [30, 0.5 * MB, 51],
  ] as const) {
    test(`a follower fetches ${what} of 24 MB once, within ${seconds} s, at ${roundTripMs} ms and ${speed} bytes a second`, async () => {
      const { cluster, leader, follower, other, shape } = await three(config);
      cluster.kill(follower);
      await flood(cluster, { at: [leader], writers: 240, bytes: 100_000, ms: 0 });
      await cluster.run(3000);
      shape(roundTripMs, speed, [follower]);
      const { appliedSlot } = cluster.server(leader).store;
      await cluster.start(follower);
      await cluster.until(() => cluster.server(follower).store.appliedSlot >= appliedSlot, 1000 * seconds);
      const carried = cluster.link(leader, follower).carriedBytes + cluster.link(other, follower).carriedBytes;
      ok(carried < 26.5 * MB, `${carried} bytes`);
      equal(cluster.sent.of("snapshotChunk") > 12, what === "a snapshot");
    });
  }
}

/** Puts a value at server `at` every `everyMs`, whatever the answers do. */
async function steadily(cluster: TestCluster, at: number, { count, bytes, everyMs }: { count: number; bytes: number; everyMs: number }) {
  const puts = [];
  for (let i = 0; i < count; i++) {
    puts.push(cluster.put(at, `k${i % 50}`, "v".repeat(bytes)));
    await cluster.run(everyMs);
  }
  return puts;
}

test("a follower that returns catches up while writes take 70 % of its links", async () => {
  const { cluster, leader, follower, shape } = await three();
  shape(30, 125_000);
  cluster.kill(follower);
  await steadily(cluster, leader, { count: 250, bytes: 2000, everyMs: 23 });
  await cluster.start(follower);
  await steadily(cluster, leader, { count: 900, bytes: 2000, everyMs: 23 });
  const lag = cluster.server(leader).store.appliedSlot - cluster.server(follower).store.appliedSlot;
  ok(lag < 5, `${lag} slots behind`);
});

test("replies that are half full still fill the window of a catch-up, and no more", async () => {
  const windowBytes = 4 * 2 ** 20;
  const { cluster, leader, follower, shape } = await three({ windowBytes, quorum: "majority" });
  cluster.kill(follower);
  await steadily(cluster, leader, { count: 60, bytes: 530_000, everyMs: 20 });
  shape(200, Number.POSITIVE_INFINITY);
  await cluster.start(follower);
  const received = (): number => cluster.server(follower).replicaState.decidedBytes;
  let most = 0;
  for (let trip = 0; trip < 20; trip++) {
    const before = received();
    await cluster.run(200);
    most = Math.max(most, received() - before);
  }
  ok(most > 1.25 * windowBytes && most <= 2 * windowBytes, `${most} bytes in a round trip`);
});

test("lost entries are asked for again, although Proposes move on the link", async () => {
  const { cluster, leader, follower, shape } = await three();
  shape(30, 1.25 * MB);
  const lost = cluster.server(leader).store.appliedSlot + 2;
  let replies = 0;
  cluster.lose = (_from, to, message) =>
    to === cluster.addresses[follower] &&
    (message.kind === "propose" ? message.slot === lost : message.kind === "catchUpReply" && ++replies <= 2);
  await steadily(cluster, leader, { count: 15, bytes: 250_000, everyMs: 330 });
  ok(replies > 2 && cluster.server(follower).store.appliedSlot > lost);
});

test("with more writes than the link carries, it carries those that can succeed, and the others are not applied", async () => {
  const { cluster, leader, shape } = await three();
  shape(30, 125_000);
  const outcomes = (await steadily(cluster, leader, { count: 1000, bytes: 4000, everyMs: 16 })).flatMap(({ outcome }) => outcome ?? []);
  deepEqual(new Set(outcomes.map(({ error }) => error?.outcome)), new Set([undefined, "not-applied"]));
  ok(outcomes.filter(({ error }) => error === null).length > 450);
});

test("under load, a read at the coordinator takes little more than one round trip", async () => {
  const { cluster, leader, shape } = await three();
  shape(100, Number.POSITIVE_INFINITY);
  await cluster.run(3000);
  let open: ReturnType<TestCluster["get"]>[] = [];
  let waitedMs = 0;
  for (let ms = 0; ms < 1000 || open.length > 0; ms++) {
    open.push(...(ms < 1000 && ms % 5 === 0 ? [cluster.get(leader, "k")] : []));
    await cluster.run(1);
    open = open.filter(({ outcome }) => outcome === null);
    waitedMs += open.length;
  }
  ok(waitedMs / 200 < 115, `${waitedMs / 200} ms`);
});

test("a Propose that fail_rate has discarded is resent without a wait for its receipt", async () => {
  const { cluster, leader } = await three({ failRate: 0.6 });
  const from = cluster.engine.now;
  for (let count = 0; count < 60; count++) {
    const put = cluster.put(leader, "k", "v", 10_000);
    while (put.outcome === null) {
      await cluster.run(5);
    }
    equal(put.outcome.text, "ok");
  }
  const meanMs = (cluster.engine.now - from) / 1000 / 60;
  ok(meanMs < 100, `a put took ${meanMs} ms`);
});

test("the waits for resends do not lengthen each other when fail_rate hits a voter that every write needs", async () => {
  const { cluster, leader } = await three({ failRate: 0.3 });
  cluster.kill((leader + 1) % 3);
  for (let count = 0; count < 500; count++) {
    const put = cluster.put(leader, "k", "v", 1000);
    while (put.outcome === null) {
      await cluster.run(5);
    }
    equal(put.outcome.text, "ok");
  }
});
