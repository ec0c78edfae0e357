/** A unary call behind the gate, and the waiters through which a read or a write answers it exactly once. */

import { MICROS_A_MILLI } from "../../base/time.ts";
import type { Reply } from "../../core/kv/operations/reply.ts";
import type { ReadWaiter } from "../../core/server/requests/reads.ts";
import type { WriteWaiter } from "../../core/server/requests/write.ts";
import type { Server } from "../../core/server/server.ts";
import { LIMITS } from "../../core/server/terms/config.ts";
import type { StoreError } from "../../core/server/terms/store-error.ts";
import type { Wait, WaitPolicy } from "../../core/server/terms/wait-policy.ts";
import type { Responder, ServerStream } from "../../grpc/terms/service.ts";
import type { Micros } from "../../paxos/terms/ids.ts";
import type { Asked } from "./client-log.ts";
import type { LongAnswer } from "./long/long-answer.ts";
import type { Failure, Wording } from "./terms/failure.ts";
import { type ApiError, ofKvError, ofStoreError, trailersOf } from "./terms/synod-errors.ts";
import type { Who } from "./who.ts";

/** We time out this share ahead of the client's deadline, up to the maximum below, so that the client still hears the reason. */
const ANSWER_AHEAD_SHARE = 0.1;
const ANSWER_AHEAD_MS_MAX = 100;
/** The longest that a request may stay queued, whatever its deadline. It equals the largest configurable request timeout. */
export const REQUEST_MS_MAX = LIMITS.requestTimeoutMs.max;

/** When a request must be answered, on the server's clock. `givenMs` is what remains of its client's deadline, if it has one. */
export function deadlineOf(server: Pick<Server, "nowMicros">, givenMs: number | undefined, defaultMs: number): number {
  const asked = givenMs === undefined ? defaultMs : givenMs - Math.min(ANSWER_AHEAD_MS_MAX, givenMs * ANSWER_AHEAD_SHARE);
  return server.nowMicros() + Math.floor(Math.min(asked, REQUEST_MS_MAX) * MICROS_A_MILLI);
}

/** Refuses a write before it reaches the server. */
export function refuseWrite({ status, text, code }: ApiError, { responder, stream }: Call): void {
  responder.fail(stream, status, text, trailersOf("not-applied", code));
}

/** A unary call that has not ended yet. */
export type Call = Wait & {
  readonly responder: Responder;
  readonly stream: number;
  readonly who: Who;
  readonly wording: Wording;
  readonly begunAt: Micros;
};

/** The handlers behind the gate. A unary one may throw a Refusal, which becomes the answer. */
export type RawHandler = (message: Uint8Array, call: Call) => void;
export type RawStreamHandler = (stream: ServerStream, who: Who) => void;

export const OWN_WORDING: Wording = { ofRefusal: ofKvError, ofFailure: ofStoreError };

class CallWaiter {
  readonly deadline: number;
  readonly policy: WaitPolicy | undefined;
  protected readonly call: Call;

  constructor(call: Call) {
    this.deadline = call.deadline;
    this.policy = call.policy;
    this.call = call;
  }

  isGone(): boolean {
    return !this.call.responder.isOpen(this.call.stream);
  }

  fail(error: StoreError): void {
    this.failWith(this.call.wording.ofFailure(error));
  }

  protected failWith({ status, text, trailers }: Failure): void {
    this.call.responder.fail(this.call.stream, status, text, trailers);
  }
}

/** A call that waits to read `keys`. `respond` must end it, and gives the bytes of its answer; 0 for a failure or a long answer. */
export class ReadCall extends CallWaiter implements ReadWaiter {
  readonly requestBytes: number;
  private readonly respond: () => number;
  private readonly keys: Asked;

  constructor(call: Call, respond: () => number, keys?: Asked, requestBytes = 0) {
    super(call);
    this.requestBytes = requestBytes;
    this.respond = respond;
    this.keys = keys;
  }

  answer(): number {
    const bytes = this.respond();
    if (bytes > 0) {
      this.call.who.logIfSlow(this.call.begunAt, this.keys, bytes);
    }
    return bytes;
  }
}

/** A write that waits for its answer; `encode` makes the response, unless the reply is a refusal. */
export class WriteCall extends CallWaiter implements WriteWaiter {
  private readonly encode: (reply: Reply, call: Call) => Uint8Array | LongAnswer;

  constructor(call: Call, encode: WriteCall["encode"]) {
    super(call);
    this.encode = encode;
  }

  get connection(): string {
    return this.call.responder.caller.address;
  }

  done(reply: Reply, isDoubtful = false, encoded?: Uint8Array): void {
    const { call } = this;
    if (reply.kind === "error") {
      this.failWith(call.wording.ofRefusal(reply.error, isDoubtful));
      return;
    }
    const answer = this.encode(reply, call);
    if (answer instanceof Uint8Array) {
      call.responder.reply(call.stream, answer);
      call.who.logIfSlow(call.begunAt, encoded, answer.length);
    } else {
      answer.ofWrite().loggedFor(call, encoded).reply(call.responder, call.stream);
    }
  }
}
