/** One unary call that did not come by gRPC: the same handlers answer it, and its outcome goes to a callback, exactly once. */
import type { Caller } from "../../grpc/caller.js";
import { EMPTY_METADATA, type Metadata } from "../../grpc/metadata.js";
import type { CancelReason, Outflow, Responder } from "../../grpc/service.js";
import type { GrpcStatus } from "../../grpc/status.js";
import type { Failure } from "../calls.js";
import { gather } from "../long/outflows.js";

/** The bytes of the response are valid until the callback returns. */
export type Outcome = Uint8Array | Failure;

export class UnaryCall implements Responder {
  readonly caller: Caller;
  /** Gets a long answer in place of `done`. By default it is read into memory, and is an outcome like any other. */
  onLong = (outflow: Outflow): void => gather(outflow, this.done, (status, text, trailers) => this.done({ status, text, trailers }));
  private readonly given: Metadata;
  private readonly done: (outcome: Outcome) => void;
  private readonly withinMs: number | undefined;
  private isWaiting = true;
  private onGone: (reason: CancelReason) => void = () => {};

  constructor(caller: Caller, metadata: Metadata, done: (outcome: Outcome) => void, withinMs?: number) {
    this.caller = caller;
    this.given = metadata;
    this.done = done;
    this.withinMs = withinMs;
  }

  get closed(): boolean {
    return !this.isWaiting;
  }

  /** Its client is gone. */
  cancel(): void {
    if (this.isWaiting) {
      this.isWaiting = false;
      this.onGone("disconnected");
    }
  }

  reply(_stream: number, message: Uint8Array): void {
    this.end(message);
  }

  replyLong(_stream: number, outflow: Outflow): void {
    if (this.isWaiting) {
      this.isWaiting = false;
      this.onLong(outflow);
    } else {
      outflow.close();
    }
  }

  fail(_stream: number, status: GrpcStatus, text: string, trailers: Metadata = EMPTY_METADATA): void {
    this.end({ status, text, trailers });
  }

  metadata(): Metadata {
    return this.isWaiting ? this.given : EMPTY_METADATA;
  }

  deadlineMs(): number | undefined {
    return this.withinMs;
  }

  onCancel(_stream: number, callback: (reason: CancelReason) => void): void {
    this.onGone = callback;
  }

  isOpen(): boolean {
    return this.isWaiting;
  }

  private end(outcome: Outcome): void {
    if (this.isWaiting) {
      this.isWaiting = false;
      this.done(outcome);
    }
  }
}
