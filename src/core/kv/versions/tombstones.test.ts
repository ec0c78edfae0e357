/** A delete needs little memory, whatever its keys: when it is applied, when its snapshot is loaded, and when it is compacted. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_MAX } from "../../../base/levels.ts";
import { SLOW } from "../../../base/testing/run-settings.ts";
import type { KvStore } from "../kv-store.ts";
import { FIRST_KEY, OPEN_END } from "../model.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, eventsOf, put, restoreFrom, run } from "../testing/kit.ts";

const ALL = { key: FIRST_KEY, rangeEnd: OPEN_END };
/** A tombstone's 16 bytes, and its event. */
const KEY_BYTES = 20;
/** Tables grow by a chunk. */
const SLACK_BYTES = 100_000;

function filled(count: number, keyBytes: number, valueBytes: number): Store {
  const store = Store.empty();
  for (let i = 0; i < count; i++) {
    const key = bytes(String((i * 7919) % count).padEnd(keyBytes, "k"));
    run(store, { kind: "put", key, value: new Uint8Array(valueBytes).fill(i) }, LEVEL_MAX);
  }
  return store;
}

const memoryOf = (store: KvStore): number => store.stats().memoryBytes;

for (const [count, keyBytes, valueBytes] of [
  [20_000, 6, 1],
  [3000, 2000, 4],
  [10, 700_000, 4],
] as const) {
  test(`deleting ${count} keys of ${keyBytes} bytes takes ${KEY_BYTES} bytes for each, also after a restart`, SLOW, () => {
    const store = filled(count, keyBytes, valueBytes);
    const [before, { revision }] = [memoryOf(store), store];
    run(store, { kind: "deleteRange", ...ALL });
    const restored = restoreFrom(chunksOf(store.openReadView()));
    for (const one of [store, restored]) {
      ok(memoryOf(one) - before < count * KEY_BYTES + SLACK_BYTES, `${memoryOf(one)} bytes after ${before}`);
      deepEqual([one.stats().keys, eventsOf(one.history(revision + 1)).length], [0, count]);
    }
    deepEqual(restored.range({ ...ALL, revision }), store.range({ ...ALL, revision }));
  });
}

test("a compaction at a delete frees the values, and keeps the keys for its events", () => {
  const store = filled(3000, 10, 10_000);
  run(store, { kind: "deleteRange", ...ALL });
  const [before, { revision }] = [memoryOf(store), store];
  const deleted = () => eventsOf(store.history(revision)).flatMap((event) => (event.kind === "delete" ? [event.key] : []));
  const keys = deleted();
  run(store, { kind: "compact", revision: revision - 1 }, LEVEL_MAX);
  store.maintain(Number.MAX_SAFE_INTEGER);
  ok(memoryOf(store) < before / 2, `${memoryOf(store)} bytes of ${before}`);
  put(store, "later", "v");
  deepEqual([deleted(), keys.length], [keys, 3000]);
  equal(restoreFrom(chunksOf(store.openReadView())).stateHash(), store.stateHash());
});
