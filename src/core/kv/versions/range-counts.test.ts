/** Lists in pages over a real store: the counts are right, and the work is in proportion to the keys. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../../../base/bytes.ts";
import type { KvStore } from "../kv-store.ts";
import { FIRST_KEY, OPEN_END, prefixEnd, type RangeRequest, type RangeResult } from "../model.ts";
import { Store } from "../store.ts";
import { bytes, put, run } from "../testing/kit.ts";

const PREFIX = { key: bytes("k"), rangeEnd: prefixEnd(bytes("k")) };

function filled(keys: number): KvStore {
  const store = Store.empty();
  for (let i = 0; i < keys; i++) {
    put(store, `k${String(i).padStart(5, "0")}`, "v");
  }
  return store;
}

function read(store: KvStore, request: RangeRequest): RangeResult & { slices: number } {
  const scan = store.openRange(request);
  let slices = 1;
  while (!scan.step(10)) {
    slices++;
  }
  return { ...(scan.result() as RangeResult), slices };
}

const after = ({ pairs }: RangeResult): Uint8Array => concatBytes([pairs.at(-1)?.key ?? bytes(""), new Uint8Array(1)]);

test("a list in pages costs little more than the list in one piece, while keys come and go", () => {
  const keys = 5000;
  const store = filled(keys);
  const whole = read(store, PREFIX);
  let slices = 0;
  let { key } = PREFIX;
  for (let left = keys; left > 0; left -= 50) {
    const page = read(store, { ...PREFIX, key, limit: 50, revision: whole.revision });
    deepEqual([page.count, page.pairs.length, page.more], [left, 50, left > 50]);
    slices += page.slices;
    key = after(page);
    put(store, `kz${left}`, "v");
    run(store, { kind: "deleteRange", key: whole.pairs[left - 1]?.key ?? key });
  }
  ok(slices < 2 * whole.slices, `${slices} slices in pages, ${whole.slices} in one piece`);
});

test("so does a list in descending pages", () => {
  const keys = 5000;
  const store = filled(keys);
  const whole = read(store, PREFIX);
  let slices = 0;
  let { rangeEnd } = PREFIX;
  for (let left = keys; left > 0; left -= 50) {
    const page = read(store, { ...PREFIX, rangeEnd, limit: 50, revision: whole.revision, sortOrder: "descend" });
    deepEqual([page.count, page.pairs, page.more], [left, whole.pairs.slice(left - 50, left).reverse(), left > 50]);
    slices += page.slices;
    rangeEnd = page.pairs.at(-1)?.key ?? rangeEnd;
    put(store, `k0${left}`, "v");
  }
  ok(slices < 2 * whole.slices, `${slices} slices in pages, ${whole.slices} in one piece`);
});

test("a count downwards is not taken for one upwards", () => {
  const store = filled(20);
  const all = { key: FIRST_KEY, rangeEnd: OPEN_END, limit: 5 };
  equal(read(store, { ...all, sortOrder: "descend" }).count, 20);
  equal(read(store, { ...all, key: bytes("k00014") }).count, 6);
});

test("a count holds for its revision and its end alone, whatever the filter", () => {
  const store = filled(20);
  const key = after(read(store, { ...PREFIX, limit: 5 }));
  equal(read(store, { key, rangeEnd: bytes("k00015"), limit: 5 }).count, 10);
  equal(read(store, { ...PREFIX, key, limit: 2, minModRevision: 12 }).count, 15);
  equal(read(store, { ...PREFIX, key: bytes("k00012"), limit: 2 }).count, 8);
  put(store, "kz", "v");
  equal(read(store, { ...PREFIX, key, limit: 5 }).count, 16);
});

test("what a transaction counts among its own writes is not remembered, since it may be taken back", () => {
  const store = filled(20);
  const page = { kind: "range", ...PREFIX, limit: 5 } as const;
  const refused = { kind: "put", key: bytes("x"), value: bytes(""), ignoreValue: true } as const;
  run(store, { kind: "txn", compares: [], success: [{ kind: "put", key: bytes("kz"), value: bytes("") }, page, refused], failure: [] });
  put(store, "other", "v");
  equal(read(store, { ...PREFIX, key: bytes("k00005"), limit: 5 }).count, 15);
});
