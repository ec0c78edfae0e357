/**
 * Transactions that cannot write, served as reads. Random ones must get the bytes that the log gives them, at once and in slices, while the
 * store is written and compacted. The test pulls each long answer itself, so it decides what happens between two slices.
 */

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { fromBinary } from "@bufbuild/protobuf";
import { txnRequest } from "../../../../sim/workload/kv-messages.ts";
import { present } from "../../../base/assert.ts";
import { concatBytes } from "../../../base/bytes.ts";
import { LEVEL_MAX } from "../../../base/levels.ts";
import { MESSAGE_PREFIX_BYTES } from "../../../base/message-prefix.ts";
import { nextInt, seedPrng } from "../../../base/prng.ts";
import type { KvStore } from "../../../core/kv/kv-store.ts";
import { FIRST_KEY, NO_SESSION, OPEN_END, type Operation, type TxnRequest } from "../../../core/kv/model.ts";
import type { Reply } from "../../../core/kv/operations/reply.ts";
import { randomCommand, randomRange, randomTxn } from "../../../core/kv/testing/generate.ts";
import { bytes, DEAF, payloadOf, run } from "../../../core/kv/testing/kit.ts";
import { callerOf } from "../../../grpc/terms/caller.ts";
import type { Metadata } from "../../../grpc/terms/metadata.ts";
import type { Outflow, Responder } from "../../../grpc/terms/service.ts";
import { TxnRequestSchema, TxnResponseSchema } from "../../gen/etcd/rpc_pb.ts";
import { gather } from "../../rpc/long/outflows.ts";
import { encode } from "../../rpc/messages.ts";
import { ofKvError } from "../../rpc/terms/etcd-errors.ts";
import type { Failure } from "../../rpc/terms/failure.ts";
import { turnsOf } from "../../rpc/turns.ts";
import { handlersOf } from "../../testing/handlers.ts";
import { StoreBackend } from "../testing/store-backend.ts";
import { answerOf } from "./kv-responses.ts";
import { kvService } from "./kv-service.ts";

type Outcome = Uint8Array | Failure;
type Asking = { readonly isBehind?: boolean; readonly isStale?: boolean; readonly metadata?: Metadata };

const ALL = { key: FIRST_KEY, rangeEnd: OPEN_END };
const COUNT = { kind: "range", ...ALL, countOnly: true } as const;
/** It holds while no key was written twice. */
const ALL_NEW = { ...ALL, target: "version", result: "equal", operand: 1n } as const;

const key = (i: number): Uint8Array => bytes(String(i).padStart(6, "0"));
const times = <T>(count: number, item: T): T[] => new Array<T>(count).fill(item);
const txnOf = (parts: Partial<TxnRequest>): TxnRequest => ({ compares: [], success: [], failure: [], ...parts });

/** A store with `keys` keys. Its clock advances with each reading, so that a slice of a long answer has only a few steps. */
function start(keys = 0) {
  const backend = new StoreBackend();
  let micros = 0;
  backend.clock.nowMicros = () => (micros += 100);
  for (let from = 0; from < keys; from += 100) {
    const success = Array.from({ length: 100 }, (_, i): Operation => ({ kind: "put", key: key(from + i), value: key(i) }));
    backend.apply({ kind: "txn", ...txnOf({ success }) });
  }
  const { unary } = handlersOf(kvService({ server: backend, config: { maxRequestBytes: 1e6, requestTimeoutMs: 5000 } }));
  const ask = (txn: TxnRequest, { isBehind = false, isStale = false, metadata = [] }: Asking = {}): Outcome | Outflow => {
    let answer: Outcome | Outflow | undefined;
    const responder: Responder = {
      reply: (_, message) => (answer = message.slice()),
      replyLong: (_, outflow) => (answer = outflow),
      fail: (_, status, text, trailers = []) => (answer = { status, text, trailers }),
      metadata: () => metadata,
      deadlineMs: () => undefined,
      isOpen: () => true,
      onCancel: () => {},
      closed: false,
      isBehind,
      caller: callerOf({ remoteAddress: "127.0.0.1", remotePort: 7 }),
    };
    const request = encode(TxnRequestSchema, txnRequest(txn, isStale));
    unary.get("/etcdserverpb.KV/Txn")?.(request, responder, 1);
    request.fill(0xff);
    return present(answer, "the backend reads at once");
  };
  return { backend, store: backend.store, ask };
}

/** Reads an answer to its end, and calls `between` before each slice of a long one. */
function outcomeOf(answer: Outcome | Outflow, between: (outflow: Outflow) => void = () => {}): Promise<Outcome> {
  if (!("pull" in answer)) {
    return Promise.resolve(answer);
  }
  return new Promise((resolve) => {
    const pieces: Uint8Array[] = [];
    const pull = (): void => {
      between(answer);
      answer.pull();
    };
    answer.begin({
      take: (piece, isLast) => {
        pieces.push(piece.slice());
        isLast ? resolve(concatBytes(pieces).subarray(MESSAGE_PREFIX_BYTES)) : pull();
      },
      fail: (status, text, trailers) => resolve({ status, text, trailers }),
    });
    pull();
  });
}

/** The outcome of a transaction as an entry of the log, which older servers make of it. */
function outcomeInLog(backend: StoreBackend, txn: TxnRequest): Promise<Outcome> {
  const reply: Reply = run(backend.store, { kind: "txn", ...txn }, LEVEL_MAX);
  if (reply.kind === "error") {
    return Promise.resolve(ofKvError(reply.error));
  }
  ok(reply.kind === "txn");
  const answer = answerOf(reply, backend);
  return new Promise((resolve, reject) => (answer instanceof Uint8Array ? resolve(answer.slice()) : gather(answer, resolve, reject)));
}

function comparable(outcome: Outcome): unknown {
  return outcome instanceof Uint8Array ? Buffer.from(outcome).toString("latin1") : outcome;
}

function isPinned(store: KvStore): boolean {
  return Object.values(store.inUse()).some((count) => count > 0);
}

function compactAll({ store }: StoreBackend): void {
  run(store, { kind: "compact", revision: store.revision }, LEVEL_MAX);
  store.maintain(1e9);
}

test("random transactions get the bytes or the refusal that the log gives them, whatever is applied between their slices", async (t) => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 10; seed++) {
    const prng = seedPrng(seed);
    const { backend, store, ask } = start();
    const change = (): void => {
      for (let left = nextInt(prng, 0, 4); left > 0; left--) {
        backend.apply(randomCommand(prng, store.revision, store.appliedSlot));
      }
      store.maintain(1e9);
    };
    const readOnly = ({ compares, success, failure }: TxnRequest): TxnRequest => {
      const read = (operation: Operation): Operation => {
        if (operation.kind === "txn") {
          return { kind: "txn", ...readOnly(operation) };
        }
        const revision = store.revision - nextInt(prng, 0, 4);
        return operation.kind === "range" ? operation : { kind: "range", ...randomRange(prng, store.revision), revision };
      };
      return { compares, success: success.map(read), failure: failure.map(read) };
    };
    for (let round = 0; round < 150; round++) {
      change();
      const txn = readOnly(randomTxn(prng, store.revision));
      const expected = await outcomeInLog(backend, txn);
      const answers = [ask(txn), ask(txn, { isBehind: true })];
      t.mock.method(store, "readShortTxn", () => undefined);
      t.mock.method(turnsOf(backend), "hasTime", () => false, { times: 1 });
      answers.push(ask(txn));
      t.mock.restoreAll();
      for (const answer of answers) {
        const outcome = await outcomeOf(answer, change);
        deepEqual(comparable(outcome), comparable(expected), `seed ${seed}, round ${round}`);
        seen.add(`${"pull" in answer ? "in slices" : "at once"}: ${outcome instanceof Uint8Array ? "ok" : outcome.text.split(" ").at(-1)}`);
      }
    }
    equal(backend.ways.includes("write"), false);
    equal(isPinned(store), false);
  }
  for (const way of ["at once", "in slices"]) {
    ok(
      ["ok", "compacted", "revision"].every((end) => seen.has(`${way}: ${end}`)),
      [...seen].join(),
    );
  }
});

test("long compares, counts, sorts and lists see the moment of the call, while all keys are rewritten and compacted", async () => {
  const { backend, store, ask } = start(20_000);
  const sorted = { kind: "range", ...ALL, sortTarget: "value", sortOrder: "descend" } as const;
  const inner = { kind: "txn", ...txnOf({ compares: [ALL_NEW], success: [{ ...COUNT, revision: 100 }, sorted] }) } as const;
  const txn = txnOf({ compares: [ALL_NEW], success: [COUNT, { ...sorted, limit: 3 }, inner, { kind: "range", ...ALL }] });
  const expected = await outcomeInLog(backend, txn);
  let slices = 0;
  const outcome = await outcomeOf(ask(txn), () => {
    const first = 20_000 - 100 * ++slices;
    backend.apply({ kind: "deleteRange", key: key(first + 1), rangeEnd: key(first + 100) });
    backend.apply({ kind: "put", key: key(first), value: key(slices) });
    compactAll(backend);
  });
  ok(comparable(outcome) === comparable(expected));
  ok(slices > 20, `${slices} slices`);
  equal(isPinned(store), false);
});

test("a command that is under way stays invisible, also after it has ended", async () => {
  const { backend, store, ask } = start(5000);
  const txn = txnOf({ compares: [ALL_NEW], success: [COUNT, { kind: "range", ...ALL }] });
  const expected = await outcomeInLog(backend, txn);
  const command = { kind: "deleteRange", ...ALL } as const;
  store.startBatch(store.appliedSlot + 1, payloadOf([{ session: NO_SESSION, seq: 1, firstUnacked: 0, command }]), DEAF, LEVEL_MAX);
  equal(store.continueBatch(100), false);
  const outcome = await outcomeOf(ask(txn), () => (store.busy ? store.continueBatch(2000) : compactAll(backend)));
  ok(comparable(outcome) === comparable(expected));
  equal(store.stats().keys, 0);
});

test("the work stops and the pin goes when the client leaves", async () => {
  const { store, ask } = start(5000);
  const answer = ask(txnOf({ compares: times(128, ALL_NEW) }));
  ok("pull" in answer);
  let pieces = 0;
  answer.begin({ take: () => pieces++, fail: () => pieces++ });
  equal(isPinned(store), true);
  answer.close();
  answer.pull();
  await new Promise(setImmediate);
  deepEqual([pieces, isPinned(store), store.done.txns], [0, false, 50]);
});

test("the ranges of a transaction together hold about as many rows as one", async () => {
  const { ask } = start(5000);
  const list = { kind: "range", ...ALL, keysOnly: true } as const;
  let most = 0;
  await outcomeOf(ask(txnOf({ success: [...times(30, list), ...times(10, { ...list, sortTarget: "mod" } as const)] })), (outflow) => {
    most = Math.max(most, outflow.heldBytes);
  });
  ok(most > 100_000 && most < 300_000, `${most} bytes`);
});

test("only serializable reads under compares of single keys skip the read round", async () => {
  const { backend, ask } = start();
  const ofKey = { ...ALL_NEW, rangeEnd: undefined };
  for (const [txn, isStale, way] of [
    [{ compares: [ofKey], success: [COUNT], failure: [COUNT] }, true, "stale"],
    [{ success: [COUNT] }, false, "read"],
    [{ compares: [ALL_NEW], success: [COUNT] }, true, "read"],
    [{ success: [{ kind: "txn", ...txnOf({ success: [COUNT] }) }] }, true, "read"],
    [{ compares: [ALL_NEW] }, true, "read"],
    [{ failure: [{ kind: "txn", ...txnOf({ failure: [{ kind: "deleteRange", ...ALL }] }) }] }, true, "write"],
  ] as const) {
    await outcomeOf(ask(txnOf(txn as Partial<TxnRequest>), { isStale }));
    deepEqual(backend.ways.splice(0), [way]);
  }
});

test("a fenced and full store answers, counts the transaction once, and ignores its number", async () => {
  const { backend, store, ask } = start(1000);
  backend.apply({ kind: "setAlarm", member: 1n, isRaised: true });
  backend.apply({ kind: "setFence", isRaised: true });
  const before = { hash: store.stateHash(), slot: store.appliedSlot, txns: store.done.txns };
  const metadata: Metadata = [
    ["synod-session", "AAAA"],
    ["synod-seq", "7"],
  ];
  const outcome = await outcomeOf(ask(txnOf({ success: [COUNT] }), { metadata }));
  ok(outcome instanceof Uint8Array);
  equal(Object(fromBinary(TxnResponseSchema, outcome).responses[0]?.response.value).count, 1000n);
  deepEqual({ hash: store.stateHash(), slot: store.appliedSlot, txns: store.done.txns - 1 }, before);
});

test("a transaction that lists too much is refused ahead of its other faults", async () => {
  const { backend, store, ask } = start(1000);
  store.fitTo(64 * 2500);
  const list = { kind: "range", ...ALL } as const;
  ok((await outcomeOf(ask(txnOf({ success: times(2, list) })))) instanceof Uint8Array);
  const refused = await outcomeOf(ask(txnOf({ success: [{ ...list, revision: 99 }, list, list] })));
  equal("text" in refused && refused.text, "etcdserver: request is too large");
  deepEqual(backend.ways, ["read"]);
});
