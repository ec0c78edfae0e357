/** Requests that need a coordinator, in whole servers in virtual time: how long they wait without one, and under a slow one. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { present } from "../../../base/assert.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import type { WriteWaiter } from "../requests/write.ts";
import type { Server } from "../server.ts";
import type { StoreError } from "./store-error.ts";

const SETTINGS = { requestTimeoutMs: 1000, removeAfterMs: 0 };

/** A write and a read with a deadline of a minute. Returns their outcomes, as they come. */
function ask(server: Server, more: Pick<WriteWaiter, "policy" | "isGone"> = {}): string[] {
  const told: string[] = [];
  const waiter = (what: string) => ({
    deadline: server.nowMicros() + 60_000_000,
    policy: "fail-fast" as const,
    ...more,
    done: () => void told.push(`${what} ok`),
    answer: () => told.push(`${what} ok`),
    fail: ({ code, outcome }: StoreError) => void told.push(`${what} ${code} ${outcome}`),
  });
  server.submit({ kind: "put", key: utf8Encode("k"), value: utf8Encode("v") }, waiter("write"));
  server.read(waiter("read"));
  return told;
}

test("without a coordinator they wait for the request timeout, and later ones not at all; other requests keep their deadlines", async () => {
  const cluster = await TestCluster.started(3, SETTINGS);
  const at = present(cluster.coordinator(), "there is a coordinator");
  const left = (at + 1) % 3;
  await cluster.outcomeOf(cluster.put(left, "k", "v"));
  cluster.kill(at);
  cluster.kill((at + 2) % 3);
  const first = ask(cluster.server(left));
  const patient = cluster.put(left, "k", "v", 60_000);
  await cluster.run(900);
  deepEqual(first, []);
  await cluster.run(1500);
  deepEqual(first, ["read unavailable not-applied", "write unavailable unknown"]);
  const later = ask(cluster.server(left));
  await cluster.run(100);
  deepEqual(later, ["read unavailable not-applied", "write unavailable not-applied"]);
  await cluster.start(at);
  equal(await cluster.outcomeOf(patient), "ok");
});

test("each patient request waits for a time of its own, a sent write for its outcome, and none for a client that has left", async () => {
  const cluster = await TestCluster.started(3, SETTINGS);
  const at = present(cluster.coordinator(), "there is a coordinator");
  const left = (at + 1) % 3;
  const server = cluster.server(left);
  const patiently = (awaitsOutcome: boolean, isGone = () => false) =>
    ask(server, { policy: awaitsOutcome ? "awaits-outcome" : "patient", isGone });
  await cluster.outcomeOf(cluster.put(left, "k", "v"));
  cluster.kill(at);
  cluster.kill((at + 2) % 3);
  const [sent, withoutDeadline, abandoned] = [patiently(true), patiently(false), patiently(true, () => server.withoutCoordinatorMs > 0)];
  await cluster.run(2400);
  deepEqual(sent, ["read unavailable not-applied"]);
  deepEqual(withoutDeadline, ["read unavailable not-applied", "write unavailable unknown"]);
  deepEqual(abandoned, withoutDeadline);
  const later = patiently(true);
  await cluster.run(900);
  deepEqual(later, []);
  await cluster.run(300);
  deepEqual(later, ["read unavailable not-applied", "write cut-off not-applied"]);
  await cluster.start(at);
  await cluster.until(() => sent.length === 2);
  equal(sent[1], "write ok");
});

test("requests that require a leader give up after a second without one, except a write that was sent", async () => {
  const cluster = await TestCluster.started(3, { ...SETTINGS, requestTimeoutMs: 5000 });
  const at = present(cluster.coordinator(), "there is a coordinator");
  const server = cluster.server((at + 1) % 3);
  await cluster.outcomeOf(cluster.put((at + 1) % 3, "k", "v"));
  cluster.kill(at);
  cluster.kill((at + 2) % 3);
  const sent = ask(server, { policy: "needs-leader" });
  await cluster.until(() => server.withoutCoordinatorMs > 0);
  const [unsent, others] = [ask(server, { policy: "needs-leader" }), ask(server)];
  await cluster.run(800);
  deepEqual([sent, unsent], [[], []]);
  await cluster.run(400);
  deepEqual([sent, others], [["read no-leader not-applied"], []]);
  deepEqual(unsent, ["read no-leader not-applied", "write no-leader not-applied"]);
  await cluster.run(4000);
  equal(sent[1], "write unavailable unknown");
});

test("a server that has just started waits for its first coordinator", async () => {
  const cluster = new TestCluster(1, SETTINGS);
  await cluster.start(0);
  const told = ask(cluster.server(0));
  await cluster.until(() => told.length === 2);
  deepEqual(told.sort(), ["read ok", "write ok"]);
});

test("under a coordinator a write waits for a disk that takes longer than the request timeout", async () => {
  const cluster = await TestCluster.started(1, { requestTimeoutMs: 100 });
  await cluster.outcomeOf(cluster.put(0, "k", "v"));
  const resume = cluster.breakDisks("stall", 0);
  const told = ask(cluster.server(0));
  await cluster.run(500);
  resume();
  await cluster.until(() => told.length === 2);
  ok(told.includes("write ok"));
});
