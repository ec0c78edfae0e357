/** The quota by examples: what it counts, when a store is full, and that old logs keep their meaning. `store.test.ts` has random runs. */
import { deepEqual, equal, notEqual, throws } from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_MAX } from "../../../base/levels.ts";
import type { KvStore } from "../kv-store.ts";
import { VERSION_OVERHEAD_BYTES } from "../limits.ts";
import { leaseId } from "../model.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, DEAF, put, restoreFrom, run } from "../testing/kit.ts";

const VALUE = "v".repeat(100);
const PAIR_BYTES = 1 + VALUE.length + VERSION_OVERHEAD_BYTES;

/** A store with room for ten pairs, which holds one for each letter of `keys`. */
function storeOf(keys = "abcdefghij"): KvStore {
  const store = Store.empty();
  run(store, { kind: "setQuota", bytes: 10 * PAIR_BYTES });
  for (const key of keys) {
    equal(put(store, key, VALUE).kind, "put");
  }
  return store;
}

test("history does not count, and a put counts only by its growth", () => {
  const store = storeOf("abcdefghij".repeat(5));
  const refused = put(store, "a", `${VALUE}+`);
  deepEqual(refused.kind === "error" && refused.error, { kind: "quota-exceeded", limit: 10 * PAIR_BYTES, size: 10 * PAIR_BYTES + 1 });
  const grow = { kind: "put", key: bytes("a"), value: bytes(VALUE + VALUE) } as const;
  const shrink = { kind: "put", key: bytes("b"), value: bytes("") } as const;
  equal(run(store, { kind: "txn", compares: [], success: [grow], failure: [] }).kind, "error");
  equal(run(store, { kind: "txn", compares: [], success: [grow, shrink], failure: [] }).kind, "txn");
});

test("a store is full from a refusal until that write would fit, also after a snapshot", () => {
  const first = storeOf();
  equal(first.stats().isFull, false);
  equal(put(first, "k", `${VALUE}+`).kind, "error");
  const store = restoreFrom(chunksOf(first.openReadView()));
  run(store, { kind: "deleteRange", key: bytes("a") });
  equal(store.stats().isFull, true);
  run(store, { kind: "deleteRange", key: bytes("b") });
  equal(store.stats().isFull, false);
  equal(put(store, "k", `${VALUE}+`).kind, "put");
  equal(store.stats().isFull, false);
});

test("an alarm refuses puts and grants until each member's is ended, also after a snapshot", () => {
  const setAlarm = (store: KvStore, member: bigint, isRaised: boolean) => run(store, { kind: "setAlarm", member, isRaised }, LEVEL_MAX);
  const first = storeOf("ab");
  const before = first.stateHash();
  setAlarm(first, 0n, true);
  setAlarm(first, 2n ** 64n - 1n, true);
  notEqual(first.stateHash(), before);
  const store = restoreFrom(chunksOf(first.openReadView()));
  const outcomes = () => [put(store, "a", "").kind, run(store, { kind: "grantLease", lease: leaseId(1n), ttlSeconds: 5 }).kind];
  equal(run(store, { kind: "deleteRange", key: bytes("b") }).kind, "deleteRange");
  setAlarm(store, 0n, false);
  deepEqual(outcomes(), ["error", "error"]);
  setAlarm(store, 2n ** 64n - 1n, false);
  deepEqual(outcomes(), ["put", "leaseGranted"]);
});

test("a snapshot with an alarm and a session can be read, although it has no users", () => {
  const store = storeOf("a");
  equal(run(store, { kind: "registerSession", nonce: 1n, secret: bytes("12345678") }, LEVEL_MAX).kind, "registered");
  run(store, { kind: "setAlarm", member: 0n, isRaised: true }, LEVEL_MAX);
  equal(restoreFrom(chunksOf(store.openReadView())).stateHash(), store.stateHash());
});

test("an alarm needs level 10", () => {
  const alarm = { kind: "setAlarm", member: 0n, isRaised: true } as const;
  equal(run(Store.empty(), alarm, 10).kind, "quotaSet");
  throws(() => run(Store.empty(), alarm, 9), /level lacks it/);
});

test("one huge write does not make a roomy store full", () => {
  const store = storeOf("ab");
  equal(put(store, "c", VALUE.repeat(50)).kind, "error");
  equal(store.stats().isFull, false);
});

test("a store above a lowered quota is full, and its values may shrink", () => {
  const store = storeOf();
  run(store, { kind: "setQuota", bytes: PAIR_BYTES });
  equal(store.stats().isFull, true);
  equal(put(store, "a", "less").kind, "put");
});

test("the revision that leaves a given size of history", () => {
  const store = storeOf("a".repeat(3000));
  run(store, { kind: "compact", revision: store.revisionLeaving(1500.5 * PAIR_BYTES) });
  equal(store.stats().historyBytes, 1499 * PAIR_BYTES); // the version that the next revision replaced goes too
});

/** Written by the code of format 5, and never to be made anew: a quota of 200 bytes, then k=1, k=2 and a refused k=3 in a session. */
const FORMAT_5 = {
  batch: "AQABAAEKCwEAAAAAAAAAAAEAAAQDCMgBBAEBazEEAQFrMgQBAWsz",
  stateHash: "3125b6811268fd9e",
  snapshot:
    "AAEIc3lub2Qta3YDAQMAyAECAQLEAQIQMzEyNWI2ODExMjY4ZmQ5ZQAAAAAAAAAAAAACAQABAAQABAEAAgcBAQECAAIBAwADBAMABwgDCMgBpgIDAWsAAwICATIEAAICAQExBQIBAAAAAAAAAAY=",
};

test("an old log and an old snapshot count history until the quota is set again", () => {
  const replayed = Store.empty();
  replayed.applyBatch(1, Buffer.from(FORMAT_5.batch, "base64"), DEAF);
  for (const store of [replayed, restoreFrom([Buffer.from(FORMAT_5.snapshot, "base64")])]) {
    equal(store.stateHash(), FORMAT_5.stateHash);
    equal(put(store, "k", "4").kind, "error");
    deepEqual(store.get(bytes("k"))?.value, bytes("2"));
    run(store, { kind: "setQuota", bytes: 200 });
    equal(put(store, "k", "5").kind, "put");
  }
});
