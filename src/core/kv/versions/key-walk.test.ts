/** A walk over the keys, and the history of one, while a command that deletes all of them is under way: they show the state before it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FIRST_KEY, NO_SESSION, OPEN_END } from "../model.ts";
import { Store } from "../store.ts";
import { bytes, DEAF, payloadOf, put } from "../testing/kit.ts";

const KEYS = 5000;

test("a command under way is not seen, and a parked walk goes on behind its last key", () => {
  const store = Store.empty();
  for (let i = 0; i < KEYS; i++) {
    put(store, `k${i}`, "v");
  }
  const command = { kind: "deleteRange", key: FIRST_KEY, rangeEnd: OPEN_END } as const;
  store.startBatch(store.appliedSlot + 1, payloadOf([{ session: NO_SESSION, seq: 0, firstUnacked: 0, command }]), DEAF);
  const walk = store.walkKeys(FIRST_KEY, OPEN_END);
  const seen = new Set<string>();
  let slices = 0;
  for (let isDone = false; !isDone; slices++) {
    isDone = store.continueBatch(100);
    for (let i = 0; i < 10 && !isDone && walk.next(); i++) {
      assert.equal(walk.state, "exists");
      seen.add(Buffer.from(walk.bytes.subarray(walk.keyFrom, walk.keyFrom + walk.keyLength)).toString());
      assert.equal([...store.versionsOf(bytes("k0"), Number.MAX_SAFE_INTEGER)][0]?.kind, "put");
    }
    walk.park();
  }
  assert.ok(slices > 10 && seen.size === (slices - 1) * 10, `${seen.size} keys in ${slices} slices`);
  assert.ok(walk.next());
  assert.equal(walk.state, "deleted");
  assert.equal([...store.versionsOf(bytes("k0"), Number.MAX_SAFE_INTEGER)][0]?.kind, "delete");
});
