/** Whether a request reads or writes, and which key: a glance at its bytes before any handler has checked them. It must never throw. */
import type { DescMethod } from "@bufbuild/protobuf";
import { EMPTY_BYTES, MalformedBytes } from "../../../base/bytes.ts";
import { bytesTag, FieldReader } from "../../../base/field-reader.ts";
import { KV } from "../../gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../gen/keyvaluestore_pb.ts";

/** `other`: leases, locks, logins, status and all else. */
export type Kind = "read" | "write" | "other";
/** The kind of all calls of a method. A transaction is a read or a write, by its operations. */
export type MethodKind = Kind | "txn";

const { getValue, putPair, deletePair, compareAndSet } = KeyValueStore.method;
const KINDS = new Map<DescMethod, MethodKind>([
  [KV.method.range, "read"],
  [KV.method.rangeStream, "read"],
  [KV.method.put, "write"],
  [KV.method.deleteRange, "write"],
  [KV.method.txn, "txn"],
  [getValue, "read"],
  [putPair, "write"],
  [deletePair, "write"],
  [compareAndSet, "write"],
]);

/** Of every request in `KINDS`, and of every operation but a nested transaction. */
const KEY = bytesTag(1);
const TXN = { compare: bytesTag(1), success: bytesTag(2), failure: bytesTag(3) };
const OPERATION = { range: bytesTag(1), txn: bytesTag(4) };
const COMPARE_KEY = bytesTag(3);
/** More than a transaction has with the default of max_txn_ops. A stranger's request may have a million. */
const FIELDS_MAX = 512;

const outer = new FieldReader();
const inner = new FieldReader();
/** The fields that `kindOfTxn` may still look at. */
let fieldsLeft = 0;

export function kindOfMethod(method: DescMethod): MethodKind {
  return KINDS.get(method) ?? "other";
}

/** A transaction is a write if one of its branches may write. This allocates nothing: Kubernetes makes all its writes so. */
export function kindOfTxn(message: Uint8Array): Kind {
  try {
    fieldsLeft = FIELDS_MAX;
    return hasWrite(outer.begin(message)) ? "write" : "read";
  } catch (error) {
    return ifMalformed(error, "other");
  }
}

/** Leaves the reader behind the transaction if it finds no write, unless `fieldsLeft` runs out. That also bounds the depth. */
function hasWrite(txn: FieldReader): boolean {
  while (fieldsLeft > 0 && txn.next()) {
    fieldsLeft--;
    if (txn.tag !== TXN.success && txn.tag !== TXN.failure) {
      txn.skip();
    } else if (txn.message(isWrite)) {
      return true;
    }
  }
  return false;
}

function isWrite(operation: FieldReader): boolean {
  if (!operation.next()) {
    return false;
  }
  const { tag } = operation;
  if (tag === OPERATION.txn) {
    return operation.message(hasWrite);
  }
  operation.skip();
  return tag !== OPERATION.range;
}

/** A view of the request's key. For a transaction it is the first that it writes, else the first that it names. */
export function keyOf(method: MethodKind, message: Uint8Array): Uint8Array {
  try {
    return method === "txn" ? keyOfTxn(message) : fieldOf(message, KEY);
  } catch (error) {
    return ifMalformed(error, EMPTY_BYTES);
  }
}

function keyOfTxn(message: Uint8Array): Uint8Array {
  let first: Uint8Array | undefined;
  outer.begin(message);
  for (let left = FIELDS_MAX; left > 0 && outer.next(); left--) {
    if (outer.tag === TXN.compare) {
      const compare = outer.bytes();
      first ??= fieldOf(compare, COMPARE_KEY);
    } else if (outer.tag !== TXN.success && outer.tag !== TXN.failure) {
      outer.skip();
    } else if (inner.begin(outer.bytes()).next() && inner.tag !== OPERATION.txn) {
      const isRead = inner.tag === OPERATION.range;
      const key = fieldOf(inner.bytes(), KEY);
      if (!isRead) {
        return key;
      }
      first ??= key;
    }
  }
  return first ?? EMPTY_BYTES;
}

function fieldOf(message: Uint8Array, tag: number): Uint8Array {
  inner.begin(message);
  for (let left = FIELDS_MAX; left > 0 && inner.next(); left--) {
    if (inner.tag === tag) {
      return inner.bytes();
    }
    inner.skip();
  }
  return EMPTY_BYTES;
}

/** The handler will refuse such a request. */
function ifMalformed<T>(error: unknown, result: T): T {
  if (error instanceof MalformedBytes) {
    return result;
  }
  throw error;
}
