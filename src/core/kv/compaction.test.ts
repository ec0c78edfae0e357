/**
 * What a compaction drops from level 12 on: also the versions that its first kept revision replaced or deleted. No reader may show them,
 * whether their memory was reclaimed or not, and readers that began earlier must not lose them. `store.test.ts` has the random cases.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../../base/bytes.ts";
import { LEVEL_MAX } from "../../base/levels.ts";
import { SLOW } from "../../base/testing/run-settings.ts";
import { utf8Decode } from "../../base/utf8.ts";
import type { HistoryImage, KvStore } from "./kv-store.ts";
import { FIRST_KEY, OPEN_END } from "./model.ts";
import { Store } from "./store.ts";
import { bytes, chunksOf, eventsOf, put, restoreFrom, run } from "./testing/kit.ts";

/** etcd's `Compact` at the newest revision. */
const compact = (store: KvStore, level = LEVEL_MAX): string => run(store, { kind: "compact", revision: store.revision - 1 }, level).kind;
const reclaim = (store: KvStore): void => assert.ok(store.maintain(1e9));
const valuesOf = (image: HistoryImage): string => Array.from(image.versions(), (pair) => (pair ? utf8Decode(pair.value) : "")).join("");
const textOf = (chunks: readonly Uint8Array[]): string => Buffer.from(concatBytes(chunks)).toString("latin1");

function withLeak(ending: "put" | "deleteRange"): KvStore {
  const store = Store.empty();
  put(store, "other", "kept");
  put(store, "password", "leaked");
  run(store, { kind: ending, key: bytes("password"), value: bytes("new") });
  return store;
}

/** The readers that show the leaked value. */
function showing(store: KvStore): string {
  const image = store.openHistoryImage();
  const versions = (before: number): string =>
    Array.from(store.versionsOf(bytes("password"), before), (one) => (one.kind === "put" ? utf8Decode(one.pair.value) : "")).join("");
  const shown = {
    watch: eventsOf(store.history(store.revision)).map(({ previous }) => previous && utf8Decode(previous.value)),
    backup: textOf(chunksOf(store.openReadView())),
    image: valuesOf(image),
    versions: versions(Number.POSITIVE_INFINITY),
    page: versions(store.revision),
  };
  image.close();
  return Object.entries(shown)
    .flatMap(([name, text]) => (String(text).includes("leaked") ? name : []))
    .join(" ");
}
const ALL = "watch backup image versions page";

for (const ending of ["put", "deleteRange"] as const) {
  test(`a version that a ${ending} ended at the revision of a compaction is gone, and the event stays`, () => {
    const store = withLeak(ending);
    assert.equal(showing(store), ALL);
    const [{ previous: _, ...event } = assert.fail()] = eventsOf(store.history(store.revision));
    const holding = store.openReadView();
    assert.equal(compact(store), "compact");
    assert.equal(showing(store), "", "before its memory is reclaimed");
    holding.close();
    reclaim(store);
    for (const one of [store, restoreFrom(chunksOf(store.openReadView()))]) {
      assert.deepEqual([showing(one), eventsOf(one.history(one.revision)), compact(one)], ["", [event], "error"]);
    }
  });
}

test("level 11 keeps it, as 0.3.0 does; at level 12 the same compaction may be repeated once to drop it", () => {
  const store = withLeak("put");
  assert.deepEqual([compact(store, 11), compact(store, 11), showing(store)], ["compact", "error", ALL]);
  assert.deepEqual([compact(store), compact(store), showing(store)], ["compact", "error", ""]);
});

test("the first write after a restore's jump of revisions can be compacted too", () => {
  const store = Store.empty();
  put(store, "password", "leaked");
  run(store, { kind: "skipRevisions", by: 1000 }, LEVEL_MAX);
  put(store, "password", "new");
  assert.deepEqual([showing(store), compact(store), showing(store)], [ALL, "compact", ""]);
});

test("an image, a view and a follower from before the compaction stay whole; a read of the revision before fails", () => {
  const store = withLeak("deleteRange");
  compact(store, 11);
  const image = store.openHistoryImage();
  const view = store.openReadView();
  const follower = store.history(store.revision, true);
  compact(store);
  reclaim(store);
  assert.match(textOf(chunksOf(view)), /leaked/);
  reclaim(store);
  assert.match(valuesOf(image), /leaked/);
  image.close();
  reclaim(store);
  assert.deepEqual(eventsOf(follower)[0]?.previous?.value, bytes("leaked"));

  const scan = store.openRange({ key: FIRST_KEY, rangeEnd: OPEN_END });
  put(store, "other", "replaced");
  compact(store);
  scan.step(1e9);
  assert.equal((scan.result() as { kind?: string }).kind, "compacted");
});

test("a large delete gives up its size at once and its memory soon; later compactions count right however far that has got", SLOW, () => {
  for (const units of [0, 2100, 2900, 5000, 1e9]) {
    const store = Store.empty();
    for (let i = 0; i < 3000; i++) {
      put(store, `large/${i}`, "x".repeat(10_000));
    }
    run(store, { kind: "compact", revision: store.revision });
    reclaim(store);
    run(store, { kind: "deleteRange", key: bytes("large/"), rangeEnd: bytes("large0") });
    const before = store.stats();
    compact(store);
    assert.equal(store.stats().dataBytes, before.dataBytes / 2 - 1500 * 10_000, "only the deletions are left");
    store.maintain(units);
    assert.equal(store.isReclaiming, units < 1e9);
    assert.ok(units < 1e9 || store.stats().memoryBytes < before.memoryBytes / 2);
    const restored = restoreFrom(chunksOf(store.openReadView()));
    assert.equal(eventsOf(restored.history(store.revision)).length, 3000);
    for (const one of [store, restored]) {
      put(one, "next", "1");
      put(one, "next", "2");
      run(one, { kind: "compact", revision: one.revision - 2 }, LEVEL_MAX);
      reclaim(one);
      compact(one);
    }
    assert.deepEqual([store.stateHash(), store.stats().historyBytes], [restored.stateHash(), 0]);
  }
});
