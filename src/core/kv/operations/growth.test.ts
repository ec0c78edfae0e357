/** The reserve above the quota: examples at the levels 13 and 14, a queue that drains beside producers, and random runs against the model. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { Model } from "../../../../sim/model/model.ts";
import { nextInt, type Prng, seedPrng } from "../../../base/prng.ts";
import { SEED, sized } from "../../../base/testing/run-settings.ts";
import type { KvStore } from "../kv-store.ts";
import { PREFIX_QUOTAS_MAX } from "../limits.ts";
import { leaseId, type Operation } from "../model.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, quotasOf, restoreFrom, run } from "../testing/kit.ts";
import type { Command } from "./command.ts";
import { reserveOf } from "./growth.ts";

const KIB = 1024;
const LEASE = 0xabcn;

const put = (key: string, valueBytes = 0, lease = 0n) =>
  ({ kind: "put", key: bytes(key), value: new Uint8Array(valueBytes), lease: leaseId(lease) }) as const;
const remove = (key: string) => ({ kind: "deleteRange", key: bytes(key) }) as const;
const txn = (...success: Operation[]) => ({ kind: "txn", compares: [], success, failure: [] }) as const;
const grant = (id: bigint, ttlSeconds = 60) => ({ kind: "grantLease", lease: leaseId(id), ttlSeconds }) as const;
const admits = (store: KvStore, command: Command, level = 14): boolean => run(store, command, level).kind !== "error";

/** A store with the keys `a` and `b` and two leases, which is so many `eighths` of its reserve above the quota. */
function storeAbove(eighths: number): KvStore {
  const store = Store.empty();
  for (const command of [put("a", 100), put("b", 100), grant(LEASE), grant(-2n)]) {
    run(store, command);
  }
  run(store, put("rest", (128 + 8 * eighths) * KIB - store.liveBytes - 100));
  run(store, { kind: "setQuota", bytes: 128 * KIB });
  return store;
}

/** Each command, and the eighths of the reserve that it may use. */
const STEPS: Readonly<Record<string, readonly [Command, number]>> = {
  "a new key": [put("c"), 0],
  "a longer value": [put("a", 101), 0],
  "a put with a time to live": [put("c", 0, LEASE), 0],
  "a long value of a holder": [put("lock/abc", 257, LEASE), 0],
  "a key that only ends like its lease": [put("cache/fabc", 0, LEASE), 0],
  "a holder's name without its lease": [put("lock/abc"), 0],
  "a holder's key beside new data": [txn(put("lock/abc", 0, LEASE), put("c")), 0],
  "a move that adds 65 bytes": [txn(remove("a"), put("c".repeat(66), 100)), 4],
  "two keys for one": [txn(remove("a"), put("c", 2), put("d", 2)), 0],
  "a key that is deleted twice": [txn(remove("a"), remove("a"), put("c", 100), put("d", 100)), 0],
  "the delete of an absent key": [txn(remove("x"), put("c")), 0],
  "the delete of a range": [txn({ ...remove("a"), rangeEnd: bytes("c") }, put("c")), 0],
  "a delete in the other branch": [{ ...txn(put("c")), failure: [remove("a")] }, 0],
  "a long lease": [grant(1n, 61), 2],
  "a move to a longer value": [txn(remove("a"), put("c", 109)), 4],
  "a short lease": [grant(1n), 6],
  "a lock": [put("lock/abc", 256, LEASE), 7],
  "a worker's key": [txn(put("workers/0000000000000abc", 0, LEASE)), 7],
  "the lock of a negative lease": [put("lock/-2", 0, -2n), 7],
  "a move that adds 64 bytes": [txn(remove("a"), put("c".repeat(57), 108)), 8],
  "nested moves": [txn(txn(remove("a"), put("running/a", 100)), txn(remove("b"), put("running/b", 100))), 8],
  "a move that adds nothing": [txn(remove("a"), put("c", 100)), 10],
};

for (const [name, [command, eighths]] of Object.entries(STEPS)) {
  test(`${name} is admitted up to ${eighths} eighths of the reserve, and never at level 13`, () => {
    const fillings = Array.from({ length: 10 }, (_, filling) => filling);
    deepEqual(
      fillings.filter((filling) => admits(storeAbove(filling), command)),
      fillings.slice(0, eighths),
    );
    equal(admits(storeAbove(0), command, 13), false);
  });
}

test("the reserve is an eighth of the quota, and more for a tiny one", () => {
  deepEqual(
    [1, 128, 512, 8192].map((kib) => reserveOf(kib * KIB) / KIB),
    [1, 64, 64, 1024],
  );
});

test("an alarm closes the reserve", () => {
  const store = storeAbove(0);
  run(store, { kind: "setAlarm", member: 0n, isRaised: true });
  deepEqual(
    Object.values(STEPS).filter(([command]) => admits(store, command)),
    [],
  );
});

test("a store stays full while the reserve is used, also after a snapshot", () => {
  const first = storeAbove(0);
  equal(admits(first, put("c")), false);
  ok(admits(first, txn(remove("a"), put("running/a", 100))));
  const store = restoreFrom(chunksOf(first.openReadView()));
  equal(store.stats().isFull, true);
  ok(admits(store, grant(1n)));
  equal(store.stats().isFull, true);
});

test("a worker starts and drains a full queue, although producers take all that they can get", () => {
  const store = Store.empty();
  run(store, { kind: "setQuota", bytes: 200_000 });
  const add = (id: number, valueBytes = 20) => [put(`values/${id}`, valueBytes), put(`waiting/${id}`, 1)];
  let [jobs, leases] = [0, 0n];
  while (admits(store, txn(...add(jobs)))) {
    jobs++;
  }
  while (admits(store, grant(++leases, 3600))) {
    equal(admits(store, put("cached", 200, leases)), false);
  }
  const claim = (id: number) => txn(remove(`waiting/${id}`), put(`running/0000000000000abc/${id}`, 1));
  const complete = (id: number) => [remove(`running/0000000000000abc/${id}`), remove(`values/${id}`)];
  const waiting = Array.from({ length: jobs }, (_, id) => id);
  for (const id of waiting) {
    ok(admits(store, grant(LEASE)) && admits(store, put("workers/abc", 0, LEASE)), `a worker starts before job ${id}`);
    ok(admits(store, claim(id)), `the claim of job ${id}`);
    // Each of the first jobs tries to leave a larger one behind.
    if (id < jobs && admits(store, txn(...complete(id), ...add(jobs + id, 150)))) {
      waiting.push(jobs + id);
    } else {
      ok(admits(store, txn(...complete(id))));
    }
    run(store, { kind: "revokeLease", lease: leaseId(LEASE) });
  }
  ok(waiting.length > jobs);
  equal(store.stats().keys, 0);
});

function randomStep(prng: Prng): Command {
  const draw = (most: number): number => nextInt(prng, 0, most);
  const lease = (): bigint => BigInt(1 + draw(3));
  const key = (): string => `${"k".repeat(draw(3) * 32)}/${draw(4)}`;
  const write = () => (draw(2) === 0 ? remove(key()) : put(key(), [0, 8, 9, 64, 256, 257][draw(6)], draw(3) === 0 ? lease() : 0n));
  const writes = () => Array.from({ length: 1 + draw(3) }, write);
  const steps: readonly (() => Command)[] = [
    write,
    () => txn(...writes()),
    () => txn(txn(...writes()), txn(...writes())),
    () => txn(remove(key()), put(key(), draw(80))),
    () => grant(lease(), 60 + draw(2)),
    () => ({ kind: "revokeLease", lease: leaseId(lease()) }),
  ];
  return steps[draw(steps.length)]?.() ?? write();
}

test("random steps around the quota get the model's answers at both levels", () => {
  const prng = seedPrng(SEED);
  for (const level of [13, 14]) {
    const [store, model] = [Store.empty(), new Model(1)];
    model.level = level;
    let inReserve = 0;
    for (let slot = 1; slot <= sized({ short: 3000, full: 10_000 }); slot++) {
      const before = store.liveBytes;
      const quota = slot % 50 === 1 ? 5000 : Math.floor(before * (0.45 + nextInt(prng, 0, 70) / 100));
      const command: Command = slot % 25 === 1 ? { kind: "setQuota", bytes: quota } : randomStep(prng);
      deepEqual(run(store, command, level), model.request({ slot, session: 0, seq: 1, firstUnacked: 0 }, command), `slot ${slot}`);
      equal(store.stats().isFull, model.isFull);
      inReserve += store.liveBytes > Math.max(before, model.quotaBytes) ? 1 : 0;
    }
    ok(level === 13 ? inReserve === 0 : inReserve > 20, `${inReserve} steps used the reserve at level ${level}`);
  }
});

test("random steps around the quotas of nested prefixes get the model's answers", () => {
  const prng = seedPrng(SEED);
  const [store, model] = [Store.empty(), new Model(1)];
  const prefixes = ["/", "k", "k".repeat(33), `${"k".repeat(32)}/`].map(bytes);
  const moveInFolder = (): Command => {
    const [folder, from] = ["k".repeat(32 * nextInt(prng, 0, 3)), nextInt(prng, 0, 4)];
    const valueBytes = (store.get(bytes(`${folder}/${from}`))?.value.length ?? 0) + nextInt(prng, 0, 20);
    return txn(remove(`${folder}/${from}`), put(`${folder}/${(from + 1) % 4}`, valueBytes));
  };
  const step = (): Command => (nextInt(prng, 0, 3) === 0 ? moveInFolder() : randomStep(prng));
  const refusers = new Set<string>();
  let inReserve = 0;
  for (let slot = 1; slot <= sized({ short: 3000, full: 10_000 }); slot++) {
    const before = quotasOf(store);
    const prefix = prefixes[nextInt(prng, 0, prefixes.length)] as Uint8Array;
    const usedBytes = store.quotas.get(prefix)?.usedBytes ?? 1000;
    const limitBytes = slot % 50 === 1 ? undefined : Math.floor(usedBytes * (0.6 + nextInt(prng, 0, 60) / 100)) + 100;
    const command: Command = slot % 10 === 1 ? { kind: "setPrefixQuota", prefix, limitBytes } : step();
    const reply = run(store, command);
    deepEqual(reply, model.request({ slot, session: 0, seq: 1, firstUnacked: 0 }, command), `slot ${slot}`);
    deepEqual(quotasOf(store), model.quotas, `slot ${slot}`);
    if (reply.kind === "error" && reply.error.prefix !== undefined) {
      refusers.add(String(reply.error.prefix));
    } else if (command.kind !== "setPrefixQuota") {
      inReserve += quotasOf(store).filter((now, at) => now.usedBytes > Math.max(before[at]?.usedBytes ?? 0, now.limitBytes)).length;
    }
  }
  equal(refusers.size, prefixes.length);
  ok(inReserve > 5, `${inReserve} steps used a reserve`);
});

test("the store and the model admit the same number of quotas", () => {
  const [store, model] = [Store.empty(), new Model(1)];
  const set = (name: number, limitBytes?: number): Command => ({ kind: "setPrefixQuota", prefix: bytes(`${name}/`), limitBytes });
  const filling = Array.from({ length: PREFIX_QUOTAS_MAX }, (_, name) => set(name, 1));
  const kinds = [...filling, set(-1, 1), set(7, 2), set(8), set(-1, 1), set(8, 1)].map((command) => {
    const reply = run(store, command);
    deepEqual(reply, model.request({ slot: 1, session: 0, seq: 1, firstUnacked: 0 }, command));
    return reply.kind;
  });
  deepEqual(kinds.slice(-6), ["quotaSet", "error", "quotaSet", "quotaSet", "quotaSet", "error"]);
});
