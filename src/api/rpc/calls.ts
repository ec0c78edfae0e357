/** A unary call behind the gate, and the waiters through which a read or a write answers it exactly once. */

import { MICROS_A_MILLI } from "../../base/time.js";
import type { Responder, ServerStream } from "../../grpc/terms/service.js";
import type { Reply } from "../../kv/operations/reply.js";
import { LIMITS } from "../../server/config.js";
import type { ReadWaiter } from "../../server/requests/reads.js";
import type { StoreError } from "../../server/requests/store-error.js";
import type { Wait, WaitPolicy } from "../../server/requests/wait-policy.js";
import type { WriteWaiter } from "../../server/requests/write.js";
import type { Server } from "../../server/server.js";
import type { LongAnswer } from "./long/long-answer.js";
import type { Failure, Wording } from "./terms/failure.js";
import { type ApiError, ofKvError, ofStoreError, trailersOf } from "./terms/synod-errors.js";
import type { Who } from "./who.js";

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
export type Call = Wait & { readonly responder: Responder; readonly stream: number; readonly who: Who; readonly wording: Wording };

/** The handlers behind the gate. A unary one may throw a Refusal, which becomes the answer. */
export type RawHandler = (message: Uint8Array, call: Call) => void;
export type RawStreamHandler = (stream: ServerStream, who: Who) => void;

export const OWN_WORDING: Wording = { ofRefusal: ofKvError, ofFailure: ofStoreError };

class CallWaiter {
  readonly deadline: number;
  readonly policy: WaitPolicy | undefined;
  protected readonly responder: Responder;
  protected readonly stream: number;
  protected readonly wording: Wording;

  constructor({ deadline, policy, responder, stream, wording }: Call) {
    this.deadline = deadline;
    this.policy = policy;
    this.responder = responder;
    this.stream = stream;
    this.wording = wording;
  }

  isGone(): boolean {
    return !this.responder.isOpen(this.stream);
  }

  fail(error: StoreError): void {
    this.failWith(this.wording.ofFailure(error));
  }

  protected failWith({ status, text, trailers }: Failure): void {
    this.responder.fail(this.stream, status, text, trailers);
  }
}

/** A call that waits to read; `answer` must end it. */
export class ReadCall extends CallWaiter implements ReadWaiter {
  readonly answer: () => number;

  constructor(call: Call, answer: () => number) {
    super(call);
    this.answer = answer;
  }
}

/** A write that waits for its answer; `encode` makes the response, unless the reply is a refusal. */
export class WriteCall extends CallWaiter implements WriteWaiter {
  private readonly encode: (reply: Reply) => Uint8Array | LongAnswer;

  constructor(call: Call, encode: (reply: Reply) => Uint8Array | LongAnswer) {
    super(call);
    this.encode = encode;
  }

  get connection(): string {
    return this.responder.caller.address;
  }

  done(reply: Reply, isDoubtful = false): void {
    if (reply.kind === "error") {
      this.failWith(this.wording.ofRefusal(reply.error, isDoubtful));
    } else {
      const answer = this.encode(reply);
      answer instanceof Uint8Array ? this.responder.reply(this.stream, answer) : answer.reply(this.responder, this.stream);
    }
  }
}
