/** What a whole server refuses at once: calls beyond its bounds, and calls after its end. */
import { deepEqual, equal, ok, throws } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { MalformedBytes } from "../../base/bytes.ts";
import { leaseId } from "../kv/model.ts";
import { bytes } from "../kv/testing/kit.ts";
import { LEASE_CALLS_MAX } from "./lease/lease-calls.ts";
import { QUESTIONS_MAX, readAnswers, writeAnswers } from "./lease/lease-messages.ts";
import { READS_WAITING_MAX } from "./requests/reads.ts";
import { StoreError } from "./terms/store-error.ts";
import type { WatchClient } from "./watch/watcher.ts";

const LEASE = leaseId(1n);
/** No key changes in these tests, so a watcher's client is never called. */
const CLIENT = {} as WatchClient;
const interestIn = (key: Uint8Array) => ({ key, puts: true, deletes: true, withPrevious: false });

async function started() {
  const server = (await TestCluster.started(1)).server(0);
  const failures: string[] = [];
  const fail = ({ code }: StoreError): void => void failures.push(code);
  return { server, failures, waiter: { deadline: server.nowMicros() + 5e6, answer: () => 0, done: () => {}, fail } };
}

test("reads and renewals beyond their bounds are refused", async () => {
  const { server, failures, waiter } = await started();
  for (let i = 0; i <= READS_WAITING_MAX; i++) {
    server.read(waiter);
  }
  for (let i = 0; i <= LEASE_CALLS_MAX; i++) {
    server.leases.renew(LEASE, waiter);
  }
  deepEqual(failures, ["overloaded", "overloaded"]);
});

test("a connection that has its share of watchers gets no more, and another still gets one", async () => {
  const { server } = await started();
  const interest = interestIn(new Uint8Array(2 ** 20));
  const [greedy, other] = [{}, {}];
  const isRefused = (owner: object): boolean => server.watches.watch(interest, 0, CLIENT, owner) instanceof StoreError;
  ok(Array.from({ length: 10_000 }).some(() => isRefused(greedy)));
  equal(isRefused(other), false);
});

test("a server that has ended refuses reads, renewals and watchers", async () => {
  const { server, failures, waiter } = await started();
  void server.end("The test ends it.");
  server.read(waiter);
  server.readStale(waiter);
  server.leases.renew(LEASE, waiter);
  deepEqual(failures, ["unavailable", "unavailable", "unavailable"]);
  ok(server.watches.watch(interestIn(bytes("a")), 0, CLIENT) instanceof StoreError);
});

test("a peer's message with too many answers about leases is malformed", () => {
  const answers = Array.from({ length: QUESTIONS_MAX + 1 }, (_, number) => ({ number, seconds: 1 }));
  equal(readAnswers(writeAnswers(answers.slice(1))).length, QUESTIONS_MAX);
  throws(() => readAnswers(writeAnswers(answers)), MalformedBytes);
});
