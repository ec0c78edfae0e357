/** The stages of whole servers that start, join or are cut off, in virtual time, and what a server shows of the writes that it answered. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { utf8Encode } from "../../base/utf8.ts";
import { slot } from "../../paxos/terms/ids.ts";
import { NO_LEASE, newFound } from "../kv/model.ts";
import { Store } from "../kv/store.ts";
import { Knowledge, type Stage } from "./knowledge.ts";
import type { Server } from "./server.ts";
import { SILENT_LOGGER } from "./terms/logger.ts";

const STAGES: readonly Stage[] = ["nothing", "own-log", "data", "caught-up"];
const stageOf = ({ knowledge }: Pick<Server, "knowledge">): Stage | undefined => STAGES.findLast((stage) => knowledge.has(stage));
const shows = ({ store }: Server, key: string): boolean => store.find(utf8Encode(key), newFound());

/** What a call that needs `need` finds when it goes on, or its error. */
function waitFor(server: Server, need: Stage, look: () => unknown, withinMs = 60_000): unknown[] {
  const heard: unknown[] = [];
  const deadline = server.nowMicros() + withinMs * 1000;
  server.knowledge.await(need, { deadline, answer: () => heard.push(look()), fail: ({ message }) => heard.push(message) });
  return heard;
}

async function withFollower(config = {}) {
  const cluster = await TestCluster.started(3, config);
  const coordinator = cluster.coordinator() ?? 0;
  return { cluster, coordinator, follower: (coordinator + 1) % 3 };
}

test("a server knows nothing until it has applied its own log, and says how far it is", async () => {
  const { cluster, follower } = await withFollower();
  await cluster.outcomeOf(cluster.put(follower, "k", "v"));
  const server = cluster.server(follower);
  const applier = { applied: slot(1), isDropped: false, store: Store.empty() };
  applier.store.skipSlot(1);
  const knowledge = new Knowledge({ server, log: SILENT_LOGGER, replica: server.replicaState, applier, cutOffMs: 0, obstacle: () => null });
  const { decided } = server.replicaState;
  knowledge.onStarted();
  deepEqual([stageOf({ knowledge }), knowledge.lackOf("data")], ["nothing", `This server replays its log: slot 1 of ${decided}.`]);
  const obstacles: unknown[] = [];
  knowledge.await("data", { deadline: 0, answer: () => {}, fail: ({ obstacle }) => obstacles.push(obstacle) });
  deepEqual(obstacles, ["starting"]);
  applier.applied = decided;
  knowledge.onApplied();
  equal(stageOf({ knowledge }), "data");
  applier.isDropped = true;
  equal(stageOf({ knowledge }), "nothing");
});

test("a restarted server that has a coordinator has data only once it has caught up", async () => {
  const { cluster, coordinator, follower } = await withFollower();
  cluster.kill(follower);
  await cluster.outcomeOf(cluster.put(coordinator, "missed", "v"));
  await cluster.start(follower);
  const server = cluster.server(follower);
  const data = waitFor(server, "data", () => shows(server, "missed"));
  await cluster.until(() => data.length > 0);
  deepEqual([data, stageOf(server)], [[true], "caught-up"]);
});

for (const how of ["a power cut after a pause", "a stop"]) {
  test(`after ${how}, a server without a quorum serves its data with its last write, and never counts as caught up`, async () => {
    const { cluster, follower } = await withFollower();
    await cluster.outcomeOf(cluster.put(follower, "last", "v"));
    if (how === "a stop") {
      void cluster.server(follower).stop();
      await cluster.until(() => cluster.server(follower).life.phase === "ended");
    } else {
      await cluster.run(2000);
    }
    for (const index of [0, 1, 2]) {
      cluster.kill(index);
    }
    await cluster.start(follower);
    const server = cluster.server(follower);
    const data = waitFor(server, "data", () => shows(server, "last"));
    const current = waitFor(server, "caught-up", () => "answered", 10_000);
    await cluster.until(() => current.length > 0);
    deepEqual(data, [true]);
    match(String(current), /Only 1 of 3 voters answers/);
  });
}

for (const [quorum, role] of [
  ["majority", "replica"],
  ["shrinking", "observer"],
] as const) {
  test(`under ${quorum}, a wiped server has no data while it is alone, and first serves as ${role}`, async () => {
    const { cluster, coordinator, follower } = await withFollower({ quorum, removeAfterMs: 5000 });
    await cluster.outcomeOf(cluster.put(coordinator, "k", "v"));
    cluster.kill(follower);
    cluster.disk(follower).wipe();
    cluster.lose = () => true;
    await cluster.start(follower);
    const server = cluster.server(follower);
    const data = waitFor(server, "data", () => [shows(server, "k"), server.replicaStatus().role], 120_000);
    await cluster.run(10_000);
    deepEqual([data, stageOf(server)], [[], "own-log"]);
    cluster.lose = () => false;
    await cluster.until(() => data.length > 0);
    deepEqual([data, server.knowledge.awaitsVote], [[[true, role]], role === "observer"]);
  });
}

for (const losesInforms of [false, true]) {
  test(`a follower shows each write when it answers it${losesInforms ? ", also if Informs are lost" : ", without a read round"}`, async () => {
    const { cluster, follower } = await withFollower();
    const server = cluster.server(follower);
    await cluster.until(() => server.knowledge.has("caught-up"));
    cluster.lose = (_from, _to, { kind }) => losesInforms && kind === "inform";
    const rounds = cluster.sent.of("supportedRead");
    const shown: boolean[] = [];
    for (let i = 0; i < 20; i++) {
      const waiter = { deadline: Number.POSITIVE_INFINITY, done: () => shown.push(shows(server, `k${i}`)), fail: () => shown.push(false) };
      server.submit({ kind: "put", key: utf8Encode(`k${i}`), value: utf8Encode("v"), lease: NO_LEASE }, waiter);
      await cluster.until(() => shown.length > i);
    }
    deepEqual(shown, Array(20).fill(true));
    ok(losesInforms || cluster.sent.of("supportedRead") === rounds);
  });
}

/** Restarts a follower, to which the other follower's messages are lost, and lets it catch up. */
async function withOneWayRestart() {
  const { cluster, coordinator, follower } = await withFollower({ quorum: "majority" });
  const other = (coordinator + 2) % 3;
  const cut = (from: string, to: string): boolean => from === cluster.addresses[other] && to === cluster.addresses[follower];
  await cluster.run(1000);
  cluster.kill(follower);
  cluster.lose = cut;
  await cluster.start(follower);
  const { knowledge } = cluster.server(follower);
  await cluster.until(() => knowledge.has("caught-up"));
  ok(knowledge.unconnectedVoters.length > 0, "it waits also before the coordinator has said whom it hears");
  await cluster.run(1000);
  return { cluster, knowledge, other, cut };
}

test("a restarted server waits for a voter that only the others hear, and not again later", async () => {
  const { cluster, knowledge, other, cut } = await withOneWayRestart();
  deepEqual(knowledge.unconnectedVoters, [cluster.addresses[other]]);
  cluster.lose = () => false;
  await cluster.run(3000);
  deepEqual(knowledge.unconnectedVoters, []);
  cluster.lose = cut;
  await cluster.run(5000);
  deepEqual(knowledge.unconnectedVoters, []);
});

test("it waits for a minute at most", async () => {
  const { cluster, knowledge, other } = await withOneWayRestart();
  await cluster.run(50_000);
  deepEqual(knowledge.unconnectedVoters, [cluster.addresses[other]]);
  await cluster.run(10_000);
  deepEqual(knowledge.unconnectedVoters, []);
});

test("it does not wait for a voter that is down", async () => {
  const { cluster, knowledge, other } = await withOneWayRestart();
  cluster.kill(other);
  await cluster.run(3000);
  deepEqual(knowledge.unconnectedVoters, []);
});
