/** Replies with very many pairs: few are copied, a session keeps all, and a server's memory changes nothing that is replicated. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_MAX } from "../../../base/levels.ts";
import { nextInt, seedPrng } from "../../../base/prng.ts";
import { IndexCursor } from "../index/index-cursor.ts";
import { FIRST_KEY, OPEN_END, type Operation, type Pair } from "../model.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, restoreFrom, run, runIn } from "../testing/kit.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import type { Command } from "./command.ts";
import { encodeReply, type Reply } from "./reply.ts";
import { COPIES_MAX, eachPair } from "./reply-pairs.ts";

const KEYS = 3 * COPIES_MAX;
const ALL = { key: FIRST_KEY, rangeEnd: OPEN_END };
const READ_ALL = { kind: "range", ...ALL } as const;
/** A reply may name three times the keys. */
const MEMORY_BYTES = 3 * KEYS * 64;

const keyOf = (i: number) => bytes(String(i).padStart(5, "0"));
const txnOf = (success: Operation[], failure: Operation[] = []) => ({ kind: "txn", compares: [], success, failure }) as const;

function filled(value: string) {
  const store = Store.empty();
  const registered = run(store, { kind: "registerSession", nonce: 1n, secret: new Uint8Array(8) });
  ok(registered.kind === "registered");
  for (let i = 0; i < KEYS; i++) {
    run(store, { kind: "put", key: keyOf(i), value: bytes(value) });
  }
  const ask = (command: Command, to: Store = store): Reply =>
    runIn(to, { session: registered.session, seq: 1, firstUnacked: 1, command }, LEVEL_MAX);
  return { store, ask };
}

test("a delete of many small pairs copies few, and its repeat lists all of them, also after a snapshot", () => {
  const { store, ask } = filled("v");
  const { pairs } = store.range(ALL) as { pairs: readonly Pair[] };
  const command = { kind: "deleteRange", ...ALL, prevKv: true } as const;
  const first = ask(command);
  const restored = restoreFrom(chunksOf(store.openReadView())) as Store;
  for (const reply of [first, ask(command), ask(command, restored)]) {
    ok(reply.kind === "deleteRange" && reply.previous.length <= COPIES_MAX);
    deepEqual(
      Array.from(eachPair(reply.previous, reply), (pair) => ({ ...pair, key: pair.key.slice(), value: pair.value.slice() })),
      pairs,
    );
    deepEqual(encodeReply(reply), encodeReply({ kind: "deleteRange", revision: reply.revision, deleted: KEYS, previous: pairs }));
  }
});

test("a read of one key behind a long list still has its copy", () => {
  const reply = filled("v").ask(txnOf([READ_ALL, { kind: "range", key: keyOf(7) }]));
  const result = reply.kind === "txn" ? reply.results[1] : undefined;
  deepEqual(result?.kind === "range" && result.pairs[0]?.key, keyOf(7));
});

test("a server without memory for the reads of a transaction drops the reply, and ends in the state of one that has it", () => {
  const [small, large] = [filled("v".repeat(2000)), filled("v".repeat(2000))];
  small.store.fitTo(MEMORY_BYTES);
  const command = txnOf([...Array(8).fill(READ_ALL), { kind: "put", key: bytes("last"), value: bytes("v") }]);
  const dropped = small.ask(command);
  deepEqual([dropped.kind === "error" && dropped.error.kind, large.ask(command).kind], ["reply-dropped", "txn"]);
  ok(small.store.get(bytes("last")) !== undefined);
  equal(small.store.stateHash(), large.store.stateHash());
});

test("a reply that a session keeps is never dropped for memory", () => {
  const { store, ask } = filled("v");
  store.fitTo(MEMORY_BYTES);
  equal(ask(txnOf(Array(8).fill(READ_ALL))).kind, "txn");
});

test("only reads that cover too many keys together are too much", () => {
  const { store } = filled("v");
  store.fitTo(MEMORY_BYTES);
  const times = (count: number, operation: Operation): Operation[] => Array(count).fill(operation);
  const few = { kind: "range", key: keyOf(100), rangeEnd: keyOf(110) } as const;
  const cases: [boolean, Operation[], Operation[]?][] = [
    [false, times(3, READ_ALL)],
    [false, times(3, READ_ALL), times(3, READ_ALL)],
    [false, times(128, few)],
    [false, times(128, { ...READ_ALL, limit: 10 })],
    [false, times(128, { ...READ_ALL, countOnly: true })],
    [true, [...times(3, READ_ALL), few]],
    [true, [], times(4, READ_ALL)],
    [true, times(2, txnOf(times(2, READ_ALL)))],
  ];
  for (const [at, [isTooMuch, success, failure]] of cases.entries()) {
    equal(store.listsTooMuch(txnOf(success, failure)), isTooMuch, `case ${at}`);
  }
  const before = { ...READ_ALL, revision: store.revision };
  run(store, { kind: "deleteRange", ...ALL });
  equal(store.listsTooMuch(txnOf(times(4, before))), true, "deleted keys can still be read");
});

test("a cursor counts the keys of any range", () => {
  const { store } = filled("v");
  const { index } = (store as unknown as { mvcc: Mvcc }).mvcc;
  const prng = seedPrng(1);
  for (let round = 0; round < 500; round++) {
    const [from, end, most] = [nextInt(prng, 0, KEYS + 50), nextInt(prng, 0, KEYS + 50), nextInt(prng, 1, 2 * KEYS)];
    const count = Math.max(0, Math.min(end, KEYS) - from);
    equal(new IndexCursor(index, keyOf(from), keyOf(end)).count(most), Math.min(count, most), `${from} to ${end}, at most ${most}`);
  }
});
