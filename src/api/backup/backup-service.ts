/** Backup of synod.Admin: a head, the chunks, an end. It must include every write that was acknowledged before the call. */

import { MICROS_A_MILLI } from "../../base/time.js";
import { Admin, BackupPartSchema, BackupRequestSchema } from "../../gen/admin_pb.js";
import { GRPC_STATUS } from "../../grpc/status.js";
import { encodeConfiguration } from "../../paxos/terms/configuration.js";
import { formatClusterId } from "../../paxos/terms/ids.js";
import type { Server } from "../../server/server.js";
import { REQUEST_MS_MAX } from "../calls.js";
import { ofStoreError } from "../errors.js";
import { decodeOr, encode } from "../messages.js";
import { type Rpc, streaming } from "../rpc.js";
import { type Here, targetProblem } from "../target.js";
import type { RawStreamHandler } from "../who.js";
import { type BackupSource, type BackupStreams, chunksOf, type Messages } from "./backup-streams.js";

/** `waitMs`: the default timeout of the read that precedes the backup. */
export function backupService(
  server: Pick<Server, "nowMicros"> & { replicaStatus(): Here },
  backups: BackupStreams,
  waitMs: number,
): readonly Rpc[] {
  const backup: RawStreamHandler = (stream, who) => {
    stream.onMessage((message) => {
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
      backups.begin(stream, { who, deadline, mayBeStale: false, open: () => backups.open(partsOf), ofFailure: ofStoreError });
    });
  };
  return [streaming(Admin.method.backup, { access: "operator" }, backup)];
}

function* partsOf(backup: BackupSource): Messages {
  const head = {
    clusterId: formatClusterId(backup.clusterId),
    lineage: BigInt(backup.lineage.number),
    slot: BigInt(backup.base.index),
    revision: BigInt(backup.revision),
    chain: backup.base.chain,
    stateHash: backup.base.stateHash,
    configuration: encodeConfiguration(backup.base.configuration),
  };
  yield encode(BackupPartSchema, { part: { case: "head", value: head } });
  yield* chunksOf(backup, (value) => encode(BackupPartSchema, { part: { case: "chunk", value } }));
  const { chunks, bytes, hash } = backup.end();
  yield encode(BackupPartSchema, { part: { case: "end", value: { chunks: BigInt(chunks), bytes: BigInt(bytes), hash } } });
}
