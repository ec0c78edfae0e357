/** What the fence stops in the state machine, and what keeps or ends it. */
import { deepEqual, equal, notEqual, throws } from "node:assert/strict";
import { test } from "node:test";
import type { KvStore } from "../kv-store.ts";
import { leaseId } from "../model.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, put, restoreFrom, run } from "../testing/kit.ts";
import type { Command } from "./command.ts";

const LEVEL = 12;
const RAISE = { kind: "setFence", isRaised: true } as const;
const LIFT = { kind: "setFence", isRaised: false } as const;
const lease = leaseId(7n);
const key = bytes("a");

function fenced(): KvStore {
  const store = Store.empty();
  run(store, { kind: "grantLease", lease, ttlSeconds: 600 });
  run(store, { kind: "put", key, value: key, lease });
  run(store, { kind: "beat", number: 1 }, LEVEL);
  run(store, RAISE, LEVEL);
  return store;
}

function outcomeOf(store: KvStore, command: Command): string {
  const reply = run(store, command, LEVEL);
  return reply.kind === "error" ? reply.error.kind : "ok";
}

test("each write is refused and changes nothing until the lift, also after a snapshot", () => {
  const writes: readonly Command[] = [
    { kind: "put", key, value: key },
    { kind: "put", key, value: key, lease },
    { kind: "deleteRange", key },
    { kind: "txn", compares: [], success: [{ kind: "deleteRange", key }], failure: [] },
    { kind: "compact", revision: 1 },
    { kind: "grantLease", lease: leaseId(8n), ttlSeconds: 5 },
    { kind: "revokeLease", lease },
    { kind: "endLease", lease, grantSlot: 1, takeOvers: 1 },
  ];
  for (const write of writes) {
    for (const store of [fenced(), restoreFrom(chunksOf(fenced().openReadView()))]) {
      const hash = store.stateHash();
      deepEqual([outcomeOf(store, write), store.stateHash()], ["fenced", hash], write.kind);
      run(store, LIFT, LEVEL);
      notEqual(store.stateHash(), hash);
      equal(outcomeOf(store, write), "ok", write.kind);
    }
  }
});

test("an End from before the fence is void after it", () => {
  const store = fenced();
  run(store, LIFT, LEVEL);
  equal(outcomeOf(store, { kind: "endLease", lease, grantSlot: 1, takeOvers: 0 }), "lease-not-found");
});

test("a change of NOSPACE leaves the fence, and a new cluster's jump of revisions lifts it", () => {
  const store = fenced();
  for (const isRaised of [true, false]) {
    run(store, { kind: "setAlarm", member: 1n, isRaised }, LEVEL);
  }
  equal(put(store, "b", "").kind, "error");
  run(store, { kind: "skipRevisions", by: 5 });
  equal(put(store, "b", "").kind, "put");
});

test("the command needs level 12", () => {
  throws(() => run(Store.empty(), RAISE, LEVEL - 1), /level lacks it/);
});
