/** Random ranges over many leaves and sorted runs, beside a filter and a sort of a plain list. Keys change between their slices. */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { compareBytes } from "../../../base/bytes.ts";
import { nextChance, nextInt, type Prng, seedPrng } from "../../../base/prng.ts";
import type { KvStore } from "../kv-store.ts";
import { FIRST_KEY, isOpenEnd, OPEN_END, type Pair, type RangeRequest, type SortTarget } from "../model.ts";
import { Store } from "../store.ts";
import { bytes, run } from "../testing/kit.ts";

const KEYS = 4000;
const COMPARE: Record<SortTarget, (a: Pair, b: Pair) => number> = {
  key: (a, b) => compareBytes(a.key, b.key),
  value: (a, b) => compareBytes(a.value, b.value),
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.modRevision - b.modRevision,
};
const TARGETS = ["key", "key", "key", "value", "value", "version", "create", "mod"] as const;
const ALL_KEYS = Array.from({ length: KEYS }, (_, i) => (i === 0 ? FIRST_KEY : bytes(String(i).padStart(4, "0"))));

function keyAt(index: number): Uint8Array {
  return ALL_KEYS[index] ?? OPEN_END;
}

/** Values often are equal, or differ only far from their start. */
function writeSome(prng: Prng, store: KvStore): void {
  const from = nextInt(prng, 0, KEYS);
  if (nextChance(prng, 0.03)) {
    run(store, { kind: "deleteRange", key: keyAt(from), rangeEnd: keyAt(from + nextInt(prng, 1, 300)) });
    return;
  }
  const success = Array.from({ length: nextInt(prng, 1, 40) }, (_, i) => {
    const value = bytes("v".repeat(16 * nextInt(prng, 0, 4)) + "é0a".slice(nextInt(prng, 0, 4)));
    return { kind: "put", key: keyAt((from + 97 * i) % KEYS), value } as const;
  });
  run(store, { kind: "txn", compares: [], success, failure: [] });
}

function randomRequest(prng: Prng, revision: number): RangeRequest {
  return {
    key: keyAt(nextChance(prng, 0.5) ? 0 : nextInt(prng, 0, KEYS)),
    rangeEnd: nextChance(prng, 0.5) ? OPEN_END : keyAt(nextInt(prng, 0, KEYS)),
    revision,
    limit: nextChance(prng, 0.5) ? 0 : nextInt(prng, 1, 300),
    sortTarget: TARGETS[nextInt(prng, 0, TARGETS.length)] ?? "key",
    sortOrder: nextChance(prng, 0.5) ? "descend" : "ascend",
    countOnly: nextChance(prng, 0.1),
    minModRevision: nextChance(prng, 0.2) ? nextInt(prng, 0, revision) : 0,
  };
}

function expectedOf(state: readonly Pair[], request: RangeRequest): unknown {
  const { key, rangeEnd = OPEN_END, limit = 0, sortTarget = "key", minModRevision = 0 } = request;
  const sign = request.sortOrder === "descend" ? -1 : 1;
  const inRange = state.filter((pair) => compareBytes(pair.key, key) >= 0 && (isOpenEnd(rangeEnd) || compareBytes(pair.key, rangeEnd) < 0));
  const wanted = request.countOnly === true ? [] : inRange.filter((pair) => pair.modRevision >= minModRevision);
  const pairs = wanted.sort((a, b) => sign * COMPARE[sortTarget](a, b) || COMPARE.key(a, b)).slice(0, limit || undefined);
  return { keys: pairs.map(nameOf), more: pairs.length < wanted.length, count: inRange.length };
}

function nameOf({ key, modRevision }: Pair): string {
  return `${key.join()} ${modRevision}`;
}

for (const seed of [1, 2, 3]) {
  test(`ranges in slices are those of a plain list, seed ${seed}`, () => {
    const prng = seedPrng(seed);
    const store = Store.empty();
    for (let round = 0; round < 10; round++) {
      for (let i = 0; i < 80; i++) {
        writeSome(prng, store);
      }
      run(store, { kind: "compact", revision: store.revision - 40 });
      const { revision } = store;
      const state = ALL_KEYS.flatMap((key) => store.get(key) ?? []);
      for (let i = 0; i < 16; i++) {
        const request = randomRequest(prng, revision);
        const scan = store.openRange(request);
        while (!scan.step(2 ** nextInt(prng, 0, 9))) {
          store.maintain(20);
          if (i >= 8 && nextChance(prng, 0.1)) {
            writeSome(prng, store);
          }
        }
        const result = scan.result();
        ok("pairs" in result);
        deepEqual({ keys: result.pairs.map(nameOf), more: result.more, count: result.count }, expectedOf(state, request));
      }
    }
  });
}
