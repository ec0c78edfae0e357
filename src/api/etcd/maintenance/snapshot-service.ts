/** Snapshot of etcd's Maintenance service. Its blobs add up to a file in etcd's format, and its SHA-256. */

import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { FIELD_BYTES_MAX, FieldWriter } from "../../../base/field-writer.ts";
import { sha256, uncleared } from "../../../base/native.ts";
import { exportStore } from "../../../core/etcd-file/export.ts";
import type { HistoryImage } from "../../../core/kv/kv-store.ts";
import { SNAPSHOT_CHUNK_BYTES } from "../../../core/kv/limits.ts";
import type { Revision } from "../../../core/kv/model.ts";
import type { Server } from "../../../core/server/server.ts";
import { Maintenance, SnapshotResponseSchema } from "../../gen/etcd/rpc_pb.ts";
import { type AdminFrom, refusalOfSecrets } from "../../rpc/access.ts";
import { deadlineOf } from "../../rpc/calls.ts";
import { type CallOptions, serverStream } from "../../rpc/handlers.ts";
import type { BackupStreams, Messages, OpenBackup } from "../../rpc/long/backup-streams.ts";
import { encode } from "../../rpc/messages.ts";
import { type Rpc, streaming } from "../../rpc/rpc.ts";
import { ofStoreError } from "../../rpc/terms/etcd-errors.ts";
import type { Failure } from "../../rpc/terms/failure.ts";
import type { Who } from "../../rpc/who.ts";
import { headerOf } from "../header.ts";
import { ETCD_VERSION } from "./maintenance-service.ts";

/** While the file is measured, an empty blob after this many slices tells the client that the server is alive. */
const SILENT_STEPS_MAX = 64;

type SnapshotBackend = Pick<Server, "identity" | "term" | "knowledge" | "replicaStatus" | "store">;

/**
 * A server without a coordinator sends its own state, as etcd's do: operators take snapshots to rescue a cluster that lost its quorum.
 * A call that requires a leader never gets a stale state, however short the outage.
 */
export function snapshotService(
  options: CallOptions & {
    readonly server: SnapshotBackend;
    readonly config: { readonly adminFrom: AdminFrom };
    readonly backups: BackupStreams;
  },
): readonly Rpc[] {
  const { server, config, backups } = options;
  const open = (): OpenBackup => {
    const view = server.store.openHistoryImage();
    return { view, messages: responsesOf(inEtcdFormat(view), view.revision, server) };
  };
  const snapshot = serverStream((_message, stream, who) => {
    backups.begin(stream, {
      who: { check: () => refusalOf(who, server, config.adminFrom), record: who.record.bind(who), logLimit: who.logLimit.bind(who) },
      deadline: deadlineOf(server, stream.deadlineMs(), config.requestTimeoutMs),
      policy: "needs-leader", // a read that has lost its coordinator ends soon, and the copy is made without it
      mayBeStale: () => who.policy !== "needs-leader" && server.replicaStatus().coordinator === null,
      open,
      ofFailure: ofStoreError,
    });
  });
  return [streaming(Maintenance.method.snapshot, { access: "copier", needs: "data", http: "/v3/maintenance/snapshot" }, snapshot)];
}

/** Judges by the state that is about to be copied: a user may have been added since the call passed the gate. */
function refusalOf(who: Who, server: SnapshotBackend, adminFrom: AdminFrom): Failure | undefined {
  const { isEnabled, users } = server.store.auth;
  const hasOpenSecrets = !isEnabled && users.size > 0;
  const refusal = hasOpenSecrets ? refusalOfSecrets("the password hashes of its users", who.caller, adminFrom) : undefined;
  if (refusal === undefined) {
    return who.check();
  }
  who.record(refusal.message);
  return { status: refusal.status, text: refusal.message, trailers: refusal.trailers };
}

/** `bytesLeft` is what follows of the file; undefined if that is not known yet. */
type Blob = { readonly bytes: Uint8Array; readonly bytesLeft?: number };
/** Each step is one slice of work. */
type Blobs = Generator<Blob | undefined, void>;

function* responsesOf(blobs: Blobs, revision: Revision, server: SnapshotBackend): Messages {
  const fields = { header: headerOf(server, revision), version: ETCD_VERSION };
  const checksum = sha256();
  let left = server.store.stats().dataBytes;
  for (const blob of blobs) {
    if (blob !== undefined) {
      checksum.update(blob.bytes);
      // An estimate must not reach 0, because some clients stop reading there.
      left = blob.bytesLeft ?? Math.max(1, left - blob.bytes.length);
    }
    yield blob && withBlob(encode(SnapshotResponseSchema, { ...fields, remainingBytes: BigInt(left) }), blob.bytes);
  }
  yield encode(SnapshotResponseSchema, { ...fields, blob: checksum.digest() });
}

/** Adds the blob to an encoded response. The codec would copy it twice, each time into new memory. */
function withBlob(response: Uint8Array, blob: Uint8Array): Uint8Array {
  const writer = new FieldWriter().begin(uncleared(response.length + FIELD_BYTES_MAX + blob.length));
  return writer.copy(response).slice(SnapshotResponseSchema.field.blob.number, blob).written();
}

function* inEtcdFormat(image: HistoryImage): Blobs {
  const measuring = exportStore(image);
  let step = measuring.next();
  for (let steps = 1; step.done !== true; steps++, step = measuring.next()) {
    yield steps % SILENT_STEPS_MAX === 0 ? { bytes: EMPTY_BYTES } : undefined;
  }
  let bytesLeft = step.value.bytes;
  for (const piece of step.value.pieces) {
    if (piece.length === 0) {
      yield;
    }
    for (let from = 0; from < piece.length; from += SNAPSHOT_CHUNK_BYTES) {
      const bytes = piece.subarray(from, from + SNAPSHOT_CHUNK_BYTES);
      bytesLeft -= bytes.length;
      yield { bytes, bytesLeft };
    }
  }
}
