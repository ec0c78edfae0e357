/**
 * Snapshot of etcd's Maintenance service. Its blobs add up to a backup file that `synod restore` reads, followed by the SHA-256 that
 * etcd's clients expect. The file is not in etcd's format.
 */

import { createHash } from "node:crypto";
import { Maintenance, SnapshotResponseSchema } from "../../../gen/etcd/rpc_pb.js";
import type { Server } from "../../../server/server.js";
import { type BackupSource, type BackupStreams, chunksOf, type Messages } from "../../backup/backup-streams.js";
import { deadlines } from "../../calls.js";
import { encode } from "../../messages.js";
import { type Rpc, streaming } from "../../rpc.js";
import { type CallOptions, serverStream } from "../calls.js";
import { ofStoreError } from "../errors.js";
import { headerOf } from "../header.js";
import { ETCD_VERSION } from "./maintenance-service.js";

/** etcd's clients refuse a file unless its size without the checksum is a multiple of this. */
const SECTOR_BYTES = 512;

type SnapshotBackend = Pick<Server, "identity" | "replicaStatus" | "store">;

/** A server without a coordinator sends its own state, as etcd's do: operators take snapshots to rescue a cluster that lost its quorum. */
export function snapshotService(
  options: CallOptions & { readonly server: SnapshotBackend; readonly backups: BackupStreams },
): readonly Rpc[] {
  const { server, config, backups } = options;
  const deadlineOf = deadlines(server, config.requestTimeoutMs);
  const snapshot = serverStream((_message, stream, who) => {
    const { coordinator, decided } = server.replicaStatus();
    // A server that has just joined, or still replays its log, would send a valid file that lacks the data.
    const hasState = decided > 0 && server.store.appliedSlot >= decided;
    backups.begin(stream, {
      who,
      deadline: deadlineOf(stream, 0),
      mayBeStale: coordinator === null && hasState,
      messagesOf: (backup) => responsesOf(backup, server),
      ofFailure: ofStoreError,
    });
  });
  return [streaming(Maintenance.method.snapshot, { access: "admin", http: "/v3/maintenance/snapshot" }, snapshot)];
}

function* responsesOf(backup: BackupSource, server: SnapshotBackend): Messages {
  const fields = { header: headerOf(server, backup.revision), version: ETCD_VERSION };
  const checksum = createHash("sha256");
  let bytesLeft = server.store.stats().dataBytes;
  const part = (blob: Uint8Array, isLast = false): Uint8Array => {
    checksum.update(blob);
    // The size is an estimate. It must not reach 0 early, because some clients stop reading there.
    bytesLeft = isLast ? 0 : Math.max(1, bytesLeft - blob.length);
    return encode(SnapshotResponseSchema, { ...fields, blob, remainingBytes: BigInt(bytesLeft) });
  };
  yield part(backup.fileHead());
  yield* chunksOf(backup, part);
  yield part(backup.fileEnd(SECTOR_BYTES), true);
  yield encode(SnapshotResponseSchema, { ...fields, blob: checksum.digest() });
}
