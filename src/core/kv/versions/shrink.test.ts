/** The tables give back the rows and leaves of compacted versions when values need the memory, and nothing that a client sees changes. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_MAX } from "../../../base/levels.ts";
import { nextChance, nextInt, seedPrng } from "../../../base/prng.ts";
import { SEED, SLOW, sized } from "../../../base/testing/run-settings.ts";
import type { KvStore } from "../kv-store.ts";
import { FIRST_KEY, leaseId, OPEN_END } from "../model.ts";
import type { Command } from "../operations/command.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, eventsOf, restoreFrom, run, unlisted } from "../testing/kit.ts";
import { Chunks } from "./chunks.ts";

const ALL = { key: FIRST_KEY, rangeEnd: OPEN_END };
const MIB = 1024 * 1024;
const keyOf = (index: number): Uint8Array => bytes(String(index).padStart(6, "0"));

function freeAll(store: KvStore): void {
  while (!store.maintain(1000, 0)) {
    // The next slice.
  }
}

test("a store that has lost most of its keys takes about as much memory as after a restart", SLOW, () => {
  const [store, keys, lease] = [Store.empty(), 60_000, leaseId(1n)];
  store.fitTo(MIB / 4);
  run(store, { kind: "grantLease", lease, ttlSeconds: 60 });
  for (let index = 0; index < keys; index++) {
    run(store, { kind: "put", key: keyOf(index), value: keyOf(index), lease });
  }
  for (let index = 0; index < keys; index += 100) {
    run(store, { kind: "deleteRange", key: keyOf(index + 1), rangeEnd: keyOf(index + 100) });
  }
  run(store, { kind: "compact", revision: store.revision });
  const [before, pairs] = [store.memoryBytes, store.range(ALL)];
  freeAll(store);
  const restored = restoreFrom(chunksOf(store.openReadView()));
  ok(store.memoryBytes < restored.memoryBytes + before / 8, `${store.memoryBytes} of ${before} bytes are left`);
  deepEqual([store.range(ALL), restored.range(ALL)], [pairs, pairs]);
  run(store, { kind: "revokeLease", lease });
  equal(store.stats().keys, 0);
});

test("a store whose tables shrink and grow answers as one whose tables never shrink", SLOW, () => {
  for (let round = 0; round < sized({ short: 4, full: 60 }); round++) {
    const prng = seedPrng(SEED + round);
    const [tight, ample] = [Store.empty(), Store.empty()];
    tight.fitTo(MIB / 4);
    ample.fitTo(MIB / 4);
    const both = (command: Command): void => deepEqual(unlisted(run(tight, command, LEVEL_MAX)), unlisted(run(ample, command, LEVEL_MAX)));
    let shrunk = 0;
    for (let phase = 0; phase < 30; phase++) {
      const keys = nextChance(prng, 0.5) ? 10 : 1500;
      const lease = leaseId(BigInt(nextInt(prng, 1, 3)));
      both({ kind: "grantLease", lease, ttlSeconds: 60 });
      for (let left = nextInt(prng, 0, 700); left > 0; left--) {
        const key = keyOf(nextInt(prng, 0, keys));
        const put = { kind: "put", key, value: keyOf(left), ...(nextChance(prng, 0.3) && { lease }) } as const;
        both(nextChance(prng, 0.1) ? { kind: "deleteRange", key } : put);
        tight.maintain(nextInt(prng, 1, 3), 0);
      }
      const from = nextInt(prng, 0, 1500);
      const range = { key: keyOf(nextChance(prng, 0.2) ? 0 : from), rangeEnd: keyOf(from + 900) };
      both(nextChance(prng, 0.3) ? { kind: "revokeLease", lease } : { kind: "deleteRange", ...range });
      both({ kind: "compact", revision: Math.max(1, tight.revision - (nextChance(prng, 0.3) ? 0 : nextInt(prng, 0, 300))) });
      const view = tight.openReadView(); // it reads on while its rows move
      const hash = tight.stateHash();
      nextChance(prng, 0.5) ? freeAll(tight) : tight.maintain(nextInt(prng, 1, 1000), 0);
      ample.maintain(Number.MAX_SAFE_INTEGER);
      shrunk += Number(tight.memoryBytes < ample.memoryBytes);
      equal(restoreFrom(chunksOf(view)).stateHash(), hash);
      const revision = nextInt(prng, tight.compactedRevision, tight.revision + 1);
      const seen = (store: KvStore) => [store.stateHash(), store.range({ ...ALL, revision }), eventsOf(store.history(revision + 1))];
      deepEqual(seen(tight), seen(ample));
    }
    ok(shrunk > 0, "the tables have shrunk");
  }
});

test("chunks keep their contents when later ones are given back, and a chunk that is added again holds zeros", () => {
  for (const count of [0, 1, 2, 3, 17, 18, 19, 40]) {
    const chunks = new Chunks(MIB / 2);
    const added = [0, 1, 2, 4, 17, 18, 20, 35];
    for (const at of added) {
      chunks.add(at)[0] = at + 1;
    }
    chunks.truncate(count);
    equal(chunks.memoryBytes, (added.filter((at) => at < count).length * MIB) / 2);
    deepEqual(
      added.map((at) => (chunks.words[at] ?? chunks.add(at))[0]),
      added.map((at) => (at < count ? at + 1 : 0)),
    );
  }
});
