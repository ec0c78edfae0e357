/** One unary call that did not come by gRPC: the same handlers answer it, and its outcome goes to a callback, exactly once. */

import { gather } from "../../api/rpc/long/outflows.ts";
import type { Failure } from "../../api/rpc/terms/failure.ts";
import type { MethodCounts } from "../../grpc/terms/call-counts.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import { EMPTY_METADATA, type Metadata } from "../../grpc/terms/metadata.ts";
import type { CancelReason, Outflow, Responder, Tally } from "../../grpc/terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../grpc/terms/status.ts";
import { tallied } from "../../grpc/terms/tallied.ts";
import { NO_DEADLINE, TOO_LATE } from "./call-deadline.ts";
import type { Carrier } from "./request.ts";

/** The bytes of the response are valid until the callback returns. */
export type Outcome = Uint8Array | Failure;

export class UnaryCall implements Responder {
  readonly caller: Caller;
  tally: Tally | undefined;
  deadlineMs = NO_DEADLINE;
  /** Gets a long answer in place of `done`. By default it is read into memory, and is an outcome like any other. */
  onLong = (outflow: Outflow): void => gather(outflow, this.done, (status, text, trailers) => this.done({ status, text, trailers }));
  /** What carries the answer, if it goes to a client. */
  carrier: Pick<Carrier, "isTight"> | undefined;
  private readonly given: Metadata;
  private readonly done: (outcome: Outcome) => void;
  private readonly counts: MethodCounts | undefined;
  private readonly begunAt: number | undefined;
  private isWaiting = true;
  private onGone: (reason: CancelReason) => void = () => {};

  constructor(caller: Caller, metadata: Metadata, done: (outcome: Outcome) => void, counts?: MethodCounts) {
    this.caller = caller;
    this.given = metadata;
    this.done = done;
    this.counts = counts;
    this.begunAt = counts?.begin();
  }

  get closed(): boolean {
    return !this.isWaiting;
  }

  get isBehind(): boolean {
    return this.carrier?.isTight() === true;
  }

  /** Its client is gone. */
  cancel(): void {
    if (this.isWaiting) {
      this.finish(GRPC_STATUS.CANCELLED);
      this.onGone("disconnected");
    }
  }

  /** Its deadline has passed. */
  expire(): void {
    if (this.isWaiting) {
      this.end(TOO_LATE);
      this.onGone("deadline");
    }
  }

  reply(_stream: number, message: Uint8Array): void {
    this.end(message);
  }

  replyLong(_stream: number, outflow: Outflow): void {
    if (this.isWaiting) {
      this.finish(GRPC_STATUS.OK);
      this.onLong(tallied(outflow, this.tally));
    } else {
      outflow.close();
    }
  }

  fail(_stream: number, status: GrpcStatus, text: string, trailers: Metadata = EMPTY_METADATA): void {
    this.end({ status, text, trailers });
  }

  charge(_stream: number, tally: Tally): void {
    this.tally = tally;
  }

  metadata(): Metadata {
    return this.isWaiting ? this.given : EMPTY_METADATA;
  }

  onCancel(_stream: number, callback: (reason: CancelReason) => void): void {
    this.onGone = callback;
  }

  isOpen(): boolean {
    return this.isWaiting;
  }

  private end(outcome: Outcome): void {
    if (this.isWaiting) {
      this.tally?.sent(outcome instanceof Uint8Array ? outcome.length : 0);
      this.finish(outcome instanceof Uint8Array ? GRPC_STATUS.OK : outcome.status);
      this.done(outcome);
    }
  }

  private finish(status: GrpcStatus): void {
    this.isWaiting = false;
    this.counts?.end(status, this.begunAt);
    this.tally?.end(status);
  }
}
