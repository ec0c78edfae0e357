/** Calls that only etcd's API has, as bytes: the transaction by which Kubernetes updates an object, a checked get, a range of all keys. */
import { fromBinary } from "@bufbuild/protobuf";
import { RangeResponseSchema } from "../../../src/api/gen/etcd/rpc_pb.js";
import type { Call, Method } from "./call.js";
import { APIS, FIRST_KEY, firstValue, Gets, KEY_PREFIX, Template } from "./messages.js";
import { bytesField, Cursor, grpcMessage, numberField, WIRE_VARINT, wideField, writeWide } from "./protobuf.js";

/** Compare: 2 target, 3 key, 6 mod_revision; the result EQUAL is 0. */
const TARGET_MOD = numberField(2, 2);
const MOD_REVISION = wideField(6);
/** TxnResponse: 1 header, 2 succeeded, 3 responses. */
const SUCCEEDED = [2];
const REVISION = [1, 3];
/** ... response_range, kvs, mod_revision. */
const REVISION_READ = [3, 1, 2, 3];
/** RangeResponse: kvs, mod_revision. */
const REVISION_GOT = [2, 3];

/** The range of all keys. */
export const ALL_KEYS = {
  key: Buffer.from(KEY_PREFIX),
  rangeEnd: Buffer.from(KEY_PREFIX).map((byte, at) => (at === KEY_PREFIX.length - 1 ? byte + 1 : byte)),
};

/**
 * If the key still has the revision that the call knows, put, else read the key. Nobody else may write the call's key. It must exist: the first
 * try, which knows no revision, has to miss.
 */
export class TxnPuts implements Method {
  readonly path = "/etcdserverpb.KV/Txn";
  readonly isPut = true;
  private readonly request: Template;
  private readonly revisionAt: number;
  private readonly cursor = new Cursor();

  constructor(valueBytes: number) {
    const key = bytesField(1, FIRST_KEY);
    const compare = Buffer.concat([TARGET_MOD, bytesField(3, FIRST_KEY), MOD_REVISION]);
    const put = bytesField(2, Buffer.concat([key, bytesField(2, firstValue(valueBytes))]));
    const range = bytesField(1, key);
    this.request = new Template(grpcMessage(Buffer.concat([bytesField(1, compare), bytesField(2, put), bytesField(3, range)])));
    this.revisionAt = this.request.bytes.indexOf(MOD_REVISION) + 1;
  }

  body({ key, revision }: Call): Buffer {
    writeWide(this.request.bytes, this.revisionAt, revision);
    return this.request.of(key);
  }

  fault(call: Call, bytes: Buffer, from: number, end: number): string | null {
    const { cursor } = this;
    const { key, revision } = call;
    call.missed = !cursor.set(bytes, from, end).find(SUCCEEDED, WIRE_VARINT) || cursor.number() === 0;
    if (call.missed !== (revision === 0)) {
      return call.missed ? `key ${key} lost revision ${revision}, though nobody else writes it` : `key ${key} passed for absent`;
    }
    const isThere = cursor.set(bytes, from, end).find(call.missed ? REVISION_READ : REVISION, WIRE_VARINT);
    call.revision = isThere ? cursor.number() : 0;
    return call.revision > revision ? null : `the transaction on key ${key} does not tell its new revision`;
  }
}

/** Gets that must not return a revision older than the one that the call knows. */
export class FreshGets extends Gets {
  private readonly revision = new Cursor();

  constructor(valueBytes: number) {
    super(APIS.etcd, valueBytes);
  }

  override fault(call: Call, bytes: Buffer, from: number, end: number): string | null {
    const got = this.revision.set(bytes, from, end).find(REVISION_GOT, WIRE_VARINT) ? this.revision.number() : 0;
    const stale = got < call.revision ? `key ${call.key} was read at revision ${got} after ${call.revision} was acknowledged` : null;
    return super.fault(call, bytes, from, end) ?? stale;
  }
}

/** Every key with its value, in one answer. Nobody may write meanwhile. */
export class Ranges implements Method {
  readonly path = "/etcdserverpb.KV/Range";
  readonly isPut = false;
  private readonly request: Buffer;
  private readonly keys: number;
  private readonly key = new Template(Buffer.from(FIRST_KEY));
  private readonly value: Template;
  /** An answer that was checked pair by pair. Later answers are only compared with it, which is cheap. */
  private right: Buffer | null = null;

  constructor(keys: number, valueBytes: number) {
    this.request = grpcMessage(Buffer.concat([bytesField(1, ALL_KEYS.key), bytesField(2, ALL_KEYS.rangeEnd)]));
    this.keys = keys;
    this.value = new Template(firstValue(valueBytes));
  }

  body(): Buffer {
    return this.request;
  }

  fault(_: Call, bytes: Buffer, from: number, end: number): string | null {
    if (this.right !== null && this.right.compare(bytes, from, end) === 0) {
      return null;
    }
    const fault = this.faultOfPairs(bytes.subarray(from, end));
    this.right = fault === null ? Buffer.from(bytes.subarray(from, end)) : null;
    return fault;
  }

  private faultOfPairs(answer: Buffer): string | null {
    const { kvs, count, more } = fromBinary(RangeResponseSchema, answer);
    if (kvs.length !== this.keys || Number(count) !== this.keys || more) {
      return `a range has ${kvs.length} keys and counts ${count}, of ${this.keys}`;
    }
    const wrong = kvs.findIndex(({ key, value }, i) => !this.key.of(i).equals(key) || !this.value.of(i).equals(value));
    return wrong < 0 ? null : `pair ${wrong} of a range is not the one that was put`;
  }
}
