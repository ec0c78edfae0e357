/** Backup of synod.Admin: a head, the chunks and an end, or a finished file. It must include every write that was acknowledged before the call. */

import { LEVEL_MIN } from "../../base/levels.js";
import { sha256 } from "../../base/native.js";
import { MICROS_A_MILLI } from "../../base/time.js";
import type { Server } from "../../core/server/server.js";
import { GRPC_STATUS } from "../../grpc/terms/status.js";
import { atLevel, type Configuration, encodeConfiguration, levelOf } from "../../paxos/terms/configuration.js";
import { formatClusterId } from "../../paxos/terms/ids.js";
import { Admin, BackupPartSchema, BackupRequestSchema } from "../gen/admin_pb.js";
import { REQUEST_MS_MAX } from "../rpc/calls.js";
import { serverStream } from "../rpc/handlers.js";
import { type BackupSource, type BackupStreams, chunksOf, type Messages } from "../rpc/long/backup-streams.js";
import { decodeOr, encode } from "../rpc/messages.js";
import { type Rpc, streaming } from "../rpc/rpc.js";
import { ofStoreError } from "../rpc/terms/synod-errors.js";
import { type Here, targetProblem } from "./target.js";

/** `waitMs`: the default timeout of the read that precedes the backup. */
export function backupService(
  server: Pick<Server, "nowMicros"> & { replicaStatus(): Here },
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
    const withBeats = request.levelMax !== 0; // the commands of 0.1 and 0.2 could not read them
    const open = () => backups.open((source) => messagesFor(request.levelMax, source), withBeats);
    backups.begin(stream, { who, deadline, mayBeStale: () => false, open, ofFailure: ofStoreError });
  });
  return [streaming(Admin.method.backup, { access: "operator", needs: "caught-up" }, backup)];
}

function messagesFor(levelMax: number, backup: BackupSource): Messages {
  const { configuration } = backup.base;
  if (levelMax !== 0) {
    return levelMax < levelOf(configuration) ? fileOf(backup) : partsOf(backup, configuration);
  }
  // The commands of 0.1 and 0.2 send the same request, and each fails on a level above its own. An origin needs the second level.
  const { level: _, ...unlevelled } = configuration;
  return partsOf(backup, atLevel(unlevelled, Math.max(backup.levelMin, LEVEL_MIN + Number(configuration.origin !== undefined))));
}

function* fileOf(backup: BackupSource): Messages {
  const checksum = sha256();
  const partOf = (value: Uint8Array): Uint8Array => {
    checksum.update(value);
    return encode(BackupPartSchema, { part: { case: "file", value } });
  };
  yield partOf(backup.fileHead());
  yield* chunksOf(backup, partOf);
  yield partOf(backup.fileEnd(1));
  yield encode(BackupPartSchema, { part: { case: "fileEnd", value: { slot: BigInt(backup.base.index), sha256: checksum.digest() } } });
}

function* partsOf(backup: BackupSource, configuration: Configuration): Messages {
  const head = {
    clusterId: formatClusterId(backup.clusterId),
    lineage: BigInt(backup.lineage.number),
    slot: BigInt(backup.base.index),
    revision: BigInt(backup.revision),
    chain: backup.base.chain,
    stateHash: backup.base.stateHash,
    configuration: encodeConfiguration(configuration),
  };
  yield encode(BackupPartSchema, { part: { case: "head", value: head } });
  yield* chunksOf(backup, (value) => encode(BackupPartSchema, { part: { case: "chunk", value } }));
  const { chunks, bytes, hash } = backup.end();
  yield encode(BackupPartSchema, { part: { case: "end", value: { chunks: BigInt(chunks), bytes: BigInt(bytes), hash } } });
}
