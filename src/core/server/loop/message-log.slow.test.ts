/** The log of whole servers in virtual time: the lines of the level `trace`, and the line that a server has caught up. */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import type { ServerConfig } from "../terms/config.ts";
import { HEARTBEAT_EVERY_MICROS } from "./message-log.ts";

/** A settled cluster. `take` gives the lines since its last call, of all servers or of one. */
async function traced(config: Partial<ServerConfig> = {}, size = 3) {
  const cluster = await TestCluster.started(size, { logLevel: "trace", ...config });
  await cluster.run(2000);
  const take = (of?: number): string =>
    cluster.logged
      .splice(0)
      .flatMap(({ server, text }) => ((of ?? server) === server ? [text] : []))
      .join("\n");
  const coordinator = cluster.coordinator() ?? 0;
  return { cluster, take, coordinator, follower: (coordinator + 1) % size };
}

test("an election, a write and a read show their messages and the answers, and no value", async () => {
  const { cluster, take, coordinator } = await traced();
  match(take(coordinator), /^sends ping .*^receives pong .*^sends prepare .*^receives promise /ms);
  await cluster.outcomeOf(cluster.put(coordinator, "apple", "green"));
  await cluster.run(500);
  doesNotMatch(cluster.logged.map(({ text }) => text).join(), /green/);
  const write = take(coordinator);
  match(write, /^sends propose \S+ slot=(\d+) put "apple" to \S+ \S+\n(receives accepted .*\n){2}sends .*inform \S+ decided=\1 /);
  await cluster.outcomeOf(cluster.get(coordinator, "apple"));
  match(take(coordinator), /^sends ping (\d+) .*\nreceives pong \1 /);
});

test("a forwarded write is one line, also if its server has to ask about it", async () => {
  const { cluster, take, follower } = await traced({ failRate: 0.6 });
  take();
  for (let i = 0; i < 40; i++) {
    await cluster.outcomeOf(cluster.put(follower, "apple", "green"));
  }
  const forwards = take(follower).match(/^sends forward .*(?= to )/gm);
  deepEqual([...new Set(forwards)], ['sends forward put "apple"']);
});

test("an idle cluster logs only a heartbeat now and then, with its answers", async () => {
  const { cluster, take, coordinator } = await traced();
  take();
  await cluster.run(HEARTBEAT_EVERY_MICROS / 1000);
  ok(cluster.logged.length <= 7, `${cluster.logged.length} lines`);
  match(take(coordinator), /^sends ping (\d+) .*(\nreceives pong \1 .*){2}$/);
});

test("each failure by fail_rate is one line, and is counted", async () => {
  const { cluster, take, coordinator, follower } = await traced({ failRate: 0.3 });
  for (let i = 0; i < 40; i++) {
    equal(await cluster.outcomeOf(cluster.put(coordinator, "k", "v")), "ok");
  }
  const lines = take(follower);
  match(lines, /^fail_rate refuses propose \S+ slot=(\d+) put "k" from \S+\nsends nack \S+ slot=\1 failing/m);
  match(lines, /^fail_rate ignores propose /m);
  equal(lines.match(/^fail_rate /gm)?.length, cluster.server(follower).counts().failures);
});

test("at the level debug no message is logged", async () => {
  const { cluster, coordinator } = await traced({ logLevel: "debug", failRate: 0.3 });
  await cluster.outcomeOf(cluster.put(coordinator, "k", "v"));
  deepEqual(
    cluster.logged.filter(({ level }) => level === "trace"),
    [],
  );
});

for (const [how, config] of Object.entries({ catchUpReply: {}, snapshotOffer: { snapshotEverySlots: 10, keepSlots: 0 } })) {
  test(`a restarted server says once that it has caught up, after a ${how} with what it missed`, async () => {
    const { cluster, take, coordinator, follower } = await traced(config);
    cluster.kill(follower);
    await cluster.run(8000);
    for (let i = 0; i < 150; i++) {
      await cluster.outcomeOf(cluster.put(coordinator, `k${i}`, "v"));
    }
    await cluster.run(8000);
    const missed = cluster.server(coordinator).replicaState.decided;
    take();
    await cluster.start(follower);
    await cluster.run(5000);
    const lines = take(follower);
    match(lines, new RegExp(`receives ${how} .*has caught up, at slot`, "s"));
    const slots = [...lines.matchAll(/has caught up, at slot (\d+)/g)].map(([, slot]) => Number(slot) >= missed);
    deepEqual(slots, [true]);
  });
}

for (const size of [1, 3]) {
  test(`after all of ${size} servers were down, each has caught up only with a quorum, the coordinator too`, async () => {
    const { cluster, take } = await traced({ logLevel: "info", quorum: "majority" }, size);
    const all = [...cluster.addresses.keys()];
    for (const i of all) {
      cluster.kill(i);
    }
    take();
    for (const i of all) {
      await cluster.start(i);
      await cluster.run(8000);
      equal(/caught up/.test(take(i)), i + 1 > size / 2, `server ${i}`);
    }
  });
}
