/** Turns the operations of the store's data model into calls of etcd's KV service, and the responses back, by the generated code. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { KeyValue } from "../../src/api/gen/etcd/data_pb.ts";
import * as wire from "../../src/api/gen/etcd/rpc_pb.ts";
import { present } from "../../src/base/assert.ts";
import { EMPTY_BYTES } from "../../src/base/bytes.ts";
import {
  type Compare,
  leaseId,
  type Operation,
  type OperationResult,
  type Pair,
  type RangeRequest,
  revision,
  type TxnRequest,
} from "../../src/core/kv/model.ts";
import { type ApiClient, type Options, type Result, revisionOf } from "../api/client.ts";

/** `isStale`: its ranges are serializable. */
export type Request = { readonly operation: Operation; readonly isStale?: boolean };

/** Positions are etcd's numbers. */
const SORT_ORDERS = { none: 0, ascend: 1, descend: 2 } as const;
const SORT_TARGETS = { key: 0, version: 1, create: 2, mod: 3, value: 4 } as const;
const COMPARE_RESULTS = { equal: 0, greater: 1, less: 2, "not-equal": 3 } as const;
const COMPARE_TARGETS = { version: 0, create: 1, mod: 2, value: 3, lease: 4 } as const;
const OPERANDS = { version: "version", create: "createRevision", mod: "modRevision", lease: "lease" } as const;

export async function callKv(api: ApiClient, server: number, request: Request, options: Options): Promise<Result<OperationResult>> {
  const { operation, isStale = false } = request;
  const { range, put, deleteRange, txn } = wire.KV.method;
  switch (operation.kind) {
    case "range":
      return mapped(await api.call(server, range, rangeRequest(operation, isStale), options), rangeResult);
    case "put":
      return mapped(await api.call(server, put, operation, options), putResult);
    case "deleteRange":
      return mapped(await api.call(server, deleteRange, operation, options), deleteResult);
    case "txn":
      return mapped(await api.call(server, txn, txnRequest(operation, isStale), options), txnResult);
  }
}

export function pairOf({ key, value, createRevision, modRevision, version, lease }: KeyValue): Pair {
  return {
    key,
    value,
    createRevision: revision(Number(createRevision)),
    modRevision: revision(Number(modRevision)),
    version: Number(version),
    lease: leaseId(lease),
  };
}

function mapped<Response>(result: Result<Response>, convert: (response: Response) => OperationResult): Result<OperationResult> {
  return result.ok ? { ok: true, response: convert(result.response) } : result;
}

export function rangeRequest(range: RangeRequest, serializable: boolean): MessageInitShape<typeof wire.RangeRequestSchema> {
  return {
    key: range.key,
    rangeEnd: range.rangeEnd ?? EMPTY_BYTES,
    serializable,
    revision: BigInt(range.revision ?? 0),
    limit: BigInt(range.limit ?? 0),
    countOnly: range.countOnly ?? false,
    keysOnly: range.keysOnly ?? false,
    sortOrder: SORT_ORDERS[range.sortOrder ?? "none"],
    sortTarget: SORT_TARGETS[range.sortTarget ?? "key"],
    minModRevision: BigInt(range.minModRevision ?? 0),
    maxModRevision: BigInt(range.maxModRevision ?? 0),
    minCreateRevision: BigInt(range.minCreateRevision ?? 0),
    maxCreateRevision: BigInt(range.maxCreateRevision ?? 0),
  };
}

export function txnRequest({ compares, success, failure }: TxnRequest, isStale: boolean): MessageInitShape<typeof wire.TxnRequestSchema> {
  const requestOp = (operation: Operation): MessageInitShape<typeof wire.RequestOpSchema> => {
    if (operation.kind === "txn") {
      return { request: { case: "requestTxn", value: txnRequest(operation, isStale) } };
    }
    if (operation.kind === "range") {
      return { request: { case: "requestRange", value: rangeRequest(operation, isStale) } };
    }
    return {
      request: operation.kind === "put" ? { case: "requestPut", value: operation } : { case: "requestDeleteRange", value: operation },
    };
  };
  return { compare: compares.map(compareOf), success: success.map(requestOp), failure: failure.map(requestOp) };
}

function compareOf(compare: Compare): MessageInitShape<typeof wire.CompareSchema> {
  return {
    key: compare.key,
    rangeEnd: compare.rangeEnd ?? EMPTY_BYTES,
    result: COMPARE_RESULTS[compare.result],
    target: COMPARE_TARGETS[compare.target],
    targetUnion:
      compare.target === "value" ? { case: "value", value: compare.operand } : { case: OPERANDS[compare.target], value: compare.operand },
  };
}

export function rangeResult(response: wire.RangeResponse): OperationResult {
  const { kvs, more, count } = response;
  return { kind: "range", revision: revision(revisionOf(response)), pairs: kvs.map(pairOf), more, count: Number(count) };
}

function putResult(response: wire.PutResponse): OperationResult {
  return { kind: "put", revision: revision(revisionOf(response)), ...(response.prevKv && { previous: pairOf(response.prevKv) }) };
}

function deleteResult(response: wire.DeleteRangeResponse): OperationResult {
  const { deleted, prevKvs } = response;
  return { kind: "deleteRange", revision: revision(revisionOf(response)), deleted: Number(deleted), previous: prevKvs.map(pairOf) };
}

function txnResult(response: wire.TxnResponse): OperationResult {
  const results = response.responses.map(({ response: part }) => {
    switch (part.case) {
      case "responseRange":
        return rangeResult(part.value);
      case "responseTxn":
        return txnResult({ ...part.value, header: response.header }); // its own header is empty, as in etcd
      case "responsePut":
        return putResult(part.value);
      default:
        return deleteResult(
          present(part.case === "responseDeleteRange" ? part.value : undefined, "a response is of a kind that was asked"),
        );
    }
  });
  return { kind: "txn", revision: revision(revisionOf(response)), succeeded: response.succeeded, results };
}
