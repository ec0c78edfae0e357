/**
 * Leases of whole servers in virtual time: renewals through every server, over changes of coordinator, and against Ends that are late.
 * The rules are those of PROTOCOL §5.3.
 */
import { deepEqual, equal, ok, throws } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { present } from "../../../base/assert.ts";
import { LEVEL_MAX, LEVEL_SERVING } from "../../../base/levels.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import { leaseId } from "../../kv/model.ts";
import type { Command } from "../../kv/operations/command.ts";
import type { Reply } from "../../kv/operations/reply.ts";
import type { ServerConfig } from "../terms/config.ts";
import { readQuestions, writeAnswers } from "./lease-messages.ts";

const LEASE = leaseId(7n);
const KEY = utf8Encode("held");
const TTL_MS = 2000;

type Box<T> = { value: T | undefined };

async function answerTo<T>(cluster: TestCluster, box: Box<T>): Promise<T> {
  await cluster.until(() => box.value !== undefined);
  return box.value as T;
}

function submit(cluster: TestCluster, i: number, command: Command): Promise<Reply | string> {
  const box: Box<Reply | string> = { value: undefined };
  const server = cluster.server(i);
  server.submit(command, {
    deadline: server.nowMicros() + 5_000_000,
    done: (reply) => {
      box.value = reply;
    },
    fail: ({ message }) => {
      box.value = message;
    },
  });
  return answerTo(cluster, box);
}

/** Begins a question; its answer appears in the box, an error as its text. */
function ask(cluster: TestCluster, i: number, renews: boolean, timeoutMs = 5000): Box<number | null | string> {
  const box: Box<number | null | string> = { value: undefined };
  const server = cluster.server(i);
  server.leases[renews ? "renew" : "secondsLeft"](LEASE, {
    deadline: server.nowMicros() + timeoutMs * 1000,
    done: (seconds) => {
      box.value = seconds;
    },
    fail: ({ message }) => {
      box.value = message;
    },
  });
  return box;
}

async function withLease(
  size: number,
  settings: Partial<ServerConfig> = {},
): Promise<{ cluster: TestCluster; at: number; others: readonly number[] }> {
  const cluster = await TestCluster.started(size, settings);
  const at = present(cluster.coordinator(), "there is a coordinator");
  await submit(cluster, at, { kind: "grantLease", lease: LEASE, ttlSeconds: TTL_MS / 1000 });
  await submit(cluster, at, { kind: "put", key: KEY, value: KEY, lease: LEASE });
  return { cluster, at, others: Array.from({ length: size }, (_, i) => i).filter((i) => i !== at) };
}

const isHeld = (cluster: TestCluster, i: number): boolean => cluster.server(i).store.get(KEY) !== undefined;

test("a lease that is renewed through any server lives, and one that nobody renews ends with its keys within a second", async () => {
  const { cluster, at } = await withLease(3);
  for (let round = 0; round < 6; round++) {
    equal(await answerTo(cluster, ask(cluster, round % 3, true)), TTL_MS / 1000);
    equal(await answerTo(cluster, ask(cluster, (round + 1) % 3, false)), TTL_MS / 1000 - 1);
    await cluster.run(TTL_MS - 500);
  }
  await cluster.run(450);
  ok(isHeld(cluster, at), "its holder may still believe in it");
  await cluster.until(() => !isHeld(cluster, at), 1000);
  deepEqual([await answerTo(cluster, ask(cluster, 0, true)), await answerTo(cluster, ask(cluster, 1, false))], [null, null]);
});

test("renewals are answered when a round trip takes longer than the wait before they are asked again", async () => {
  const cluster = await TestCluster.started(3, { quorum: "majority" });
  await submit(cluster, 0, { kind: "grantLease", lease: LEASE, ttlSeconds: 600 });
  cluster.delay = () => 800;
  await cluster.run(30_000);
  for (const i of [0, 1, 2]) {
    const seconds = await answerTo(cluster, ask(cluster, i, true, 20_000));
    ok(typeof seconds === "number" && seconds > 590, `server ${i}: ${seconds}`);
  }
});

test("an answer that cannot be read ends nothing; what fails while one is handled is a bug, and is not hidden", async () => {
  const { cluster, at, others } = await withLease(3);
  const [one = 0] = others;
  const { leases } = cluster.server(one);
  const coordinator = present(cluster.addresses[at], "");
  const answer = (payload: Uint8Array): void => leases.onMessage(coordinator, { kind: "leaseAnswer", payload });
  const asked: number[] = [];
  cluster.lose = (_from, _to, message) => {
    asked.push(...(message.kind === "leaseAsk" ? readQuestions(message.payload).map(({ number }) => number) : []));
    return message.kind === "leaseAsk";
  };
  const done = (): void => {
    throw new Error("a bug");
  };
  leases.renew(LEASE, { deadline: Number.POSITIVE_INFINITY, done, fail: () => {} });
  await cluster.until(() => asked.length > 0);
  answer(Uint8Array.of(0xff));
  throws(() => answer(writeAnswers([{ number: asked[0] as number, seconds: 2 }])), /a bug/);
});

test("a cluster without leases writes nothing for them", async () => {
  const cluster = await TestCluster.started(3);
  const at = present(cluster.coordinator(), "there is a coordinator");
  await cluster.outcomeOf(cluster.put(at, "k", "v"));
  await cluster.until(() => !cluster.server(at).status().store.quotaCountsHistory);
  const slots = cluster.server(at).status().applied;
  equal(await answerTo(cluster, ask(cluster, at, true)), null);
  await cluster.run(3000);
  equal(cluster.server(at).status().applied, slots);
  equal(cluster.server(at).store.leases.takeOvers, 0);
});

test("when the coordinator dies the next one gives the lease its full time, and answers renewals that were under way", async () => {
  const { cluster, at, others } = await withLease(3);
  const [one = 0, other = 0] = others;
  equal(await answerTo(cluster, ask(cluster, one, true)), 2);
  await cluster.run(TTL_MS - 200);
  const underWay = [ask(cluster, one, true), ask(cluster, other, true)];
  cluster.kill(at);
  deepEqual([await answerTo(cluster, present(underWay[0], "")), await answerTo(cluster, present(underWay[1], ""))], [2, 2]);
  await cluster.run(TTL_MS - 100);
  ok(isHeld(cluster, one));
  await cluster.until(() => !isHeld(cluster, one), 1500);
});

test("a change of the voters prolongs no lease, although it takes a new ballot", async () => {
  const { cluster, at, others } = await withLease(3, { removeAfterMs: 1500 });
  const granted = cluster.server(at).nowMicros();
  const round = cluster.server(at).term;
  cluster.kill(present(others[0], ""));
  await cluster.until(() => cluster.server(at).term > round && cluster.coordinator() !== undefined);
  equal(cluster.coordinator(), at);
  await cluster.until(() => !isHeld(cluster, at));
  ok(cluster.server(at).nowMicros() - granted < (TTL_MS + 1000) * 1000);
});

test("a coordinator that comes back after another one gives the lease its full time", async () => {
  const { cluster, at, others } = await withLease(3);
  const [one = 0] = others;
  equal(await answerTo(cluster, ask(cluster, at, true)), 2);
  for (const [from, to] of [
    [at, one],
    [one, at],
  ] as const) {
    cluster.server(from).elect(present(cluster.addresses[to], ""));
    await cluster.until(() => cluster.coordinator() === to);
    await cluster.run(TTL_MS / 2);
    equal(await answerTo(cluster, ask(cluster, one, true)), 2);
  }
  await cluster.run(TTL_MS - 100);
  ok(isHeld(cluster, at));
  await cluster.until(() => !isHeld(cluster, at), 1500);
});

test("a new coordinator answers no renewal before its take-over entry is decided", async () => {
  const { cluster, at, others } = await withLease(3);
  await cluster.run(500);
  cluster.kill(at);
  cluster.lose = (_from, _to, { kind }) => kind === "propose";
  await cluster.until(() => cluster.coordinator() !== undefined);
  const box = ask(cluster, others[0] ?? 0, true);
  await cluster.run(300);
  equal(box.value, undefined);
  cluster.lose = () => false;
  equal(await answerTo(cluster, box), 2);
});

async function electedWithFullDisks() {
  const cluster = await withLongLease(3, LEVEL_MAX, TTL_MS);
  const at = cluster.coordinator() ?? 0;
  const others = [(at + 1) % 3, (at + 2) % 3];
  await cluster.run(200);
  const mend = cluster.breakDisks("full", 0, 1, 2);
  await cluster.run(1200);
  cluster.kill(at);
  await cluster.until(() => cluster.coordinator() !== undefined);
  return { cluster, others, mend, next: cluster.coordinator() ?? 0 };
}

test("a coordinator that is elected while the disks are full logs its take-over and nothing else, and renews leases", async () => {
  const { cluster, others, mend, next } = await electedWithFullDisks();
  const { store } = cluster.server(next);
  const slot = store.appliedSlot;
  for (const i of [...others, ...others]) {
    await cluster.run(TTL_MS / 2);
    equal(await answerTo(cluster, ask(cluster, i, true)), TTL_MS / 1000);
  }
  equal(store.appliedSlot, slot + 1);
  mend();
  await cluster.run(TTL_MS);
  ok(isHeld(cluster, next));
  await cluster.until(() => !isHeld(cluster, next), 5000);
});

test("on an old log with full disks, the take-over waits for the rise like any other command", async () => {
  const cluster = await withLongLease(3, 12, TTL_MS);
  await cluster.run(200);
  const { decided } = cluster.server(0).replicaStatus();
  const mend = cluster.breakDisks("full", 0, 1, 2);
  for (const i of [0, 1, 2]) {
    cluster.kill(i);
    cluster.reconfigure(i, { levelMax: LEVEL_MAX, levelServing: LEVEL_SERVING });
  }
  for (const i of [0, 1, 2]) {
    await cluster.start(i);
  }
  await cluster.run(5000);
  const next = present(cluster.coordinator(), "there is a coordinator");
  equal(cluster.server(next).replicaStatus().decided, decided);
  mend();
  await cluster.until(() => cluster.server(next).replicaStatus().level === LEVEL_SERVING);
  equal(await answerTo(cluster, ask(cluster, next, true)), TTL_MS / 1000);
});

test("a coordinator that is cut off answers no renewal", async () => {
  const { cluster, at } = await withLease(3);
  equal(await answerTo(cluster, ask(cluster, at, true)), 2);
  const cut = cluster.addresses[at];
  cluster.lose = (from, to) => from === cut || to === cut;
  const box = ask(cluster, at, true, 1500);
  ok(String(await answerTo(cluster, box)).startsWith("The lease's coordinator did not answer in time"));
});

test("an End that a deposed coordinator alone accepted does nothing when the next but one adopts it after a renewal", async () => {
  const { cluster, at, others } = await withLease(3);
  const [one = 0, other = 0] = others;
  const first = cluster.addresses[at];
  await cluster.run(TTL_MS);
  // Slots that only the first coordinator accepts, the End the last of them: above the take-over entry that comes.
  cluster.lose = (from, _, { kind }) => from === first && (kind === "propose" || kind === "catchUpReply");
  for (let i = 0; i < 10; i++) {
    cluster.put(at, `unheard ${i}`, "v");
    await cluster.run(5);
  }
  const proposals = (): number => cluster.server(at).replicaState.coordinator?.proposals.size ?? 0;
  const before = proposals();
  await cluster.until(() => proposals() > before, 1000);
  ok(isHeld(cluster, at));
  cluster.lose = (from, to) => from === first || to === first;
  await cluster.until(
    () => cluster.server(one).replicaStatus().role === "coordinator" || cluster.server(other).replicaStatus().role === "coordinator",
  );
  const second = cluster.server(one).replicaStatus().role === "coordinator" ? one : other;
  const third = second === one ? other : one;
  equal(await answerTo(cluster, ask(cluster, third, true)), 2);
  cluster.kill(second);
  cluster.lose = () => false;
  const decided = cluster.server(third).status().applied;
  await cluster.until(() => cluster.server(third).store.get(utf8Encode("unheard 9")) !== undefined, 2000);
  await cluster.until(() => cluster.server(third).status().applied > decided + 9, 1000);
  ok(isHeld(cluster, third), "the End was adopted, and named a take-over of before");
  equal(await answerTo(cluster, ask(cluster, third, true)), 2);
});

// --- long leases ----------------------------------------------------------------------------------------------------

const BEAT_MS = 1000;
const LONG_MS = 8000;

async function withLongLease(size: number, level = LEVEL_MAX, ttlMs = LONG_MS): Promise<TestCluster> {
  const cluster = new TestCluster(size, { quorum: "majority" }, { longSeconds: LONG_MS / 1000, beatSeconds: BEAT_MS / 1000 });
  for (let i = 0; i < size; i++) {
    cluster.reconfigure(i, { levelMax: level, levelServing: level });
    await cluster.start(i);
  }
  await cluster.until(() => cluster.coordinator() !== undefined);
  await submit(cluster, 0, { kind: "grantLease", lease: LEASE, ttlSeconds: ttlMs / 1000 });
  await submit(cluster, 0, { kind: "put", key: KEY, value: KEY, lease: LEASE });
  return cluster;
}

async function handOn(cluster: TestCluster): Promise<void> {
  await cluster.until(() => cluster.coordinator() !== undefined);
  const from = cluster.coordinator() ?? 0;
  const to = (from + 1) % cluster.addresses.length;
  cluster.server(from).elect(present(cluster.addresses[to], ""));
  await cluster.until(() => cluster.coordinator() === to);
}

/** The coordinator changes more often than there are beats, until the lease is gone. Every answer about its time left must hold. */
async function millisToEnd(cluster: TestCluster): Promise<number> {
  const nowMs = (): number => cluster.engine.now / 1000;
  const from = nowMs();
  let promised = from;
  while (isHeld(cluster, 0) && nowMs() < from + 2 * LONG_MS) {
    await handOn(cluster);
    const askedAt = nowMs();
    promised = Math.max(promised, askedAt + 1000 * Number(await answerTo(cluster, ask(cluster, 0, false))));
    await cluster.run(400);
  }
  ok(promised <= nowMs());
  return nowMs() - from;
}

async function demandEndOnTime(cluster: TestCluster): Promise<void> {
  const millis = await millisToEnd(cluster);
  ok(millis > LONG_MS && millis < LONG_MS + 4 * BEAT_MS, `it ends after ${millis} ms`);
}

test("a long lease ends on time amid elections, and then the beats stop", async () => {
  const cluster = await withLongLease(3);
  await demandEndOnTime(cluster);
  const { store } = cluster.server(0);
  await submit(cluster, 0, { kind: "grantLease", lease: LEASE, ttlSeconds: LONG_MS / 1000 - 1 });
  await cluster.run(100);
  const slot = store.appliedSlot;
  await cluster.run(2 * BEAT_MS);
  equal(await answerTo(cluster, ask(cluster, 1, true)), LONG_MS / 1000 - 1);
  equal(store.appliedSlot, slot, "a short lease needs no entries");
});

test("a long lease's renewal outlasts its coordinator, and takes one entry however often it comes between two beats", async () => {
  const cluster = await withLongLease(3);
  const { store } = cluster.server(0);
  await cluster.until(() => store.leases.beats === 5);
  const slot = store.appliedSlot;
  for (const i of [0, 1, 2, 0]) {
    equal(await answerTo(cluster, ask(cluster, i, true)), LONG_MS / 1000);
  }
  equal(store.appliedSlot, slot + 1);
  await demandEndOnTime(cluster);
});

test("a long lease keeps its age over a restart, and the time without a quorum does not count", async () => {
  const cluster = await withLongLease(1);
  await cluster.until(() => cluster.server(0).store.leases.beats === 5);
  cluster.kill(0);
  await cluster.run(2 * LONG_MS);
  await cluster.start(0);
  await cluster.until(() => cluster.coordinator() === 0);
  equal(await answerTo(cluster, ask(cluster, 0, false)), 3);
  await cluster.run(LONG_MS - 4 * BEAT_MS);
  ok(isHeld(cluster, 0));
  await cluster.until(() => !isHeld(cluster, 0), 1500);
});

test("while the disks are full, a long lease is not used up, and no renewal is promised that the log lacks", async () => {
  const cluster = await withLongLease(3);
  const { store } = cluster.server(0);
  await cluster.until(() => store.leases.beats === 2);
  const mend = cluster.breakDisks("full", 0, 1, 2);
  while (!cluster.server(0).replicaState.spaceLow) {
    await submit(cluster, 0, { kind: "put", key: utf8Encode("filler"), value: new Uint8Array(8000) });
  }
  const { beats } = store.leases;
  for (let i = 0; i < 3; i++) {
    equal(typeof (await answerTo(cluster, ask(cluster, i, true, LONG_MS / 2))), "string");
  }
  equal(store.leases.beats, beats);
  mend();
  equal(await answerTo(cluster, ask(cluster, 1, true)), LONG_MS / 1000);
  await demandEndOnTime(cluster);
});

test("a long lease from an old log without beats counts from the rise", async () => {
  const cluster = await withLongLease(3, 10);
  for (const i of [0, 1, 2]) {
    cluster.kill(i);
    cluster.reconfigure(i, { levelMax: LEVEL_MAX, levelServing: LEVEL_SERVING });
  }
  for (const i of [0, 1, 2]) {
    await cluster.start(i);
  }
  await cluster.until(() => cluster.server(0).replicaStatus().level === LEVEL_SERVING);
  equal(cluster.server(0).store.leases.beats, 0);
  await demandEndOnTime(cluster);
});

test("behind the fence a lease that ran out stays and can be renewed; otherwise it ends at the lift", async () => {
  for (const renews of [false, true]) {
    const { cluster, at } = await withLease(3);
    await submit(cluster, at, { kind: "setFence", isRaised: true });
    await cluster.run(3 * TTL_MS);
    equal(await answerTo(cluster, ask(cluster, at, renews)), renews ? TTL_MS / 1000 : 0);
    ok(isHeld(cluster, at));
    await submit(cluster, at, { kind: "setFence", isRaised: false });
    await cluster.run(TTL_MS / 2);
    equal(isHeld(cluster, at), renews);
  }
});

/** The server applies nothing until the result is called, as during a large command. Its turns take time meanwhile. */
function keepBusy(t: TestContext, cluster: TestCluster, i: number): () => void {
  const { life, clock, store } = cluster.server(i);
  t.mock.method(life, "endOfTurn", (work: () => void) => void clock.after(1, work));
  t.mock.method(store, "continueBatch", () => false);
  return () => t.mock.restoreAll();
}

test("renewals are answered, and keep their lease, while the coordinator applies a command for longer than it lasts", async (t) => {
  const { cluster, at, others } = await withLease(3);
  await answerTo(cluster, ask(cluster, at, true));
  const goOn = keepBusy(t, cluster, at);
  await submit(cluster, present(others[0], "a follower"), { kind: "deleteRange", key: utf8Encode("other") });
  for (let round = 0; round < 6; round++) {
    equal(await answerTo(cluster, ask(cluster, round % 3, true, TTL_MS / 4)), TTL_MS / 1000);
    await cluster.run(TTL_MS / 2);
  }
  goOn();
  await cluster.run(100);
  deepEqual([isHeld(cluster, at), cluster.coordinator(), cluster.server(at).inUse()["reads"]], [true, at, 0]);
});

test("a renewal does not pass the revoke of its lease, which a faster server has applied", async (t) => {
  const { cluster, at, others } = await withLease(3);
  await answerTo(cluster, ask(cluster, at, true));
  const goOn = keepBusy(t, cluster, at);
  const follower = present(others[0], "a follower");
  await submit(cluster, follower, { kind: "deleteRange", key: utf8Encode("other") });
  await submit(cluster, follower, { kind: "revokeLease", lease: LEASE });
  const renewal = ask(cluster, at, true);
  await cluster.run(500);
  deepEqual([isHeld(cluster, follower), isHeld(cluster, at), renewal.value], [false, true, undefined]);
  goOn();
  equal(await answerTo(cluster, renewal), null);
});
