/**
 * Snapshots: a view is of its moment whatever is written, compacted and expired meanwhile; what is restored from it behaves and
 * hashes like the original; bytes that were cut, damaged, mixed up or written by a newer program are refused.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { nextInt, seedPrng } from "../../base/prng.ts";
import { sized } from "../../base/testing/run-settings.ts";
import type { KvStore } from "./kv-store.ts";
import { SNAPSHOT_CHUNK_BYTES } from "./limits.ts";
import type { LeaseId } from "./model.ts";
import { RECORD_TAG, SnapshotFailure } from "./snapshot/snapshot-format.ts";
import { Store } from "./store.ts";
import { randomCommand } from "./testing/generate.ts";
import { bytes, chunksOf, DEAF, payloadOf, put, restoreFrom, run, runIn } from "./testing/kit.ts";

/** The part of a header on leases, in a store without any: two small numbers and one of 64 bits. */
const LEASE_FIELDS_BYTES = 10;
const QUOTA_FIELDS_BYTES = 2;
/** What the header holds on users, alarms, beats and the fence, in a store without them. */
const LATER_FIELDS_BYTES = 6;

function churn(store: KvStore, seed: number, count: number): void {
  const prng = seedPrng(seed);
  for (let i = 0; i < count; i++) {
    const slot = store.appliedSlot + 1;
    const command = randomCommand(prng, store.revision, slot);
    const session = nextInt(prng, 0, 4);
    store.applyBatch(slot, payloadOf([{ session, seq: slot, firstUnacked: Math.max(0, slot - 9), command }]), DEAF);
  }
}

test("a view shows its moment while everything changes, in equal bytes however it is sliced", () => {
  for (let seed = 1; seed <= sized({ short: 3, full: 10 }); seed++) {
    const store = Store.empty();
    churn(store, seed, 200);
    run(store, { kind: "setQuota", bytes: 1e9 });
    for (let i = 0; i < 50; i++) {
      put(store, `key${i}`, "value");
    }
    const hash = store.stateHash();
    const expected = chunksOf(store.openReadView());
    const view = store.openReadView();
    let writes = 0;
    const chunks = chunksOf(view, 3, () => {
      churn(store, seed * 1000 + writes, 1);
      store.maintain(10);
      writes++;
    });
    assert.ok(writes > 10);
    assert.deepEqual(chunks, expected);
    assert.equal(view.stateHash, hash);
    const restored = restoreFrom(chunks, 3);
    assert.equal(restored.stateHash(), hash);
    churn(restored, 99, 50);
  }
});

test("two views at different moments, one closed early", () => {
  const store = Store.empty();
  churn(store, 1, 100);
  const expected = chunksOf(store.openReadView());
  const first = store.openReadView();
  churn(store, 2, 50);
  const second = store.openReadView();
  const later = chunksOf(store.openReadView());
  churn(store, 3, 50);
  second.next(1);
  assert.deepEqual(chunksOf(first), expected);
  second.close();
  second.close();
  assert.notDeepEqual(later, expected);
  run(store, { kind: "compact", revision: store.revision });
  while (!store.maintain(100)) {
    // with no view open, all can be reclaimed
  }
  assert.equal(store.stats().historyBytes, 0);
});

test("chunks keep to their size, and records larger than one are cut into pieces", () => {
  const store = Store.empty();
  const large = new Uint8Array(3 * SNAPSHOT_CHUNK_BYTES + 17).map((_, at) => at % 251);
  run(store, { kind: "grantLease", lease: -5n as LeaseId, ttlSeconds: 60 });
  run(store, { kind: "put", key: bytes("large"), value: large, lease: -5n as LeaseId });
  for (let i = 0; i < 30; i++) {
    run(store, { kind: "put", key: bytes(`k${i}`), value: new Uint8Array(100_000 * (i % 11)) });
  }
  run(store, { kind: "put", key: bytes("z"), value: large });
  const chunks = chunksOf(store.openReadView(), 50);
  assert.ok(chunks.every((chunk) => chunk.length <= SNAPSHOT_CHUNK_BYTES));
  const restored = restoreFrom(chunks, 50);
  assert.deepEqual(restored.get(bytes("large")), store.get(bytes("large")));
  assert.deepEqual(chunksOf(restored.openReadView()), chunks);
});

for (const [what, replyBytes] of [
  ["fill more than a chunk", 1.5 * SNAPSHOT_CHUNK_BYTES],
  ["do not fit into the chunk under way", 0.6 * SNAPSHOT_CHUNK_BYTES],
] as const) {
  test(`sessions whose kept replies ${what} are shown as they were, although they are used between the chunks`, () => {
    const store = Store.empty();
    const command = { kind: "put", key: bytes("k"), value: new Uint8Array(replyBytes), prevKv: true } as const;
    const sessions = [1n, 2n, 3n].map((nonce) => {
      const registered = run(store, { kind: "registerSession", nonce, secret: EMPTY_BYTES });
      assert.ok(registered.kind === "registered");
      return registered.session;
    });
    const use = (session: number, seq: number): unknown => runIn(store, { session, seq, firstUnacked: seq, command });
    run(store, command);
    for (const [seq, used] of sessions.entries()) {
      for (const session of sessions) {
        use(session, 2 * seq);
      }
      const hash = store.stateHash();
      const view = store.openReadView();
      const first = view.next(Number.MAX_SAFE_INTEGER)?.slice() as Uint8Array;
      use(used, 2 * seq + 1);
      assert.equal(restoreFrom([first, ...chunksOf(view)]).stateHash(), hash);
    }
  });
}

test("the empty store", () => {
  const store = Store.empty();
  const restored = restoreFrom(chunksOf(store.openReadView()));
  assert.deepEqual([restored.revision, restored.appliedSlot, restored.stateHash()], [1, 0, store.stateHash()]);
});

test("cut, damaged and mixed-up snapshots are refused", () => {
  const store = Store.empty();
  churn(store, 5, sized({ short: 30, full: 80 }));
  const [chunk] = chunksOf(store.openReadView()) as [Uint8Array];
  for (let cut = 0; cut < chunk.length; cut += 3) {
    assert.throws(() => restoreFrom([chunk.slice(0, cut)]), SnapshotFailure, `cut at ${cut}`);
  }
  assert.throws(() => restoreFrom([]), SnapshotFailure);
  assert.throws(() => restoreFrom([chunk, chunk]), SnapshotFailure);
  const prng = seedPrng(8);
  for (let at = 0; at < chunk.length; at++) {
    const flipped = chunk.slice();
    flipped[at] = (flipped[at] as number) ^ (1 << nextInt(prng, 0, 8));
    // The slot is not part of the state hash: storage and wire have checksums for that.
    let restored: KvStore | undefined;
    try {
      restored = restoreFrom([flipped]);
    } catch (error) {
      assert.ok(error instanceof SnapshotFailure, `byte ${at}: ${error}`);
    }
    assert.ok(restored === undefined || restored.stateHash() === store.stateHash());
  }
});

test("a snapshot of format 1, from before sessions had secrets", () => {
  const store = Store.empty();
  run(store, { kind: "registerSession", nonce: 1n, secret: EMPTY_BYTES });
  const [chunk] = chunksOf(store.openReadView()) as [Uint8Array];
  const older = Buffer.from(chunk);
  older[11] = 1;
  const headerEnd = older.indexOf(store.stateHash()) + store.stateHash().length;
  const session = headerEnd + LEASE_FIELDS_BYTES + QUOTA_FIELDS_BYTES + LATER_FIELDS_BYTES; // its record: tag, number, the secret's length
  assert.deepEqual([...older.subarray(session, session + 3)], [RECORD_TAG.session, 1, 0]);
  const restored = restoreFrom([
    Buffer.concat([older.subarray(0, headerEnd), older.subarray(session, session + 2), older.subarray(session + 3)]),
  ]);
  assert.equal(restored.stateHash(), store.stateHash());
});

test("a snapshot of a newer program, and a file that is not a snapshot, say so", () => {
  const store = Store.empty();
  put(store, "a", "b");
  const [chunk] = chunksOf(store.openReadView()) as [Uint8Array];
  const newer = chunk.slice();
  newer[11] = 10; // chunk kind, record tag, length of the magic, eight letters, then the version
  assert.throws(() => restoreFrom([newer]), /format 10, this program reads up to format 9/);
  const foreign = chunk.slice();
  foreign[5] = 0x21;
  assert.throws(() => restoreFrom([foreign]), /this is not a snapshot of a store/);
});
