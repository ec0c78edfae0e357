/** What the quotas of prefixes count and refuse in the state machine. */
import { deepEqual, equal, notEqual, ok, throws } from "node:assert/strict";
import { test } from "node:test";
import { hasPrefix } from "../../../base/compare-bytes.ts";
import { nextChance, nextInt, seedPrng } from "../../../base/prng.ts";
import { PREFIX_QUOTAS_MAX } from "../limits.ts";
import { FIRST_KEY, leaseId, OPEN_END, type Operation, type Pair, prefixEnd } from "../model.ts";
import { SNAPSHOT_VERSION } from "../snapshot/snapshot-format.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, DEAF, payloadOf, put, restoreFrom, run, runIn } from "../testing/kit.ts";
import { idOf, outcomeOf, permit, runAs, storeWith } from "../testing/users.ts";
import type { Reply } from "./reply.ts";

const quota = (prefix: string, limitBytes: number | undefined) => ({ kind: "setPrefixQuota", prefix: bytes(prefix), limitBytes }) as const;
const putOf = (key: string, length = 0) => ({ kind: "put", key: bytes(key), value: new Uint8Array(length) }) as const;
const del = (key: string) => ({ kind: "deleteRange", key: bytes(key) }) as const;
const txn = (...success: Operation[]) => ({ kind: "txn", compares: [], success, failure: [] }) as const;
const usedBy = (store: Store, prefix: string) => store.quotas.get(bytes(prefix))?.usedBytes;
const errorOf = (reply: Reply) => (reply.kind === "error" ? reply.error : undefined);

/** Keys of four bytes with empty values take 100 bytes each. */
function full() {
  const store = Store.empty();
  put(store, "a/k1", "");
  run(store, quota("a/", 200));
  put(store, "a/k2", "");
  return store;
}

test("a full prefix refuses growth and says why, while the store and its other keys go on", () => {
  const store = full();
  const before = store.stateHash();
  deepEqual(errorOf(run(store, putOf("a/k1", 1))), { kind: "prefix-full", limit: 200, size: 201, prefix: bytes("a/") });
  equal(outcomeOf(run(store, { ...putOf("a/k3"), prevKv: true })), "prefix-full");
  equal(outcomeOf(run(store, txn(putOf("b/k1"), putOf("a/k3")))), "prefix-full");
  equal(store.stateHash(), before);
  for (const command of [putOf("a", 999), putOf("a0", 999), putOf("a/k1"), txn(del("a/k1"), putOf("a/k3")), del("a/k2"), putOf("a/k4")]) {
    equal(outcomeOf(run(store, command)), "ok");
  }
  equal(usedBy(store, "a/"), 200);
});

test("a write beyond both its quota and the store's does not make the store full", () => {
  const store = full();
  run(store, { kind: "setQuota", bytes: 210 });
  equal(outcomeOf(run(store, putOf("a/k3"))), "prefix-full");
  equal(store.stats().isFull, false);
});

test("a delete elsewhere pays for nothing, and nested quotas all apply", () => {
  const store = full();
  put(store, "b/k1", "");
  equal(outcomeOf(run(store, txn(del("b/k1"), putOf("a/k3")))), "prefix-full");
  run(store, quota("a/k", 10_000));
  deepEqual(errorOf(run(store, putOf("a/k3")))?.prefix, bytes("a/"));
  run(store, quota("a/", undefined));
  run(store, quota("a/k3", 0));
  deepEqual(errorOf(run(store, putOf("a/k3")))?.prefix, bytes("a/k3"));
  equal(outcomeOf(run(store, putOf("a/k4"))), "ok");
});

test("a lock's key and a move may use the prefix's reserve, and no more", () => {
  const store = full();
  for (const id of [1n, 2n]) {
    run(store, { kind: "grantLease", lease: leaseId(id), ttlSeconds: 10 });
  }
  equal(outcomeOf(run(store, { ...putOf("a/l/1"), lease: leaseId(1n) })), "ok");
  equal(outcomeOf(run(store, { ...putOf("a/l/2"), lease: leaseId(2n) })), "prefix-full");
  equal(outcomeOf(run(store, txn(del("a/k1"), putOf("a/running/k1")))), "ok");
  run(store, { kind: "revokeLease", lease: leaseId(1n) });
  equal(usedBy(store, "a/"), 208);
});

test("a quota far below the use leaves a reserve above that use to locks and moves alone, also after a snapshot", () => {
  const original = Store.empty();
  run(original, putOf("a/k1", 900));
  run(original, { kind: "grantLease", lease: leaseId(1n), ttlSeconds: 10 });
  run(original, quota("a/", 1));
  const lock = (name: string) => ({ ...putOf(`a/${name}/1`), lease: leaseId(1n) });
  equal(outcomeOf(run(original, lock("0"))), "ok");
  run(original, quota("a/", 1)); // the same limit again gives no more room
  for (const store of [restoreFrom(chunksOf(original.openReadView())), original]) {
    equal(outcomeOf(run(store, putOf("a/k2"))), "prefix-full");
    equal(outcomeOf(run(store, txn(del("a/k1"), putOf("a/k2", 920)))), "prefix-full");
    equal(outcomeOf(run(store, txn(del("a/k1"), putOf("a/running/k1", 900)))), "ok");
    const locks = [..."123456789"].filter((name) => outcomeOf(run(store, lock(name))) === "ok");
    equal(locks.length, 7);
  }
});

test("only root sets a quota, and only a reader of the whole prefix learns of it, also in a repeated reply", () => {
  const store = storeWith({ ann: [permit("readwrite", "t/a/", "t/a0")], bob: [permit("readwrite", "t/", "t0")] });
  equal(outcomeOf(runAs(store, idOf(store, "bob"), quota("t/", 0))), "permission-denied");
  equal(outcomeOf(runAs(store, idOf(store, "root"), quota("t/", 0))), "ok");
  deepEqual(errorOf(runAs(store, idOf(store, "ann"), putOf("t/a/"))), { kind: "prefix-full", limit: 0, size: 0 });
  deepEqual(errorOf(runAs(store, idOf(store, "bob"), putOf("t/a/"))), { kind: "prefix-full", limit: 0, size: 100, prefix: bytes("t/") });

  const open = full();
  run(open, { kind: "registerSession", nonce: 1n, secret: new Uint8Array() });
  const request = { session: 1, seq: 1, firstUnacked: 1, command: putOf("a/k3") };
  const first = runIn(open, request);
  equal(outcomeOf(first), "prefix-full");
  run(open, quota("a/", undefined));
  deepEqual(runIn(restoreFrom(chunksOf(open.openReadView())), request), first);
});

test("a snapshot has the quotas of its moment, and the newest version only if it has any", () => {
  const store = full();
  const view = store.openReadView();
  run(store, quota("a/", 201));
  notEqual(store.stateHash(), view.stateHash);
  const chunks = chunksOf(view);
  equal(outcomeOf(run(restoreFrom(chunks), putOf("a/k1", 1))), "prefix-full");
  equal(chunks[0]?.[11], SNAPSHOT_VERSION);
  run(store, quota("a/", undefined));
  equal(chunksOf(store.openReadView())[0]?.[11], 8);
});

test("each change of a quota raises the auth revision, and nothing else about users", () => {
  const store = Store.empty();
  const revisions = [5, 5, 4, undefined, undefined].map((limit) => run(store, quota("a/", limit)) && store.auth.revision);
  deepEqual(revisions, [2, 2, 3, 4, 4]);
  const { auth } = restoreFrom(chunksOf(store.openReadView()));
  deepEqual([auth.revision, auth.hasHadUsers], [4, false]);
});

test("level 13 has no quotas, and their number has a limit", () => {
  throws(() => run(Store.empty(), quota("a/", 1), 13), /whose level lacks it/);
  const store = Store.empty();
  const requests = Array.from({ length: PREFIX_QUOTAS_MAX }, (_, i) => ({
    session: 0,
    seq: i + 1,
    firstUnacked: 0,
    command: quota(`${i}/`, 1),
  }));
  store.applyBatch(1, payloadOf(requests), DEAF);
  equal(outcomeOf(run(store, quota("more/", 1))), "too-many-quotas");
  equal(outcomeOf(run(store, quota("7/", 2))), "ok");
  equal(restoreFrom(chunksOf(store.openReadView()), 100).quotas.all.length, PREFIX_QUOTAS_MAX);
});

test("setting a quota costs far less than a visit to each key", () => {
  const store = Store.empty();
  const requests = Array.from({ length: 20_000 }, (_, i) => ({
    session: 0,
    seq: i + 1,
    firstUnacked: 0,
    command: putOf(`a/${10_000 + i}`),
  }));
  store.applyBatch(1, payloadOf(requests), DEAF);
  let visits = 0;
  const { versions } = store["mvcc"];
  const weightOf = versions.weightOf.bind(versions);
  versions.weightOf = (row: number) => {
    visits++;
    return weightOf(row);
  };
  run(store, quota("a/2", 1));
  equal(usedBy(store, "a/2"), 10_000 * 103);
  ok(visits <= 256, `${visits} keys were visited`);
});

test("each quota's use is the sum of its keys, whatever the order of quotas and writes", () => {
  const prng = seedPrng(1);
  const draw = (most: number) => Uint8Array.from({ length: nextInt(prng, 1, most + 1) }, () => nextInt(prng, 254, 258) % 256);
  const store = Store.empty();
  for (let step = 1; step <= 6000; step++) {
    const key = draw(8);
    if (nextChance(prng, 0.05)) {
      run(store, { kind: "setPrefixQuota", prefix: draw(3), limitBytes: nextChance(prng, 0.6) ? 2 ** 40 : undefined });
    } else if (nextChance(prng, 0.1)) {
      const wipe = { kind: "deleteRange", key, ...(key.length > 3 && { rangeEnd: prefixEnd(key) }) } as const;
      // The put fails if the key was just deleted, and then the delete is taken back.
      run(store, nextChance(prng, 0.5) ? wipe : txn(wipe, txn({ kind: "put", key, value: new Uint8Array(), ignoreValue: true })));
    } else {
      run(store, { kind: "put", key, value: draw(20) });
    }
    if (step % 500 === 0) {
      const all = store.range({ key: FIRST_KEY, rangeEnd: OPEN_END });
      ok("pairs" in all);
      for (const { prefix, usedBytes } of store.quotas.all) {
        const own: readonly Pair[] = all.pairs.filter((pair) => hasPrefix(pair.key, prefix));
        equal(
          usedBytes,
          own.reduce((sum, pair) => sum + pair.key.length + pair.value.length + 96, 0),
        );
      }
      run(store, { kind: "compact", revision: store.revision });
    }
  }
  ok(store.quotas.all.length > 20);
});
