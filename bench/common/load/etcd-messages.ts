/** Calls that only etcd's API has, as bytes: the transaction by which Kubernetes updates an object, and a checked get. */
import type { Call, Method } from "./call.ts";
import { APIS, FIRST_KEY, firstValue, Gets, KEY_PREFIX, Template } from "./messages.ts";
import { bytesField, Cursor, grpcMessage, numberField, WIRE_VARINT, wideField, writeWide } from "./protobuf.ts";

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
