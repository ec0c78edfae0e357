/**
 * Backup of synod.Admin: the whole state as a stream, in slices between the requests, as fast as its client takes it.
 * A server runs one backup at a time, since each delays the reclaiming of memory. A backup whose client stops reading is ended.
 */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { MICROS_A_MILLI } from "../base/time.js";
import {
  BackupEndSchema,
  BackupHeadSchema,
  type BackupPart,
  BackupPartSchema,
  type BackupRequest,
  BackupRequestSchema,
} from "../gen/admin_pb.js";
import type { ServerStream, StreamHandler } from "../grpc/service.js";
import { GRPC_STATUS } from "../grpc/status.js";
import type { KvStore } from "../kv/kv-store.js";
import { encodeConfiguration } from "../paxos/terms/configuration.js";
import { formatClusterId, type Micros } from "../paxos/terms/ids.js";
import type { ReadWaiter } from "../server/requests/reads.js";
import type { StoreError } from "../server/requests/store-error.js";
import type { Server } from "../server/server.js";
import type { Backup } from "../server/upkeep/backup.js";
import { REQUEST_MS_MAX } from "./calls.js";
import { ofStoreError } from "./errors.js";
import { type Here, targetProblem } from "./target.js";

/** Work on one backup in one turn, in the state machine's units of about a microsecond, and the pause after it, ms. */
const SLICE_UNITS = 1500;
const PAUSE_MS = 1;
/** A backup is ended if its client reads nothing for this long, ms. */
export const BACKUP_STALL_MS = 30_000;

type BackupSource = Pick<Backup, "base" | "revision" | "clusterId" | "lineage" | "done" | "next" | "end" | "close">;
export type BackupServer = Pick<Server, "read" | "nowMicros"> & {
  readonly store: Pick<KvStore, "busy">;
  openBackup(): BackupSource;
  replicaStatus(): Here;
};

/** `waitMs`: the default timeout of the read that precedes the backup. `stallMs` is shorter in tests only. */
export function backupHandler(server: BackupServer, waitMs: number, stallMs: number = BACKUP_STALL_MS): StreamHandler {
  let running: BackupCall | null = null;
  const begin = (stream: ServerStream, asked: number): void => {
    if (running !== null) {
      stream.end(GRPC_STATUS.RESOURCE_EXHAUSTED, "Another backup of this server is under way: wait for it, or ask another server.");
      return;
    }
    const call = new BackupCall(server, stream, {
      deadline: server.nowMicros() + Math.min(asked === 0 ? waitMs : asked, REQUEST_MS_MAX) * MICROS_A_MILLI,
      stallMs,
      onEnd: () => {
        running = null;
      },
    });
    running = call;
    server.read(call);
  };
  return (stream) => {
    stream.onMessage((message) => {
      const request = decoded(message);
      if (request === null) {
        stream.end(GRPC_STATUS.INVALID_ARGUMENT, "The request is not a valid BackupRequest.");
        return;
      }
      const misdirected = targetProblem(server.replicaStatus(), request.target);
      if (misdirected === null) {
        begin(stream, Number(request.waitMs));
      } else {
        stream.end(misdirected.status, misdirected.text);
      }
    });
  };
}

function decoded(message: Uint8Array): BackupRequest | null {
  try {
    return fromBinary(BackupRequestSchema, message);
  } catch {
    return null;
  }
}

type Bounds = { readonly deadline: Micros; readonly stallMs: number; readonly onEnd: () => void };

class BackupCall implements ReadWaiter {
  readonly deadline: Micros;
  private readonly server: BackupServer;
  private readonly stream: ServerStream;
  private readonly bounds: Bounds;
  private backup: BackupSource | null = null;
  /** A part that the stream would not take yet. */
  private held: Uint8Array | null = null;
  private timer: NodeJS.Timeout | null = null;
  private saidEnd = false;
  private ended = false;

  constructor(server: BackupServer, stream: ServerStream, bounds: Bounds) {
    this.server = server;
    this.stream = stream;
    this.bounds = bounds;
    this.deadline = bounds.deadline;
    stream.onCancel(() => this.finish());
    stream.onDrain(() => this.go());
  }

  isGone(): boolean {
    return this.ended;
  }

  fail(error: StoreError): void {
    const { status, text } = ofStoreError(error);
    this.stream.end(status, text);
    this.finish();
  }

  answer(): number {
    this.begin();
    return 0; // the rest leaves in slices of its own
  }

  private begin(): void {
    if (this.ended) {
      return;
    }
    if (this.server.store.busy) {
      this.server.read(this); // in the middle of a large batch there is no state to copy
      return;
    }
    const backup = this.server.openBackup();
    this.backup = backup;
    this.send({
      case: "head",
      value: create(BackupHeadSchema, {
        clusterId: formatClusterId(backup.clusterId),
        lineage: BigInt(backup.lineage.number),
        slot: BigInt(backup.base.index),
        revision: BigInt(backup.revision),
        chain: backup.base.chain,
        stateHash: backup.base.stateHash,
        configuration: encodeConfiguration(backup.base.configuration),
      }),
    });
    this.later();
  }

  /** Continues after the rest of the server has had its turn. While a part is held, waits for a drain or the stall timeout instead. */
  private later(): void {
    clearTimeout(this.timer ?? undefined);
    this.timer = this.held === null ? setTimeout(() => this.go(), PAUSE_MS) : setTimeout(() => this.giveUp(), this.bounds.stallMs);
  }

  private go(): void {
    const { backup, held, stream } = this;
    if (this.ended || backup === null) {
      return;
    }
    if (stream.closed) {
      this.finish();
      return;
    }
    if (held !== null) {
      this.held = stream.send(held) ? null : held;
    } else if (this.saidEnd) {
      stream.end();
      this.finish();
      return;
    } else if (backup.done) {
      const { chunks, bytes, hash } = backup.end();
      this.saidEnd = true;
      this.send({ case: "end", value: create(BackupEndSchema, { chunks: BigInt(chunks), bytes: BigInt(bytes), hash }) });
    } else {
      const chunk = backup.next(SLICE_UNITS);
      if (chunk !== undefined) {
        this.send({ case: "chunk", value: chunk });
      }
    }
    this.later();
  }

  /** Sends a part, or holds it until there is room. */
  private send(part: BackupPart["part"]): void {
    const message = toBinary(BackupPartSchema, create(BackupPartSchema, { part }));
    this.held = this.stream.send(message) ? null : message;
  }

  private giveUp(): void {
    this.stream.end(GRPC_STATUS.ABORTED, "The backup was aborted: its client stopped reading.");
    this.finish();
  }

  private finish(): void {
    if (!this.ended) {
      this.ended = true;
      clearTimeout(this.timer ?? undefined);
      this.backup?.close();
      this.backup = null;
      this.bounds.onEnd();
    }
  }
}
