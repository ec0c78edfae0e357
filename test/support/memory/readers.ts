/** Every kind of call for which a server keeps history or a state until its client has read the answer. */
import type { JsonObject } from "@bufbuild/protobuf";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { KV, Lease, Maintenance, Watch } from "../../../src/api/gen/etcd/rpc_pb.ts";
import type { ReaderCall } from "./paced-reader.ts";
import { ALL, LEASE } from "./stage.ts";
import { backupParts, events, eventsInJson, keysAt, keysInJson, snapshotFile, snapshotFileInJson, type Tally } from "./tallies.ts";

export type ReaderKind = ReaderCall & {
  /** The check of an answer from a store with this many keys. */
  readonly tallyOf: (keys: number) => Tally;
  /** A `watch` has an answer once all keys are deleted, and a `delete` deletes them. A `backup` may make a server refuse writes. */
  readonly role: "read" | "watch" | "delete" | "backup";
};

/** A watch with previous pairs. */
export function watchOf(fields: JsonObject): ReaderCall {
  return { method: Watch.method.watch, request: { create_request: { ...fields, prev_kv: true } } };
}

const RANGE = { role: "read", method: KV.method.range, request: ALL } as const;
const WATCH = { role: "watch", ...watchOf({ ...ALL, filters: ["NOPUT"] }) } as const;
const SNAPSHOT = { role: "backup", method: Maintenance.method.snapshot, request: {} } as const;

/** The delete comes last, so that the others can begin before it in this order. */
export const READERS = {
  range: { ...RANGE, tallyOf: keysAt(2) },
  "range-json": { ...RANGE, jsonPath: "/v3/kv/range", tallyOf: keysInJson },
  "range-stream": { ...RANGE, method: KV.method.rangeStream, tallyOf: keysAt(1, 2) },
  txn: { role: "read", method: KV.method.txn, request: { success: [{ request_range: ALL }] }, tallyOf: keysAt(3, 1, 2) },
  "lease-keys": { role: "read", method: Lease.method.leaseTimeToLive, request: { ID: LEASE, keys: true }, tallyOf: keysAt(5) },
  snapshot: { ...SNAPSHOT, tallyOf: snapshotFile },
  "snapshot-json": { ...SNAPSHOT, jsonPath: "/v3/maintenance/snapshot", tallyOf: snapshotFileInJson },
  backup: { role: "backup", method: Admin.method.backup, request: {}, isAdmin: true, tallyOf: backupParts },
  watch: { ...WATCH, tallyOf: events },
  "watch-json": { ...WATCH, jsonPath: "/v3/watch", tallyOf: eventsInJson },
  "delete-answer": { role: "delete", method: KV.method.deleteRange, request: { ...ALL, prev_kv: true }, tallyOf: keysAt(3) },
} as const satisfies Readonly<Record<string, ReaderKind>>;

export type ReaderName = keyof typeof READERS;
