/**
 * The unary calls of one connection that have their requests and wait for an answer. On the hot path: a call is a number and the shared
 * meaning of its header block. Each ends once, and is counted then.
 */
import type { CallPace } from "./call-pace.ts";
import type { Deadlines } from "./deadlines.ts";
import type { Intake } from "./intake.ts";
import { type RequestHead, requestMetadata } from "./request.ts";
import { EMPTY_METADATA, type Metadata } from "./terms/metadata.ts";
import type { CancelReason, Tally } from "./terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "./terms/status.ts";

type OnCancel = (reason: CancelReason) => void;

export class OpenCalls {
  /** The tally that was charged last. */
  lastTally: Tally | undefined;
  /** Nearly every connection has one tally for all calls. Only calls with another one need an entry. */
  private usualTally: Tally | undefined;
  private readonly otherTallies = new Map<number, Tally>();
  private readonly heads = new Map<number, RequestHead>();
  /** Empty unless calls are timed. */
  private readonly begunAt = new Map<number, number>();
  private readonly cancels = new Map<number, OnCancel>();
  private readonly deadlines: Deadlines;
  private readonly intake: Intake;
  private readonly pace: CallPace;

  /** These are shared by all calls of the connection. A call is removed from them when it ends here. */
  constructor(deadlines: Deadlines, intake: Intake, pace: CallPace) {
    this.pace = pace;
    this.intake = intake;
    this.deadlines = deadlines;
  }

  get size(): number {
    return this.heads.size;
  }

  has(stream: number): boolean {
    return this.heads.has(stream);
  }

  streams(): Iterable<number> {
    return this.heads.keys();
  }

  metadata(stream: number): Metadata {
    const head = this.heads.get(stream);
    return head === undefined ? EMPTY_METADATA : requestMetadata(head);
  }

  headOf(stream: number): RequestHead | undefined {
    return this.heads.get(stream);
  }

  /** The call has its whole request. True if its handler may get it now; otherwise it waits in the pace. */
  begin(stream: number, head: RequestHead, request: Uint8Array): boolean {
    this.heads.set(stream, head);
    const now = head.counts.begin();
    if (now !== undefined) {
      this.begunAt.set(stream, now);
    }
    return head.isUrgent || this.pace.enters(stream, request);
  }

  charge(stream: number, tally: Tally): void {
    this.lastTally = tally;
    if (this.otherTallies.size === this.heads.size - 1) {
      this.usualTally = tally; // no open call has the former one
    } else if (tally !== this.usualTally) {
      this.otherTallies.set(stream, tally);
    }
  }

  /** Fetch it before ending the call. */
  tallyOf(stream: number): Tally | undefined {
    return this.otherTallies.size === 0 ? this.usualTally : (this.otherTallies.get(stream) ?? this.usualTally);
  }

  /** False where the call has ended before. `bytes` is the size of its answer. */
  end(stream: number, status: GrpcStatus, bytes = 0): boolean {
    const head = this.heads.get(stream);
    if (head === undefined) {
      return false;
    }
    this.heads.delete(stream);
    if (this.begunAt.size === 0) {
      head.counts.end(status);
    } else {
      head.counts.end(status, this.begunAt.get(stream));
      this.begunAt.delete(stream);
    }
    const tally = this.tallyOf(stream);
    tally?.sent(bytes);
    tally?.end(status);
    if (this.otherTallies.size > 0) {
      this.otherTallies.delete(stream);
    }
    this.deadlines.delete(stream);
    this.intake.leave(stream);
    if (!head.isUrgent) {
      this.pace.leave(stream);
    }
    if (this.cancels.size > 0) {
      this.cancels.delete(stream);
    }
    return true;
  }

  onCancel(stream: number, callback: OnCancel): void {
    if (this.heads.has(stream)) {
      this.cancels.set(stream, callback);
    }
  }

  /** The call's cancel callback. Fetch it before ending the call. */
  cancelOf(stream: number): OnCancel | undefined {
    return this.cancels.get(stream);
  }

  /** Ends all calls because the connection is gone. Returns their cancel callbacks. */
  clear(): readonly OnCancel[] {
    const callbacks = [...this.cancels.values()];
    for (const [stream, { counts }] of this.heads) {
      counts.end(GRPC_STATUS.CANCELLED, this.begunAt.get(stream));
      this.tallyOf(stream)?.end(GRPC_STATUS.CANCELLED);
    }
    this.otherTallies.clear();
    this.heads.clear();
    this.pace.clear();
    this.begunAt.clear();
    this.cancels.clear();
    return callbacks;
  }
}
