/** Answers that are sent as their clients read: pins against compaction, and replies too long to be copied. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_MAX } from "../../base/levels.ts";
import type { KvStore, PinnedPairs } from "./kv-store.ts";
import { REPLY_BYTES_MAX } from "./limits.ts";
import { FIRST_KEY, leaseId, newFound, OPEN_END, type PairList } from "./model.ts";
import { runToEnd } from "./operations/budget.ts";
import type { Command } from "./operations/command.ts";
import type { Reply } from "./operations/reply.ts";
import { Store } from "./store.ts";
import { chunksOf, payloadOf, put, Recorder, restoreFrom, run } from "./testing/kit.ts";

const ALL = { key: FIRST_KEY, rangeEnd: OPEN_END };

function textsOf(lists: Iterable<PairList>): string[] {
  const found = newFound();
  const texts: string[] = [];
  for (const list of lists) {
    for (let i = 0; i < list.length; i++) {
      texts.push(list.find(i, found) ? Buffer.from(found.bytes.subarray(found.keyFrom, found.valueEnd)).toString("latin1", 0, 12) : "");
    }
  }
  return texts;
}

function filled(keys: number, value: string, store: KvStore = Store.empty()): KvStore {
  for (let i = 0; i < keys; i++) {
    put(store, String(i).padStart(5, "0"), value);
  }
  return store;
}

function compact(store: KvStore): void {
  run(store, { kind: "compact", revision: store.revision });
  while (!store.maintain(1e6)) {}
}

function pinned(store: KvStore, request = {}): PinnedPairs {
  const range = store.pinRange({ ...ALL, ...request });
  ok("pin" in range);
  return range;
}

for (const [keys, request] of [
  [10, {}],
  [20_000, {}],
  [20_000, { sortOrder: "descend" }],
  [20_000, { sortTarget: "value" }],
] as const) {
  test(`a pinned range of ${keys} keys ${JSON.stringify(request)} is the same after all is overwritten and compacted`, () => {
    const store = filled(keys, "old");
    const range = pinned(store, request);
    const before = textsOf(range.slices());
    equal(before.length, keys);
    compact(filled(keys, "new", store));
    filled(keys, "newer", store);
    deepEqual(textsOf(range.slices()), before);
    deepEqual(store.oldestPins, [range.pin]);
    equal(store.isReclaiming, false);
    range.pin.release();
    equal(store.isReclaiming, true);
  });
}

test("a long sorted range is sorted once, but a transaction keeps only one such", () => {
  const sorted = { kind: "range", ...ALL, sortTarget: "mod" } as const;
  const choosing = filled(20_000, "v")
    .pinTxn({ compares: [], success: [sorted, sorted], failure: [] })
    .choose();
  const chosen = runToEnd({ left: 0 }, choosing);
  ok("reads" in chosen);
  const isKept = chosen.reads.map((range) => {
    ok("slices" in range);
    equal(textsOf(range.slices()).length, 20_000);
    return [...range.slices()].length === 1;
  });
  deepEqual(isKept, [true, false]);
});

test("a transaction that reads the past keeps it through a compaction", () => {
  const store = filled(3, "old");
  const past = { kind: "range", ...ALL, revision: store.revision } as const;
  const txn = filled(3, "new", store).pinTxn({ compares: [], success: [past], failure: [] });
  const chosen = runToEnd({ left: 0 }, txn.choose());
  compact(store);
  filled(3, "newer", store);
  ok("reads" in chosen);
  deepEqual(
    chosen.reads.flatMap((range) => ("slices" in range ? textsOf(range.slices()) : [])),
    ["00000old", "00001old", "00002old"],
  );
});

test("pins that overlap do not keep history for ever", () => {
  const store = filled(10, "a");
  const first = pinned(store);
  compact(filled(10, "b", store));
  pinned(store);
  first.pin.release();
  equal(store.isReclaiming, true);
});

test("at the newest level a write with a long reply runs once, and lists its pairs in the store", () => {
  const store = filled(9, "v".repeat(REPLY_BYTES_MAX / 8));
  const registered = run(store, { kind: "registerSession", nonce: 1n, secret: new Uint8Array(8) });
  ok(registered.kind === "registered");
  const command: Command = { kind: "deleteRange", ...ALL, prevKv: true };
  const apply = (to: KvStore): Reply | undefined => {
    const recorder = new Recorder();
    to.applyBatch(to.appliedSlot + 1, payloadOf([{ session: registered.session, seq: 1, firstUnacked: 1, command }]), recorder, LEVEL_MAX);
    return recorder.heard[0]?.reply;
  };
  const reply = apply(store);
  ok(reply?.kind === "deleteRange" && reply.list !== undefined);
  deepEqual([reply.deleted, textsOf([reply.list]).at(-1)], [9, "00008vvvvvvv"]);
  const restored = restoreFrom(chunksOf(store.openReadView()));
  for (const repeat of [apply(store), apply(restored)]) {
    equal(repeat?.kind === "error" && repeat.error.kind, "reply-dropped");
  }
  equal(restored.stateHash(), store.stateHash());
});

test("a range and the reply of a write keep no history from before the revisions that they read", () => {
  const large = "v".repeat(100_000);
  const store = filled(2, large, filled(2, "first"));
  const old = store.revision;
  filled(2, `new${large}`, store);
  const range = pinned(store, { revision: old });
  const reads = [
    { kind: "range", ...ALL },
    { kind: "range", ...ALL, revision: old },
  ] as const;
  const reply = run(store, { kind: "txn", compares: [], success: [...reads, { kind: "deleteRange", ...ALL, prevKv: true }], failure: [] });
  ok(reply.kind === "txn");
  const lists = reply.results.flatMap((result) => ("list" in result ? (result.list ?? []) : []));
  const pin = lists[0]?.pin();
  run(store, { kind: "compact", revision: old - 1 });
  while (!store.maintain(1e6)) {}
  deepEqual(store.oldestPins, []);
  range.pin.release();
  compact(filled(2, "later", store));
  deepEqual(store.oldestPins, [pin]);
  deepEqual(textsOf(lists.slice(1)), ["00000vvvvvvv", "00001vvvvvvv", "00000newvvvv", "00001newvvvv"]);
});

test("a view keeps no lease that is granted and ended after it was opened", () => {
  const store = Store.empty();
  const view = store.openReadView();
  run(store, { kind: "grantLease", lease: leaseId(1n), ttlSeconds: 60 });
  run(store, { kind: "revokeLease", lease: leaseId(1n) });
  equal(store.leases.openImage().done, true, "nothing is linked");
  equal(restoreFrom(chunksOf(view)).leases.size, 0);
});
