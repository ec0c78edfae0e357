/** `MemoryGuard` over real stores without a server, for sizes and moments that a simulated cluster does not reach. */
import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { KvStore } from "../../kv/kv-store.ts";
import { FIRST_KEY, leaseId, OPEN_END } from "../../kv/model.ts";
import { Store } from "../../kv/store.ts";
import { bytes, put, run } from "../../kv/testing/kit.ts";
import { MemoryGuard } from "./memory-guard.ts";

const MIB = 1024 * 1024;

function guarded(maxMemoryBytes: number) {
  const applier = { store: Store.empty() as KvStore, resume: () => {} };
  const driver = { deliver: () => {}, wantTurn: () => {} };
  applier.store.fitTo(maxMemoryBytes);
  return { applier, guard: new MemoryGuard({ config: { maxMemoryBytes }, clock: { nowMicros: () => 0 }, applier, driver }) };
}

function pinAll(store: KvStore) {
  const range = store.pinRange({ key: FIRST_KEY, rangeEnd: OPEN_END });
  ok("pin" in range);
  const { pin } = range;
  pin.reader = { kind: "answer", end: () => pin.release() };
  return pin;
}

test("MemoryGuard ends a reader only after all gaps between values are closed", () => {
  const { applier, guard } = guarded(512 * MIB);
  const { store } = applier;
  const value = new Uint8Array(64 * 1024);
  const write = (index: number): void => {
    run(store, { kind: "put", key: bytes(`k${index}`), value });
    run(store, { kind: "compact", revision: store.revision });
    while (!store.maintain(1000, guard.roomBytes)) {
      // the next slice
    }
  };
  const keys = 2800;
  for (let index = 0; index < keys; index++) {
    write(index);
  }
  for (let index = 0; index < keys; index += 4) {
    write(index);
  }
  pinAll(store);
  let overwritten = 0;
  while (!guard.review(true)) {
    ok(overwritten < keys, "the reader is ended in time");
    write(overwritten++);
    if (guard.isHigh) {
      ok(store.maintain(1, 0), "no gap is left that could be closed");
    }
  }
  equal(store.pins.length, 0);
});

test("MemoryGuard counts a replaced state that is pinned only while the new one takes over", () => {
  const { applier, guard } = guarded(64 * MIB);
  const old = applier.store;
  put(old, "k", "v");
  guard.onReplacing();
  const pin = pinAll(old);
  applier.store = Store.empty();
  guard.review(true);
  equal(guard.heldBytes, old.memoryBytes + applier.store.memoryBytes);
  pin.release();
  guard.review(true);
  equal(guard.heldBytes, applier.store.memoryBytes);
});

test("MemoryGuard ends the reader of a replaced state whose leases take the memory", () => {
  const { applier, guard } = guarded(64 * MIB);
  const old = applier.store;
  for (let id = 1n; id <= 80_000n; id++) {
    run(old, { kind: "grantLease", lease: leaseId(id), ttlSeconds: 60 });
  }
  pinAll(old);
  guard.onReplacing();
  applier.store = Store.empty();
  ok(guard.review(true));
  equal(old.pins.length, 0);
});
