/** The deadlines of calls, and the adapter through which a write answers its call exactly once. */

import { MICROS_A_MILLI } from "../../base/time.js";
import type { Responder } from "../../grpc/terms/service.js";
import type { Reply } from "../../kv/operations/reply.js";
import { LIMITS } from "../../server/config.js";
import type { StoreError } from "../../server/requests/store-error.js";
import type { CutOffWaiter, Patience } from "../../server/requests/wait-policy.js";
import type { WriteWaiter } from "../../server/requests/write.js";
import type { Server } from "../../server/server.js";
import type { LongAnswer } from "./long/long-answer.js";
import type { Failure, Wording } from "./terms/failure.js";
import { type ApiError, OUTCOME_TRAILERS, ofKvError, ofStoreError } from "./terms/synod-errors.js";

/** We time out this share ahead of the client's deadline, up to the maximum below, so that the client still hears the reason. */
const ANSWER_AHEAD_SHARE = 0.1;
const ANSWER_AHEAD_MS_MAX = 100;
/** The longest that a request may stay queued, whatever its deadline. It equals the largest configurable request timeout. */
export const REQUEST_MS_MAX = LIMITS.requestTimeoutMs.max;

/** When a request must be answered, on the server's clock. */
export function deadlines(
  server: Pick<Server, "nowMicros">,
  requestTimeoutMs: number,
): (responder: Pick<Responder, "deadlineMs">, stream: number) => number {
  return (responder, stream) => {
    const given = responder.deadlineMs(stream);
    const asked = given === undefined ? requestTimeoutMs : given - Math.min(ANSWER_AHEAD_MS_MAX, given * ANSWER_AHEAD_SHARE);
    const millis = Math.min(asked, REQUEST_MS_MAX);
    return server.nowMicros() + Math.floor(millis * MICROS_A_MILLI);
  };
}

/** Refuses a write before it reaches the server. */
export function refuseWrite({ status, text }: ApiError, responder: Responder, stream: number): void {
  responder.fail(stream, status, text, OUTCOME_TRAILERS["not-applied"]);
}

export type CallOf = CutOffWaiter & {
  readonly responder: Responder;
  readonly stream: number;
  readonly deadline: number;
};

export const OWN_WORDING: Wording = {
  ofRefusal: (error, isDoubtful) => {
    const { status, text, outcome } = ofKvError(error, isDoubtful);
    return { status, text, trailers: OUTCOME_TRAILERS[outcome] };
  },
  ofFailure: (error) => ({ ...ofStoreError(error), trailers: OUTCOME_TRAILERS[error.outcome] }),
};

/** A write that waits for its answer; `encode` makes the response, unless the reply is a refusal. */
export class WriteCall implements WriteWaiter {
  readonly deadline: number;
  readonly needsCoordinator: boolean;
  readonly patience: Patience | undefined;
  private readonly responder: Responder;
  private readonly stream: number;
  private readonly encode: (reply: Reply) => Uint8Array | LongAnswer;
  private readonly wording: Wording;

  constructor(
    { responder, stream, deadline, needsCoordinator = false, patience }: CallOf,
    encode: (reply: Reply) => Uint8Array | LongAnswer,
    wording: Wording = OWN_WORDING,
  ) {
    this.deadline = deadline;
    this.needsCoordinator = needsCoordinator;
    this.patience = patience;
    this.responder = responder;
    this.stream = stream;
    this.encode = encode;
    this.wording = wording;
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

  isGone(): boolean {
    return !this.responder.isOpen(this.stream);
  }

  fail(error: StoreError): void {
    this.failWith(this.wording.ofFailure(error));
  }

  private failWith({ status, text, trailers }: Failure): void {
    this.responder.fail(this.stream, status, text, trailers);
  }
}
