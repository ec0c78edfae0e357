/** What quotas add to a put in the state machine alone, beside a binary search in a sorted list of the same prefixes. */
import assert from "node:assert/strict";
import { partitionPoint } from "../../src/base/arrays.ts";
import { compareBytes } from "../../src/base/bytes.ts";
import { nextInt, seedPrng } from "../../src/base/prng.ts";
import { Store } from "../../src/core/kv/store.ts";
import { bytes, DEAF, payloadOf, run } from "../../src/core/kv/testing/kit.ts";
import { tableOf } from "../../test/support/page.ts";
import { spread, turns } from "../common/statistics.ts";
import { numberText } from "../common/text.ts";

const KEYS = 100_000;
const PUTS = 20_000;
const ROUNDS = 60;
const COUNTS = [1000, 10_000];

const keyOf = (at: number): string => `tenants/${String(at).padStart(5, "0")}`;

function nanosEach(work: () => void): number {
  const from = performance.now();
  work();
  return ((performance.now() - from) * 1e6) / PUTS;
}

/** A store whose keys are spread evenly over `count` quotas. */
function sideOf(count: number): { readonly store: Store; readonly prefixes: readonly Uint8Array[] } {
  const store = Store.empty();
  const prefixes = Array.from({ length: count }, (_, at) => bytes(keyOf((at * KEYS) / count).slice(0, -Math.log10(KEYS / count))));
  for (const prefix of prefixes) {
    run(store, { kind: "setPrefixQuota", prefix, limitBytes: 2 ** 30 });
  }
  return { store, prefixes };
}

export function lookups(): string {
  const prng = seedPrng(1);
  const value = new Uint8Array(256);
  const sides = [0, ...COUNTS].map((count) => ({ ...sideOf(count), put: [] as number[], search: [] as number[] }));
  for (let round = 0; round < ROUNDS; round++) {
    const keys = Array.from({ length: PUTS }, () => bytes(keyOf(nextInt(prng, 0, KEYS))));
    const payload = payloadOf(keys.map((key, at) => ({ session: 0, seq: at + 1, firstUnacked: 0, command: { kind: "put", key, value } })));
    for (const { store, prefixes, put, search } of turns(sides.length, round).flatMap((at) => sides[at] ?? [])) {
      put.push(nanosEach(() => store.applyBatch(store.appliedSlot + 1, payload, DEAF)));
      const isFound = (key: Uint8Array): boolean => partitionPoint(prefixes, (prefix) => compareBytes(prefix, key) <= 0) > 0;
      search.push(nanosEach(() => assert.ok(prefixes.length === 0 || keys.every(isFound))));
      run(store, { kind: "compact", revision: store.revision });
      store.maintain(Number.MAX_SAFE_INTEGER);
    }
  }
  const rows = sides.slice(1).map(({ store, put, search }) => {
    assert.equal(
      store.quotas.all.reduce((sum, { usedBytes }) => sum + usedBytes, 0),
      store.liveBytes,
    );
    const added = spread(put.map((nanos, round) => nanos - (sides[0]?.put[round] ?? 0))).median;
    const searched = spread(search).median;
    return [store.quotas.all.length.toLocaleString("en"), numberText(added), numberText(searched), `**${(added / searched).toFixed(2)}**`];
  });
  return tableOf(["quotas", "ns added to a put", "ns of a search in a sorted list", "added / search"], rows);
}
