/** Walks that skip whole leaves of the index: their work in units of a budget, and their answers beside plain sets of keys. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { nextChance, nextInt, type Prng, seedPrng } from "../../../base/prng.ts";
import { SEED, sized } from "../../../base/testing/run-settings.ts";
import type { KvStore } from "../kv-store.ts";
import { OPEN_END, type Operation, type RangeRequest, type RangeResult } from "../model.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, DEAF, payloadOf, put, restoreFrom, run } from "../testing/kit.ts";
import type { Command } from "./command.ts";

const keyOf = (number: number): Uint8Array => bytes(`k${String(number).padStart(6, "0")}`);
const span = (from: number, end: number) => ({ key: keyOf(from), rangeEnd: keyOf(end) });
const numbers = (from: number, end: number): number[] => Array.from({ length: end - from }, (_, i) => from + i);
const txn = (success: readonly Operation[]) => ({ kind: "txn", compares: [], success, failure: [] }) as const;
const putsOf = (some: readonly number[]) => some.map((number) => ({ kind: "put", key: keyOf(number), value: bytes("") }) as const);

/** Reads in slices of `units`. */
function read(store: KvStore, request: RangeRequest, units: number, between: () => unknown): RangeResult {
  const scan = store.openRange(request);
  while (!scan.step(units)) {
    between();
  }
  const result = scan.result();
  ok("pairs" in result);
  return result;
}

const KEYS = 40_000;
/** The slices of 10 units that a walk over all keys may take. One that looks at each key takes 800. */
const SLICES_MAX = 25;

/** A queue whose first half is done, and not compacted. */
function halfDone(): KvStore {
  const store = Store.empty();
  run(store, txn(putsOf(numbers(0, KEYS))));
  run(store, { kind: "deleteRange", ...span(0, KEYS / 2) });
  return store;
}

const READS: Readonly<Record<string, Partial<RangeRequest>>> = {
  "a first page": { limit: 10 },
  "a last page": { limit: 10, sortOrder: "descend" },
  "a count": { countOnly: true },
};

for (const [name, options] of Object.entries(READS)) {
  test(`${name} of a long queue takes little work while keys come and go, also after a snapshot`, () => {
    for (const store of [halfDone(), restoreFrom(chunksOf(halfDone().openReadView()))]) {
      let slices = 0;
      const { count } = read(store, { ...span(0, 2 * KEYS), ...options }, 10, () => {
        run(store, txn([...putsOf([KEYS + slices]), { kind: "deleteRange", key: keyOf(KEYS / 2 + slices++) }]));
      });
      equal(count, KEYS / 2);
      ok(slices > 0 && slices <= SLICES_MAX, `${slices} slices`);
    }
  });
}

test("a compare and a delete of a range take little work for keys that are deleted already", () => {
  const store = halfDone();
  const done = span(0, KEYS / 2);
  const commands: readonly Command[] = [
    { ...txn([]), compares: [{ ...done, target: "mod", result: "less", operand: 1n }] },
    { kind: "deleteRange", ...done },
  ];
  for (const command of commands) {
    store.startBatch(store.appliedSlot + 1, payloadOf([{ session: 0, seq: 1, firstUnacked: 0, command }]), DEAF);
    let slices = 1;
    while (!store.continueBatch(10)) {
      slices++;
    }
    ok(slices <= SLICES_MAX, `${slices} slices for a ${command.kind}`);
  }
});

const SPACE = 3000;

/** A store beside the set of its keys at each revision. */
class History {
  store: KvStore = Store.empty();
  readonly states = new Map<number, ReadonlySet<number>>();
  private keys: ReadonlySet<number> = new Set();

  /** Writes runs of keys, so that leaves fill, split, empty and merge. */
  write(prng: Prng): void {
    const { store } = this;
    const from = nextInt(prng, 0, SPACE);
    const end = from + 2 ** nextInt(prng, 0, 11);
    const some = numbers(from, end);
    const existing = some.filter((number) => this.keys.has(number));
    const dice = nextInt(prng, 0, 10);
    if (dice < 5) {
      run(store, txn(putsOf(some)));
      this.keys = this.keys.union(new Set(some));
    } else if (dice < 8) {
      const reply = run(store, { kind: "deleteRange", ...span(from, end) });
      equal("deleted" in reply && reply.deleted, existing.length);
      this.keys = this.keys.difference(new Set(some));
    } else if (dice < 9) {
      const reply = run(store, { ...txn([]), compares: [{ ...span(from, end), target: "version", result: "equal", operand: 0n }] });
      equal("succeeded" in reply && reply.succeeded, existing.length === 0);
    } else {
      // The last put needs a key that the transaction has deleted, so all is taken back.
      const removal = { kind: "deleteRange", key: keyOf(end), rangeEnd: OPEN_END } as const;
      const refused = { kind: "put", key: bytes("z"), value: bytes(""), ignoreValue: true } as const;
      put(store, "z", "");
      this.states.set(store.revision, this.keys);
      equal(run(store, txn([...putsOf(some), removal, refused])).kind, "error");
    }
    this.states.set(store.revision, this.keys);
  }

  checkRead(prng: Prng): void {
    const { store } = this;
    const revision = nextInt(prng, Math.max(store.compactedRevision + 1, store.revision - 8), store.revision + 1);
    const from = nextInt(prng, 0, SPACE);
    const end = from + nextInt(prng, 0, SPACE);
    const [limit, countOnly, isBackwards] = [nextInt(prng, 1, 200), nextChance(prng, 0.3), nextChance(prng, 0.5)];
    const request = { ...span(from, end), revision, limit, countOnly, sortOrder: isBackwards ? "descend" : "none" } as const;
    const { pairs, count } = read(store, request, 2 ** nextInt(prng, -2, 8), () => {
      store.maintain(50);
      return nextChance(prng, 0.02) && this.write(prng);
    });
    const expected = numbers(from, end).filter((number) => this.states.get(revision)?.has(number));
    const page = (isBackwards ? expected.toReversed() : expected).slice(0, countOnly ? 0 : limit);
    deepEqual({ keys: pairs.map(({ key }) => key), count }, { keys: page.map(keyOf), count: expected.length });
  }
}

test("random pages, counts, compares and deletes are those of plain sets", () => {
  for (let seed = SEED; seed < SEED + sized({ short: 2, full: 6 }); seed++) {
    const prng = seedPrng(seed);
    const history = new History();
    // The low word of the revisions overflows on the way.
    run(history.store, { kind: "skipRevisions", by: 2 ** 32 - 50 });
    put(history.store, "z", "");
    for (let round = 1; round <= 150; round++) {
      history.write(prng);
      history.checkRead(prng);
      history.checkRead(prng);
      if (round % 15 === 0) {
        run(history.store, { kind: "compact", revision: history.store.revision - 4 });
      }
      if (round % 70 === 0) {
        history.store = restoreFrom(chunksOf(history.store.openReadView()));
      }
    }
  }
});
