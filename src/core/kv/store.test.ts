/**
 * The store against the reference model: thousands of random commands of every kind, under sessions with repeats, duplicates and
 * pruning. Each reply must be the model's, and now and then every read, the totals and the history too. Meanwhile a second store
 * gets the same batches in small slices, with its memory reclaimed at other moments, and a third is restored from a snapshot on
 * the way: hashes and snapshot bytes of all three must be equal. A reader follows the second one's history, whatever is compacted.
 * The level rises on the way.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Model } from "../../../sim/model/model.ts";
import { MalformedBytes } from "../../base/bytes.ts";
import { LEVEL_MAX, LEVEL_MIN } from "../../base/levels.ts";
import { nextChance, nextInt, type Prng, seedPrng } from "../../base/prng.ts";
import { SEED, SLOW, sized } from "../../base/testing/run-settings.ts";
import type { KvStore } from "./kv-store.ts";
import { FIRST_KEY, type LeaseId, OPEN_END } from "./model.ts";
import { Store } from "./store.ts";
import { randomCommand, randomPrefixQuota, randomRange } from "./testing/generate.ts";
import {
  chunksOf,
  DEAF,
  eventsOf,
  keysOfLease,
  leasesOf,
  payloadOf,
  quotasOf,
  Recorder,
  type Request,
  restoreFrom,
  unlisted,
} from "./testing/kit.ts";

const LIMITS = { sessions: 4, replies: 1000, replyBytes: 1e9 };

/** A request that is new, repeated, late or of an unknown session. */
function randomRequest(prng: Prng, model: Model, slot: number): Request {
  const isQuota = model.level >= LEVEL_MAX && nextChance(prng, 0.1);
  const command = isQuota ? randomPrefixQuota(prng) : randomCommand(prng, model.revision, slot);
  const ids = [...model.sessions.keys()];
  if (ids.length === 0 || nextChance(prng, 0.1)) {
    return { session: nextChance(prng, 0.8) ? 0 : nextInt(prng, 1, 50), seq: nextInt(prng, 0, 5), firstUnacked: 0, command };
  }
  const session = ids[nextInt(prng, 0, ids.length)] as number;
  const { prunedTo, replies } = model.sessions.get(session) as { prunedTo: number; replies: Map<number, unknown> };
  const next = Math.max(prunedTo, ...replies.keys()) + 1;
  const seq = nextChance(prng, 0.7) ? next : Math.max(0, next - nextInt(prng, -3, 12));
  const firstUnacked = nextChance(prng, 0.3) ? Math.max(0, seq - nextInt(prng, 0, 8)) : prunedTo;
  return { session, seq, firstUnacked: nextChance(prng, 0.02) ? seq + 2 : firstUnacked, command };
}

function keysByLease(store: KvStore): Map<LeaseId, readonly Uint8Array[]> {
  const image = store.leases.openImage();
  const keys = new Map<LeaseId, readonly Uint8Array[]>();
  for (const lease of leasesOf(image)) {
    keys.set(lease.id, keysOfLease(store, lease));
  }
  image.close();
  return keys;
}

function applySliced(prng: Prng, store: KvStore, { slot, level }: { slot: number; level: number }, payload: Uint8Array): void {
  const before = store.range({ key: FIRST_KEY, rangeEnd: OPEN_END, revision: store.revision });
  const revision = store.revision;
  const leaseKeys = keysByLease(store);
  store.startBatch(slot, payload, DEAF, level);
  while (!store.continueBatch(nextInt(prng, 1, 6))) {
    if (nextChance(prng, 0.2)) {
      store.maintain(nextInt(prng, 1, 20));
    }
    if (store.compactedRevision < revision) {
      assert.deepEqual({ ...store.range({ key: FIRST_KEY, rangeEnd: OPEN_END, revision }), revision }, before);
    }
    if (store.revision === revision) {
      for (const [id, keys] of keysByLease(store)) {
        assert.deepEqual(keys, leaseKeys.get(id) ?? [], "a command under way shows in no lease");
      }
    }
  }
}

function compareReads(prng: Prng, model: Model, store: KvStore): void {
  for (let i = 0; i < 5; i++) {
    const request = randomRange(prng, model.revision);
    assert.deepEqual(store.range(request), model.range(request), JSON.stringify(request));
    const scan = store.openRange(request);
    while (!scan.step(nextInt(prng, 1, 3))) {
      if (nextChance(prng, 0.2)) {
        store.maintain(1);
      }
    }
    assert.deepEqual(scan.result(), model.range(request));
  }
  for (const pair of model.pairs) {
    assert.deepEqual(store.get(pair.key), pair);
  }
  assert.equal(store.stats().dataBytes, model.dataBytes);
  assert.equal(store.stats().liveBytes, model.liveBytes);
  assert.equal(store.stats().isFull, model.isFull);
  assert.deepEqual(quotasOf(store), model.quotas);
  assert.equal(store.stats().keys, model.pairs.length);
  assert.deepEqual(keysByLease(store), new Map([...model.leases.keys()].map((id) => [id, model.leaseKeys(id)])));
  const from = nextInt(prng, model.versions.compacted + 1, model.revision + 2);
  assert.deepEqual(eventsOf(store.history(from)), model.versions.eventsFrom(from));
}

function runSeed(seed: number, batches: number): void {
  const prng = seedPrng(seed);
  const model = new Model(LIMITS.sessions);
  const store = Store.empty(LIMITS);
  const sliced = Store.empty(LIMITS);
  const follower = sliced.history(2, true);
  let followed = 2;
  let restored: KvStore | undefined;
  for (let slot = 1; slot <= batches; slot++) {
    const level = slot < batches / 3 ? LEVEL_MIN : LEVEL_MAX;
    model.level = level;
    const requests: Request[] = [];
    const expected = [];
    for (let left = nextInt(prng, 1, 6); left > 0; left--) {
      const request = randomRequest(prng, model, slot);
      requests.push(request);
      const { session, seq } = request;
      // A group shares one firstUnacked, the highest that leaves its first request alive: give each request its own group.
      expected.push({ session, seq, reply: model.request({ slot, ...request }, request.command) });
    }
    const payload = payloadOf(separate(requests));
    const recorder = new Recorder();
    store.applyBatch(slot, payload, recorder, level);
    assert.deepEqual(
      recorder.heard.filter(({ session }) => session !== 999_999).map((heard) => ({ ...heard, reply: unlisted(heard.reply) })),
      expected,
      `seed ${seed} slot ${slot}`,
    );
    applySliced(prng, sliced, { slot, level }, payload);
    restored?.applyBatch(slot, payload, DEAF, level);
    assert.equal(sliced.stateHash(), store.stateHash());
    if (nextChance(prng, 0.2)) {
      assert.deepEqual(eventsOf(follower), model.versions.eventsFrom(followed, 0), "nothing that a follower has yet to read is reclaimed");
      followed = model.revision + 1;
    }
    if (restored !== undefined) {
      assert.equal(restored.stateHash(), store.stateHash());
    }
    if (slot % 10 === 0) {
      compareReads(prng, model, store);
      const chunks = chunksOf(store.openReadView());
      assert.deepEqual(chunksOf(sliced.openReadView(), nextInt(prng, 1, 10)), chunks);
      restored = restoreFrom(chunks, nextInt(prng, 1, 10), LIMITS);
      assert.deepEqual(chunksOf(restored.openReadView()), chunks);
      assert.deepEqual(quotasOf(restored), model.quotas);
    }
  }
}

/** Puts a request of an unknown session between neighbours, so that no two share a group. */
function separate(requests: readonly Request[]): Request[] {
  return requests.flatMap((request) => [
    request,
    { session: 999_999, seq: 1, firstUnacked: 0, command: { kind: "compact", revision: 0 } as const },
  ]);
}

test("random commands: replies, reads, totals, slices, hashes and snapshots are the model's", () => {
  for (let seed = SEED; seed < SEED + sized({ short: 8, full: 25 }); seed++) {
    runSeed(seed, 60);
  }
});

/** Applies what can be read of the batch, in slices of the given size. */
function applyReadable(store: KvStore, slot: number, payload: Uint8Array, units: number): void {
  try {
    store.startBatch(slot, payload, DEAF);
    while (!store.continueBatch(units)) {
      // the next slice
    }
  } catch (error) {
    assert.ok(error instanceof MalformedBytes, error instanceof Error ? error.stack : String(error));
    store.abandonBatch(slot);
  }
}

test("a damaged batch does the same on every replica, and ends none", SLOW, () => {
  const prng = seedPrng(1);
  const model = new Model(LIMITS.sessions);
  const [whole, sliced] = [Store.empty(LIMITS), Store.empty(LIMITS)];
  for (let slot = 1; slot <= 3000; slot++) {
    const payload = payloadOf(Array.from({ length: nextInt(prng, 1, 6) }, () => randomRequest(prng, model, slot))).slice();
    for (let damage = nextInt(prng, 0, 4); damage > 0; damage--) {
      payload[nextInt(prng, 0, payload.length)] = nextInt(prng, 0, 256);
    }
    applyReadable(whole, slot, payload, Number.MAX_SAFE_INTEGER);
    applyReadable(sliced, slot, payload, nextInt(prng, 1, 6));
  }
  assert.equal(whole.stateHash(), sliced.stateHash());
  assert.ok(whole.revision > 1000, `revision ${whole.revision}`);
});
