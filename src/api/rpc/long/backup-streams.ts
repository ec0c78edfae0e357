/**
 * Streams the whole state, in slices between the requests, as fast as its client takes it. Each API gives it the form of its messages.
 * A server runs one backup at a time, since each delays the reclaiming of memory. A backup whose client has stopped reading
 * is ended once it is in the way of another or of writes. Any other is ended only as the last resort of a server that is short of memory.
 */

import type { KvStore } from "../../../core/kv/kv-store.ts";
import type { TimerHandle } from "../../../core/ports/clock.ts";
import type { ReadWaiter } from "../../../core/server/requests/reads.ts";
import type { Server } from "../../../core/server/server.ts";
import type { Backup } from "../../../core/server/snapshots/backup.ts";
import type { StoreError } from "../../../core/server/terms/store-error.ts";
import type { Wait, WaitPolicy } from "../../../core/server/terms/wait-policy.ts";
import type { Metadata } from "../../../grpc/terms/metadata.ts";
import type { ServerStream } from "../../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { ApiError } from "../terms/synod-errors.ts";
import type { Who } from "../who.ts";

const PAUSE_MS = 1;
/** How often a waiting backup checks whether it is its turn. */
const TURN_POLL_MS = 50;
/** A client that reads nothing for this long has stopped reading. It may still be uploading what it has read. */
const STALL_MS = 30_000;
/** How often a stalled backup checks whether writes wait for it. */
const STALL_POLL_MS = 1000;
const STALLED = "The backup was aborted: its client stopped reading";
const ABORTED = "The backup was aborted.";

/** The part of a server that backups use. */
export type BackupServer = Pick<Server, "read" | "readStale" | "clock" | "nowMicros"> & {
  readonly store: Pick<KvStore, "busy">;
  expectGarbage?(): void;
  readonly isShortOfMemory?: boolean;
};
/** Each step is one slice of work, and yields a message if one is ready. */
export type Messages = Generator<Uint8Array | undefined, void>;

export type OpenBackup = { readonly view: Pick<Backup, "revision" | "pin" | "close">; readonly messages: Messages };

/** One client's request, and how its API answers. The wait is that of the read that precedes the backup. */
export type BackupOrder = Wait & {
  readonly who: Pick<Who, "check" | "record" | "logLimit">;
  /** Whether the backup may lack acknowledged writes. It then needs no quorum. */
  readonly mayBeStale: () => boolean;
  /** Takes a view of the state, which is between two batches. */
  readonly open: () => OpenBackup;
  readonly ofFailure: (error: StoreError) => ApiError & { readonly trailers?: Metadata };
};

/** The backups of one server. */
export class BackupStreams {
  readonly server: BackupServer;
  readonly stallMs: number;
  /** The last call that began to send. One that still waits for a quorum holds up no other. */
  newest: BackupCall | undefined;

  /** `stallMs` is shorter in tests only. */
  constructor(server: BackupServer, stallMs: number = STALL_MS) {
    this.server = server;
    this.stallMs = stallMs;
  }

  /** Sends a backup on `stream` and ends it. */
  begin(stream: ServerStream, order: BackupOrder): void {
    new BackupCall(this, stream, order).read();
  }

  get isSending(): boolean {
    return this.newest?.isGone() === false;
  }
}

class BackupCall implements ReadWaiter {
  readonly deadline: Micros;
  readonly policy: WaitPolicy | undefined;
  private readonly streams: BackupStreams;
  private readonly stream: ServerStream;
  private readonly order: BackupOrder;
  private open: OpenBackup | undefined;
  /** A message that the stream would not take yet. */
  private held: Uint8Array | undefined;
  private timer: TimerHandle | undefined;
  private ended = false;
  private isStale = false;
  private isStalled = false;
  private turnDeadline: Micros | undefined;

  constructor(streams: BackupStreams, stream: ServerStream, order: BackupOrder) {
    this.streams = streams;
    this.stream = stream;
    this.order = order;
    this.deadline = order.deadline;
    this.policy = order.policy;
    stream.onCancel(() => this.finish());
    stream.onDrain(() => this.step());
  }

  read(): void {
    const { server } = this.streams;
    this.isStale = this.order.mayBeStale();
    if (this.streams.newest?.isStalled === true) {
      this.streams.newest.giveUp(`${STALLED}, and another backup was asked for.`);
    }
    if (this.streams.isSending) {
      this.awaitTurn();
    } else if (this.isStale) {
      this.after(PAUSE_MS, () => server.readStale(this)); // it answers at once, so a busy store needs the pause
    } else {
      server.read(this);
    }
  }

  isGone(): boolean {
    return this.ended;
  }

  fail(error: StoreError): void {
    if (!this.ended && !this.isStale && (error.code === "unavailable" || error.code === "no-leader") && this.order.mayBeStale()) {
      this.read(); // the quorum was lost during the read
      return;
    }
    const { status, text, trailers } = this.order.ofFailure(error);
    this.stream.end(status, text, trailers);
    this.finish();
  }

  answer(): void {
    const { server } = this.streams;
    if (this.ended) {
      return;
    }
    const refused = this.order.who.check();
    if (refused !== undefined) {
      this.stream.end(refused.status, refused.text, refused.trailers);
      this.finish();
    } else if (server.store.busy || this.streams.isSending) {
      this.read(); // in the middle of a large batch there is no state to copy
    } else {
      this.streams.newest = this;
      this.open = this.order.open();
      this.open.view.pin.reader = { kind: "backup", end: (why) => this.giveUp(`${ABORTED} ${why}`) };
      this.order.who.record("ok", { revision: this.open.view.revision });
      this.step();
    }
  }

  /** Waits for half of the remaining time, which leaves the rest for the read. */
  private awaitTurn(): void {
    const now = this.streams.server.nowMicros();
    this.turnDeadline ??= (now + this.deadline) / 2;
    if (now < this.turnDeadline) {
      this.after(TURN_POLL_MS, () => this.read());
    } else {
      this.stream.end(GRPC_STATUS.RESOURCE_EXHAUSTED, "Another backup of this server is under way: wait for it, or ask another server.");
      this.finish();
    }
  }

  /** Continues after the rest of the server has had its turn. While a message is held, waits for a drain or the stall timeout instead. */
  private step(): void {
    const { open, held, stream } = this;
    if (open === undefined) {
      return;
    }
    this.streams.server.expectGarbage?.();
    const next = held === undefined ? open.messages.next() : ({ done: false, value: held } as const);
    if (next.done === true || stream.closed) {
      stream.end();
      this.finish();
    } else if (next.value === undefined || stream.send(next.value)) {
      this.held = undefined;
      this.isStalled = false;
      this.after(PAUSE_MS, () => this.step());
    } else {
      this.held = next.value;
      this.after(this.streams.stallMs, () => this.stall());
    }
  }

  private stall(): void {
    this.isStalled = true;
    if (this.streams.server.isShortOfMemory === true) {
      this.giveUp(`${STALLED}, and this server is short of memory.`);
    } else {
      this.after(STALL_POLL_MS, () => this.stall());
    }
  }

  private after(ms: number, work: () => void): void {
    this.timer?.cancel();
    this.timer = this.streams.server.clock.after(ms, work);
  }

  private giveUp(text: string): void {
    this.order.who.logLimit(text);
    this.stream.end(GRPC_STATUS.ABORTED, text);
    this.finish();
  }

  private finish(): void {
    this.ended = true;
    this.isStalled = false;
    this.timer?.cancel();
    this.open?.view.close();
    this.open = undefined;
    this.held = undefined;
  }
}
