/** etcd's write-ahead log, read only as far as needed to tell what an entry can change. Checksums are left to etcd. */
import { MalformedBytes } from "../../base/bytes.ts";
import { FENCE_ID } from "../../base/fence.ts";
import { Fields } from "./fields.ts";

/** The types of etcd's records that matter here. */
export const RECORD = { metadata: 1n, entry: 2n, snapshot: 5n } as const;
export const LENGTH_BYTES = 8;

/** The fields of etcd's InternalRaftRequest. A request without a header is one of the v2 store, such as a member's name. */
const REQUEST = {
  header: 100,
  alarm: 10,
  /** Put, delete, transaction, and the grant and end of a lease. */
  data: [4, 5, 6, 8, 9],
  /** Authentication on and off, and each change of a user or role. */
  users: [1000, 1011, 1100, 1101, 1103, 1104, 1105, 1200, 1201, 1203, 1204],
} as const;
const ALARM_ACTION = { list: 0n, raise: 1n } as const;

/** What an entry asks to change. etcd logs a request before it judges it, so a refused one has an entry too. */
export type Change = "data" | "users" | "alarms" | "members";
export type LogEntry = { readonly index: number; readonly change: Change | undefined };

/** Each record follows its length, and is padded to 8 bytes. Zeros end the log. Throws MalformedBytes at a record that is cut short. */
export function* recordsOf(log: Uint8Array): Generator<{ readonly type: bigint; readonly data: Fields }, void> {
  const view = new DataView(log.buffer, log.byteOffset, log.length);
  for (let at = LENGTH_BYTES; at <= log.length;) {
    const length = view.getUint32(at - LENGTH_BYTES, true);
    if (length === 0) {
      return;
    }
    if (at + length > log.length) {
      throw new MalformedBytes("a record is cut short");
    }
    const record = new Fields(log.subarray(at, at + length));
    yield { type: record.int64(1), data: new Fields(record.bytes(3)) };
    at += Math.ceil(length / LENGTH_BYTES) * LENGTH_BYTES + LENGTH_BYTES;
  }
}

/** The id of the member that wrote a file of the log. */
export function writerOf(log: Uint8Array): bigint | undefined {
  for (const { type, data } of recordsOf(log)) {
    if (type === RECORD.metadata) {
      return BigInt.asUintN(64, data.int64(1));
    }
  }
  return undefined;
}

/** The entries of one file whose index is above `after`. */
export function* entriesOf(log: Uint8Array, after: number): Generator<LogEntry, void> {
  for (const { type, data } of recordsOf(log)) {
    const index = type === RECORD.entry ? Number(data.int64(3)) : 0;
    if (index > after) {
      yield { index, change: data.int64(1) === 0n ? changeOf(new Fields(data.bytes(4))) : "members" };
    }
  }
}

/** Raising the fence again changes nothing. */
function changeOf(request: Fields): Change | undefined {
  const has = (field: number): boolean => request.repeated(field).length > 0;
  if (!has(REQUEST.header)) {
    return undefined;
  }
  const alarm = new Fields(request.bytes(REQUEST.alarm));
  const action = alarm.int64(1);
  if (action !== ALARM_ACTION.list && !(action === ALARM_ACTION.raise && alarm.int64(2) === FENCE_ID)) {
    return "alarms";
  }
  return (["data", "users"] as const).find((change) => REQUEST[change].some(has));
}
