/** Servers whose IP addresses change while DNS is stale, slow or silent. Each link must end at its peer soon after DNS is right. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { READDRESSINGS } from "../scenario/faults.ts";
import { connected, ping, type TestNetwork } from "./testing/test-network.ts";

const WHEN = { at: 0, forMs: 0 };
const ALL = [0, 1, 2];
const EVERY_PAIR = ["0>1", "0>2", "1>0", "1>2", "2>0", "2>1"];

/** The pairs of servers between which a message arrives now. One that reaches a third server fails the test. */
async function pairsThatWork(world: TestNetwork): Promise<string[]> {
  const pairs = ALL.flatMap((from) => ALL.filter((to) => to !== from).map((to) => [from, to] as const));
  world.log.length = 0;
  for (const [from, to] of pairs) {
    world.send(from, [to], ping(1_000_000 + to));
  }
  await world.run(10);
  const arrived = pairs.map(([from, to]) => ({ from, to, numbers: world.heard(to, from).filter((number) => number >= 1_000_000) }));
  ok(arrived.every(({ to, numbers }) => numbers.every((number) => number === 1_000_000 + to)));
  return arrived.filter(({ numbers }) => numbers.length > 0).map(({ from, to }) => `${from}>${to}`);
}

for (const old of READDRESSINGS) {
  for (const servers of old === "swapped" ? [[1, 2], ALL] : [[1], [1, 2]]) {
    test(`${servers.length} servers leave addresses that are ${old}: all links work within a second of DNS being right`, async () => {
      const world = await connected(3);
      world.pingAll(100);
      const correctNames = world.begin({ ...WHEN, kind: "readdress", servers, old });
      await world.run(8000);
      deepEqual(
        await pairsThatWork(world),
        EVERY_PAIR.filter((pair) => !servers.includes(Number(pair.at(-1)))),
      );
      correctNames();
      await world.run(1000);
      deepEqual(await pairsThatWork(world), EVERY_PAIR);
    });
  }
}

test("links that work outlast a DNS without answers, and a new server is met once a slow lookup has found it", async () => {
  const world = await connected(3);
  world.pingAll(100);
  const links = { from: ALL, to: ALL };
  const answerAgain = world.begin({ ...WHEN, kind: "lookup", links, byMs: 0, fails: true });
  world.begin({ ...WHEN, kind: "lookup", links, byMs: 5000, fails: false });
  world.kill(2);
  world.start(2);
  await world.run(20_000);
  deepEqual(await pairsThatWork(world), EVERY_PAIR.slice(0, 4));
  answerAgain();
  await world.run(11_000);
  deepEqual(await pairsThatWork(world), EVERY_PAIR);
});

test("no name is looked up while all links are right", async () => {
  const world = await connected(3);
  world.pingAll(100);
  await world.run(1000);
  world.begin({ ...WHEN, kind: "lookup", links: { from: ALL, to: ALL }, byMs: 0, fails: true });
  await world.run(20_000);
  equal(world.tally.of("net lookup failed"), 0);
});
