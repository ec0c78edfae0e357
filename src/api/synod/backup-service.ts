/** Backup of synod.Admin: a finished file, in parts. It must include every write that was acknowledged before the call. */

import { FIELD_BYTES_MAX, FieldWriter } from "../../base/field-writer.ts";
import { sha256, uncleared } from "../../base/native.ts";
import { LONG_SLICE_UNITS } from "../../base/slices.ts";
import { MICROS_A_MILLI } from "../../base/time.ts";
import type { Server } from "../../core/server/server.ts";
import type { Backup } from "../../core/server/snapshots/backup.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { Admin, BackupPartSchema, BackupRequestSchema } from "../gen/admin_pb.ts";
import { REQUEST_MS_MAX } from "../rpc/calls.ts";
import { serverStream } from "../rpc/handlers.ts";
import type { BackupStreams, Messages, OpenBackup } from "../rpc/long/backup-streams.ts";
import { decodeOr, encode } from "../rpc/messages.ts";
import { type Rpc, streaming } from "../rpc/rpc.ts";
import { ofStoreError } from "../rpc/terms/synod-errors.ts";
import { type Here, targetProblem } from "./target.ts";

/** The public part of a Backup. */
export type BackupSource = Pick<Backup, keyof Backup>;

/** `waitMs`: the default timeout of the read that precedes the backup. */
export function backupService(
  server: Pick<Server, "nowMicros"> & { replicaStatus(): Here; openBackup(): BackupSource },
  backups: BackupStreams,
  waitMs: number,
): readonly Rpc[] {
  const backup = serverStream((message, stream, who) => {
    const request = decodeOr(BackupRequestSchema, message, null);
    if (request === null) {
      stream.end(GRPC_STATUS.INVALID_ARGUMENT, "The request is not a valid BackupRequest.");
      return;
    }
    const misdirected = targetProblem(server.replicaStatus(), request.target);
    if (misdirected !== null) {
      stream.end(misdirected.status, misdirected.text);
      return;
    }
    const deadline = server.nowMicros() + Math.min(Number(request.waitMs) || waitMs, REQUEST_MS_MAX) * MICROS_A_MILLI;
    const open = (): OpenBackup => {
      const view = server.openBackup();
      return { view, messages: fileOf(view) };
    };
    backups.begin(stream, { who, deadline, mayBeStale: () => false, open, ofFailure: ofStoreError });
  });
  return [streaming(Admin.method.backup, { access: "operator", needs: "caught-up" }, backup)];
}

function* fileOf(backup: BackupSource): Messages {
  const checksum = sha256();
  const partOf = (value: Uint8Array): Uint8Array => {
    checksum.update(value);
    // The codec would copy it twice, each time into new memory.
    return new FieldWriter()
      .begin(uncleared(FIELD_BYTES_MAX + value.length))
      .slice(BackupPartSchema.field.file.number, value)
      .written();
  };
  yield partOf(backup.fileHead());
  while (!backup.done) {
    const chunk = backup.next(LONG_SLICE_UNITS);
    yield chunk && partOf(chunk);
  }
  yield partOf(backup.fileEnd());
  yield encode(BackupPartSchema, { part: { case: "fileEnd", value: { slot: BigInt(backup.base.index), sha256: checksum.digest() } } });
}
