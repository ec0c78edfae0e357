/** Requests that need a coordinator, in whole servers in virtual time: how long they wait without one, and under a slow one. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.js";
import { present } from "../../base/assert.js";
import { utf8Encode } from "../../base/utf8.js";
import type { Server } from "../server.js";
import type { StoreError } from "./store-error.js";

const SETTINGS = { requestTimeoutMs: 1000, removeAfterMs: 0 };

/** A write and a read with a deadline of a minute. Returns their outcomes, as they come. */
function ask(server: Server): string[] {
  const told: string[] = [];
  const waiter = (what: string) => ({
    deadline: server.nowMicros() + 60_000_000,
    needsCoordinator: true,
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
