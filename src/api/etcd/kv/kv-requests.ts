/**
 * Requests of etcd's KV service, read by hand as operations of the state machine: they are the hot path. Only what the state machine cannot
 * express is refused here; the other rules are in src/core/kv/operations/txn-check.ts. Byte fields stay views into the message.
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { bytesTag, type FieldReader, numberTag } from "../../../base/field-reader.ts";
import type { KvErrorKind } from "../../../core/kv/error.ts";
import { TXN_OPERATIONS_MAX } from "../../../core/kv/limits.ts";
import {
  type Compare,
  type CompareResult,
  type DeleteRangeOperation,
  type LeaseId,
  NO_LEASE,
  type Operation,
  type PutOperation,
  type RangeEnd,
  type RangeOperation,
  type SortOrder,
  type SortTarget,
  type TxnOperation,
} from "../../../core/kv/model.ts";
import { withEnd } from "../../../core/kv/operations/operation-codec.ts";
import type { Flaws } from "../../../core/kv/operations/txn-check.ts";
import { refusal } from "../../rpc/terms/etcd-errors.ts";

/** Positions are etcd's numbers. */
const SORT_ORDERS: readonly SortOrder[] = ["none", "ascend", "descend"];
const SORT_TARGETS: readonly SortTarget[] = ["key", "version", "create", "mod", "value"];
const COMPARE_RESULTS: readonly CompareResult[] = ["equal", "greater", "less", "not-equal"];
const COMPARE_TARGETS: readonly Compare["target"][] = ["version", "create", "mod", "value", "lease"];

/** The tags of the fields, by message; names and numbers are those of proto/etcd/rpc.proto. */
const PUT = {
  key: bytesTag(1),
  value: bytesTag(2),
  lease: numberTag(3),
  prevKv: numberTag(4),
  ignoreValue: numberTag(5),
  ignoreLease: numberTag(6),
};
const DELETE_RANGE = { key: bytesTag(1), rangeEnd: bytesTag(2), prevKv: numberTag(3) };
const RANGE = {
  key: bytesTag(1),
  rangeEnd: bytesTag(2),
  sortOrder: numberTag(5),
  sortTarget: numberTag(6),
  serializable: numberTag(7),
  keysOnly: numberTag(8),
  countOnly: numberTag(9),
};
const RANGE_NUMBERS = new Map([
  [numberTag(3), "limit"],
  [numberTag(4), "revision"],
  [numberTag(10), "minModRevision"],
  [numberTag(11), "maxModRevision"],
  [numberTag(12), "minCreateRevision"],
  [numberTag(13), "maxCreateRevision"],
] as const);
const REQUEST_OP = { range: bytesTag(1), put: bytesTag(2), deleteRange: bytesTag(3), txn: bytesTag(4) };
const COMPARE = { result: numberTag(1), target: numberTag(2), key: bytesTag(3), rangeEnd: bytesTag(64) };
/** Where a compare of each target has its operand. */
const OPERANDS = { version: numberTag(4), create: numberTag(5), mod: numberTag(6), value: bytesTag(7), lease: numberTag(8) };
const TXN = { compare: bytesTag(1), success: bytesTag(2), failure: bytesTag(3) };
/** Each level of nesting takes two messages and at least one operation, so a deeper request has too many operations.
 * The log holds no deeper one, whatever `max_txn_ops` allows. */
const DEPTH_MAX = 2 * TXN_OPERATIONS_MAX;
/**
 * Operations of a transaction and all that are nested in it. etcd bounds each list alone, so that one request may hold 160,000 of them,
 * which every server would have to check in one go.
 */
const ALL_OPERATIONS_MAX = 8 * TXN_OPERATIONS_MAX;
/** Compares and two branches: a transaction that fills all three always fits. */
const LISTS_OF_A_TXN = 3;

export type Writable<T> = { -readonly [K in keyof T]: T[K] };
/** A range request. `isStale`: local state may answer it. `isSortable`: its sort options are valid. */
export type RangeRead = RangeOperation & { readonly isStale: boolean; readonly isSortable: boolean };

export function readPut(fields: FieldReader): PutOperation {
  const put: Writable<PutOperation> = { kind: "put", key: EMPTY_BYTES, value: EMPTY_BYTES, lease: NO_LEASE };
  while (fields.next()) {
    switch (fields.tag) {
      case PUT.key:
        put.key = fields.bytes();
        break;
      case PUT.value:
        put.value = fields.bytes();
        break;
      case PUT.lease:
        put.lease = fields.int64() as LeaseId;
        break;
      case PUT.prevKv:
        put.prevKv = fields.boolean();
        break;
      case PUT.ignoreValue:
        put.ignoreValue = fields.boolean();
        break;
      case PUT.ignoreLease:
        put.ignoreLease = fields.boolean();
        break;
      default:
        fields.skip();
    }
  }
  return put;
}

/** On the wire, an empty end means that the range has no end field. */
function readEnd(fields: FieldReader): RangeEnd {
  const end = fields.bytes();
  return end.length > 0 ? end : undefined;
}

export function readDeleteRange(fields: FieldReader): DeleteRangeOperation {
  const request: Writable<DeleteRangeOperation> = { kind: "deleteRange", key: EMPTY_BYTES };
  let end: RangeEnd;
  while (fields.next()) {
    switch (fields.tag) {
      case DELETE_RANGE.key:
        request.key = fields.bytes();
        break;
      case DELETE_RANGE.rangeEnd:
        end = readEnd(fields);
        break;
      case DELETE_RANGE.prevKv:
        request.prevKv = fields.boolean();
        break;
      default:
        fields.skip();
    }
  }
  return withEnd(request, end);
}

export function readRange(fields: FieldReader): RangeRead {
  const range: Writable<RangeRead> = {
    kind: "range",
    key: EMPTY_BYTES,
    isStale: false,
    isSortable: true,
    sortOrder: "none",
    sortTarget: "key",
  };
  let end: RangeEnd;
  let order: SortOrder | undefined = "none";
  let target: SortTarget | undefined = "key";
  while (fields.next()) {
    switch (fields.tag) {
      case RANGE.key:
        range.key = fields.bytes();
        break;
      case RANGE.rangeEnd:
        end = readEnd(fields);
        break;
      case RANGE.sortOrder:
        order = SORT_ORDERS[fields.number()];
        break;
      case RANGE.sortTarget:
        target = SORT_TARGETS[fields.number()];
        break;
      case RANGE.serializable:
        range.isStale = fields.boolean();
        break;
      case RANGE.keysOnly:
        range.keysOnly = fields.boolean();
        break;
      case RANGE.countOnly:
        range.countOnly = fields.boolean();
        break;
      default: {
        const number = RANGE_NUMBERS.get(fields.tag);
        if (number === undefined) {
          fields.skip();
        } else {
          range[number] = fields.integer();
        }
      }
    }
  }
  if (order === undefined || target === undefined) {
    range.isSortable = false;
  } else {
    range.sortOrder = order;
    range.sortTarget = target;
  }
  return withEnd(range, end);
}

/** Faults of operations in the transaction that is being read. */
const flaws = new Map<Operation, KvErrorKind>();
/** How many operations it may still have, and how many compares one list may have before it is read no further. */
let operationsLeft = 0;
let comparesMax = 0;

/** A transaction, and what `checkTxn` must know of it; that is valid until the next one is read. */
export function readTxnRequest(
  fields: FieldReader,
  operationsMax: number = TXN_OPERATIONS_MAX,
): { readonly txn: TxnOperation; readonly flaws: Flaws } {
  if (flaws.size > 0) {
    flaws.clear(); // it allocates
  }
  operationsLeft = Math.max(ALL_OPERATIONS_MAX, LISTS_OF_A_TXN * operationsMax);
  comparesMax = operationsLeft;
  return { txn: readTxn(fields), flaws };
}

function readTxn(fields: FieldReader): TxnOperation {
  if (fields.depth > DEPTH_MAX) {
    throw refusal("too-many-operations");
  }
  const compares: Compare[] = [];
  const success: Operation[] = [];
  const failure: Operation[] = [];
  while (fields.next()) {
    switch (fields.tag) {
      case TXN.compare:
        if (compares.push(fields.message(readCompare)) > comparesMax) {
          throw refusal("too-many-operations");
        }
        break;
      case TXN.success:
        success.push(fields.message(readOperation));
        break;
      case TXN.failure:
        failure.push(fields.message(readOperation));
        break;
      default:
        fields.skip();
    }
  }
  return { kind: "txn", compares, success, failure };
}

function readOperation(fields: FieldReader): Operation {
  if (--operationsLeft < 0) {
    throw refusal("too-many-operations");
  }
  let operation: Operation | undefined;
  while (fields.next()) {
    switch (fields.tag) {
      case REQUEST_OP.range: {
        const range = fields.message(readRange);
        operation = range;
        if (!range.isSortable) {
          flaws.set(operation, "invalid-sort");
        }
        break;
      }
      case REQUEST_OP.put:
        operation = fields.message(readPut);
        break;
      case REQUEST_OP.deleteRange:
        operation = fields.message(readDeleteRange);
        break;
      case REQUEST_OP.txn:
        operation = fields.message(readTxn);
        break;
      default:
        fields.skip();
    }
  }
  if (operation === undefined) {
    operation = { kind: "txn", compares: [], success: [], failure: [] };
    flaws.set(operation, "key-not-found"); // etcd's error for an empty operation
  }
  return operation;
}

/** The operand is read from the field of the target; another one that was sent counts as absent. */
function readCompare(fields: FieldReader): Compare {
  let key = EMPTY_BYTES as Uint8Array;
  let end: RangeEnd;
  let result: CompareResult | undefined = "equal";
  let target: Compare["target"] | undefined = "version";
  let operandTag = 0;
  let number = 0n;
  let value = EMPTY_BYTES as Uint8Array;
  while (fields.next()) {
    const { tag } = fields;
    if (tag === COMPARE.result) {
      result = COMPARE_RESULTS[fields.number()];
    } else if (tag === COMPARE.target) {
      target = COMPARE_TARGETS[fields.number()];
    } else if (tag === COMPARE.key) {
      key = fields.bytes();
    } else if (tag === COMPARE.rangeEnd) {
      end = readEnd(fields);
    } else if (tag === OPERANDS.value) {
      operandTag = tag;
      value = fields.bytes();
    } else if (tag >= OPERANDS.version && tag <= OPERANDS.lease && (tag & 7) === 0) {
      operandTag = tag;
      number = fields.int64();
    } else {
      fields.skip();
    }
  }
  if (result === undefined || target === undefined) {
    throw refusal("key-not-found");
  }
  const isSet = operandTag === OPERANDS[target];
  const compare: Compare =
    target === "value"
      ? { result, key, target, operand: isSet ? value : EMPTY_BYTES }
      : { result, key, target, operand: isSet ? number : 0n };
  return withEnd(compare, end);
}
