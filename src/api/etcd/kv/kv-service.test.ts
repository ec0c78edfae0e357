/**
 * etcd's KV service over a real state machine: a session of calls with the answers that etcd gives, and the refusals with their exact
 * texts and codes. Sockets and real servers are in test/.
 */

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { create, type DescMessage, type MessageInitShape, toBinary, toJson } from "@bufbuild/protobuf";
import { TXN_OPERATIONS_MAX } from "../../../core/kv/limits.ts";
import { sessionId } from "../../../core/kv/model.ts";
import type { Metadata } from "../../../grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import * as wire from "../../gen/etcd/rpc_pb.ts";
import { SessionTokens } from "../../rpc/session-token.ts";
import { handlersOf } from "../../testing/handlers.ts";
import { callBytes, callUnary, type Ended, StoreBackend } from "../testing/store-backend.ts";
import { kvService } from "./kv-service.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const OPEN_END = Uint8Array.of(0);
const config = { maxRequestBytes: 1.5 * 1024 * 1024, requestTimeoutMs: 5000 };

const METHODS = {
  range: ["Range", wire.RangeRequestSchema, wire.RangeResponseSchema],
  put: ["Put", wire.PutRequestSchema, wire.PutResponseSchema],
  del: ["DeleteRange", wire.DeleteRangeRequestSchema, wire.DeleteRangeResponseSchema],
  txn: ["Txn", wire.TxnRequestSchema, wire.TxnResponseSchema],
  compact: ["Compact", wire.CompactionRequestSchema, wire.CompactionResponseSchema],
} as const;
type Method = keyof typeof METHODS;
type Init<M extends Method> = MessageInitShape<(typeof METHODS)[M][1]>;

/** A store, and calls of it in words: the answer as JSON, or "code text". */
function newStore() {
  const backend = new StoreBackend();
  const { unary } = handlersOf(kvService({ server: backend, config }));
  const call = async <M extends Method>(method: M, init: Init<M>, metadata: Metadata = []): Promise<unknown> => {
    const [name, request, response]: readonly [string, DescMessage, DescMessage] = METHODS[method];
    const ended: Ended<DescMessage> = await callUnary(unary.get(`/etcdserverpb.KV/${name}`), [request, response], init, metadata);
    return "response" in ended ? plain(toJson(response, ended.response)) : `${ended.status} ${ended.text}`;
  };
  return { backend, call };
}

/** Without what is the same in every answer, and with text in place of base64. */
function plain(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value), (key, field) => {
    if (key === "header") {
      const { clusterId: _cluster, memberId: _member, raftTerm: _term, ...rest } = field;
      return rest;
    }
    return key === "key" || key === "value" ? Buffer.from(field, "base64").toString() : field;
  });
}

test("pairs with their revisions, and the revision of each answer", async () => {
  const { call } = newStore();
  const at = (revision: number) => ({ header: { revision: String(revision) } });
  const pair = (key: string, value: string, [createRevision, modRevision, version]: readonly number[]) => ({
    ...{ key, createRevision: String(createRevision), modRevision: String(modRevision), version: String(version) },
    ...(value === "" ? {} : { value }),
  });
  const a = { key: bytes("a") };
  const all = { key: OPEN_END, rangeEnd: OPEN_END };
  deepEqual(await call("range", a), at(1));
  deepEqual(await call("put", { ...a, value: bytes("1") }), at(2));
  deepEqual(await call("put", { ...a, value: bytes("2"), prevKv: true }), { ...at(3), prevKv: pair("a", "1", [2, 2, 1]) });
  deepEqual(await call("put", { key: bytes("b") }), at(4));
  deepEqual(await call("range", a), { ...at(4), kvs: [pair("a", "2", [2, 3, 2])], count: "1" });
  deepEqual(await call("range", { ...a, revision: 2n }), { ...at(4), kvs: [pair("a", "1", [2, 2, 1])], count: "1" });
  deepEqual(await call("range", { ...all, limit: 1n }), { ...at(4), kvs: [pair("a", "2", [2, 3, 2])], more: true, count: "2" });
  deepEqual(await call("range", { ...all, countOnly: true, limit: 1n }), { ...at(4), count: "2" });
  deepEqual(await call("range", { ...all, minCreateRevision: 3n, keysOnly: true }), {
    ...at(4),
    kvs: [pair("b", "", [4, 4, 1])],
    count: "2",
  });
  const newest = { ...all, sortTarget: wire.RangeRequest_SortTarget.MOD, sortOrder: wire.RangeRequest_SortOrder.DESCEND, limit: 1n };
  deepEqual(await call("range", newest), { ...at(4), kvs: [pair("b", "", [4, 4, 1])], more: true, count: "2" });
  deepEqual(await call("del", { key: bytes("x") }), at(4));
  deepEqual(await call("del", { ...all, prevKv: true }), {
    ...at(5),
    deleted: "2",
    prevKvs: [pair("a", "2", [2, 3, 2]), pair("b", "", [4, 4, 1])],
  });
});

test("a transaction: its branch, its revision, and those of its operations", async () => {
  const { call } = newStore();
  const key = bytes("k");
  const put: MessageInitShape<typeof wire.RequestOpSchema> = { request: { case: "requestPut", value: { key, value: bytes("v") } } };
  const get: MessageInitShape<typeof wire.RequestOpSchema> = { request: { case: "requestRange", value: { key } } };
  const absent = { target: wire.Compare_CompareTarget.MOD, key, targetUnion: { case: "modRevision", value: 0n } } as const;
  const kvs = [{ key: "k", createRevision: "2", modRevision: "2", version: "1", value: "v" }];
  const found = { responseRange: { header: { revision: "2" }, kvs, count: "1" } };
  const created = { header: { revision: "2" }, succeeded: true, responses: [{ responsePut: { header: { revision: "2" } } }, found] };
  deepEqual(await call("txn", { compare: [absent], success: [put, get], failure: [get] }), created);
  deepEqual(await call("txn", { compare: [absent], success: [put, get], failure: [get] }), {
    header: { revision: "2" },
    responses: [found],
  });
});

test("reads wait for the coordinator's word, unless all that they read may be stale", async () => {
  const { backend, call } = newStore();
  const key = bytes("k");
  const range = (serializable: boolean) => ({ request: { case: "requestRange", value: { key, serializable } } }) as const;
  await call("range", { key });
  await call("range", { key, serializable: true });
  await call("txn", { success: [range(true)], failure: [range(true)] });
  await call("txn", { success: [range(true)], failure: [range(false)] });
  await call("txn", {});
  deepEqual(backend.ways, ["read", "stale", "stale", "read", "read"]);
});

test("compaction: what is below the revision is gone, and the revision itself can be read", async () => {
  const { call } = newStore();
  const key = bytes("k");
  const compacted = "11 etcdserver: mvcc: required revision has been compacted";
  const future = "11 etcdserver: mvcc: required revision is a future revision";
  equal(await call("compact", { revision: 2n }), future);
  equal(await call("compact", { revision: -1n }), compacted);
  deepEqual(await call("compact", { revision: 1n }), { header: { revision: "1" } });
  for (const value of ["1", "2", "3"]) {
    await call("put", { key, value: bytes(value) });
  }
  deepEqual(await call("compact", { revision: 3n }), { header: { revision: "4" } });
  equal(await call("compact", { revision: 3n }), compacted);
  equal(await call("range", { key, revision: 2n }), compacted);
  equal(await call("range", { key, revision: 5n }), future);
  const [pair] = ((await call("range", { key, revision: 3n })) as { readonly kvs: readonly { readonly value: string }[] }).kvs;
  equal(pair?.value, "2");
  equal(await call("txn", { success: [{ request: { case: "requestRange", value: { key, revision: 2n } } }] }), compacted);
});

test("refusals, in etcd's words", async () => {
  const { backend, call } = newStore();
  const key = bytes("k");
  const value = bytes("v");
  const ops = (count: number) => Array.from({ length: count }, () => ({ request: { case: "requestRange", value: { key } } }) as const);
  const put = { request: { case: "requestPut", value: { key } } } as const;
  const del = { request: { case: "requestDeleteRange", value: { key: bytes("a"), rangeEnd: bytes("z") } } } as const;
  const nested = { request: { case: "requestTxn", value: { success: ops(TXN_OPERATIONS_MAX) } } } as const;
  const table: readonly (readonly [Promise<unknown>, number, string])[] = [
    [call("range", {}), GRPC_STATUS.INVALID_ARGUMENT, "key is not provided"],
    [call("range", { key, sortOrder: 9 as never }), GRPC_STATUS.INVALID_ARGUMENT, "invalid sort option"],
    [call("put", { value }), GRPC_STATUS.INVALID_ARGUMENT, "key is not provided"],
    [call("put", { key, value, ignoreValue: true }), GRPC_STATUS.INVALID_ARGUMENT, "value is provided"],
    [call("put", { key, lease: 1n, ignoreLease: true }), GRPC_STATUS.INVALID_ARGUMENT, "lease is provided"],
    [call("put", { key, ignoreValue: true }), GRPC_STATUS.INVALID_ARGUMENT, "key not found"],
    [call("put", { key, lease: 7n }), GRPC_STATUS.NOT_FOUND, "requested lease not found"],
    [call("del", {}), GRPC_STATUS.INVALID_ARGUMENT, "key is not provided"],
    [call("txn", { success: ops(TXN_OPERATIONS_MAX + 1) }), GRPC_STATUS.INVALID_ARGUMENT, "too many operations in txn request"],
    [call("txn", { success: [nested] }), GRPC_STATUS.INVALID_ARGUMENT, "too many operations in txn request"],
    [call("txn", { failure: [put, put] }), GRPC_STATUS.INVALID_ARGUMENT, "duplicate key given in txn request"],
    [call("txn", { success: [put, del] }), GRPC_STATUS.INVALID_ARGUMENT, "duplicate key given in txn request"],
    [call("txn", { success: [{}] }), GRPC_STATUS.INVALID_ARGUMENT, "key not found"],
    [call("txn", { compare: [{}] }), GRPC_STATUS.INVALID_ARGUMENT, "key is not provided"],
  ];
  for (const [answer, status, text] of table) {
    equal(await answer, `${status} etcdserver: ${text}`);
  }
  equal(backend.store.revision, 1, "nothing was written");
});

test("a transaction may nest others, but not without end: each put is compared with each delete", async () => {
  const { call } = newStore();
  type Operation = MessageInitShape<typeof wire.RequestOpSchema>;
  const nested = (count: number): Operation => {
    const success = Array.from({ length: count }, (): Operation => ({ request: { case: "requestRange", value: { key: bytes("k") } } }));
    return { request: { case: "requestTxn", value: { success } } };
  };
  const ofTotal = (inner: number): Operation[] => Array.from({ length: 16 }, () => nested(inner));
  match(JSON.stringify(await call("txn", { success: ofTotal(63) })), /"succeeded":true/);
  equal(await call("txn", { success: ofTotal(64) }), "3 etcdserver: too many operations in txn request");
});

test("a write with a session's number in its metadata is applied once, and its repetition gets the same answer", async () => {
  const { backend, call } = newStore();
  const secret = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8);
  backend.apply({ kind: "registerSession", nonce: 0n, secret });
  const session = Buffer.from(new SessionTokens(backend).encode(sessionId(1), secret)).toString("base64");
  const under = (seq: string, firstUnacked = "1"): Metadata => [
    ["synod-session", session],
    ["synod-seq", seq],
    ["synod-first-unacked", firstUnacked],
  ];
  const put = { key: bytes("k"), value: bytes("v") };
  deepEqual(await call("put", put, under("1")), { header: { revision: "2" } });
  deepEqual(await call("put", put, under("2")), { header: { revision: "3" } });
  deepEqual(await call("put", put, under("1")), { header: { revision: "2" } });
  equal(backend.store.revision, 3);
  match(String(await call("put", put, under("x"))), /^3 seq is not a number/);
  match(String(await call("put", put, under("3", "-1"))), /^3 first_unacked is above seq/);
  match(String(await call("put", put, [["synod-seq", "3"]])), /^3 seq is given without a session/);
  backend.apply({ kind: "closeSession", session: sessionId(1) });
  match(String(await call("put", put, under("3"))), /^9 SESSION_EXPIRED/);
});

test("numbers below zero are read as such, and bytes that are not a message are refused", async () => {
  const { backend, call } = newStore();
  const key = bytes("k");
  await call("put", { key });
  deepEqual(await call("range", { key, revision: -1n, limit: -(2n ** 63n), countOnly: true }), { header: { revision: "2" }, count: "1" });
  deepEqual(await call("range", { key, maxModRevision: -1n }), { header: { revision: "2" }, count: "1" });
  const compare = [{ key, rangeEnd: OPEN_END, targetUnion: { case: "version", value: -1n } } as const];
  const put = { request: { case: "requestPut", value: { key, prevKv: true } } } as const;
  const whole = toBinary(wire.TxnRequestSchema, create(wire.TxnRequestSchema, { compare, success: [put], failure: [put] }));
  const { unary } = handlersOf(kvService({ server: backend, config }));
  let refused = 0;
  for (let length = 0; length <= whole.length; length++) {
    const cut = await callBytes(unary.get("/etcdserverpb.KV/Txn"), whole.slice(0, length));
    refused += "status" in cut && cut.status === GRPC_STATUS.INVALID_ARGUMENT ? 1 : 0;
  }
  equal(refused, whole.length - 3, "all but those that end between two fields");
});
