/** How calls of etcd's services begin and end, whatever they ask for. */

import { MalformedBytes } from "../../base/bytes.js";
import type { ServerStream } from "../../grpc/terms/service.js";
import { GRPC_STATUS } from "../../grpc/terms/status.js";
import type { ServerConfig } from "../../server/config.js";
import type { ReadWaiter } from "../../server/requests/reads.js";
import type { StoreError } from "../../server/requests/store-error.js";
import type { Patience } from "../../server/requests/wait-policy.js";
import type { Server } from "../../server/server.js";
import { type CallOf, deadlines, REQUEST_MS_MAX } from "./calls.js";
import { checkLapse, isProved } from "./lapse.js";
import { patienceOf } from "./patience.js";
import { ETCD_WORDING, Refusal } from "./terms/etcd-errors.js";
import type { Failure, Wording } from "./terms/failure.js";
import type { CallBy, RawHandler, RawStreamHandler, Who } from "./who.js";

export type CallOptions = {
  readonly server: Pick<Server, "nowMicros">;
  readonly config: Pick<ServerConfig, "maxRequestBytes" | "requestTimeoutMs">;
};

/** Serves one request, or throws a Refusal, which becomes the answer. */
export type Serve = (message: Uint8Array, call: CallBy) => void;

/**
 * Makes handlers of unary calls. Without a coordinator a call waits about requestTimeoutMs (patience.ts), since clients then try again.
 * Under a coordinator it waits as long as its client does: slow disks are no reason to give up.
 */
export function unaryHandlers(options: CallOptions): (serve: Serve) => RawHandler {
  const deadlineOf = deadlines(options.server, REQUEST_MS_MAX);
  return (serve) => (message, responder, stream, who) => {
    const patience = patienceOf(options, responder.metadata(stream), responder.deadlineMs(stream));
    const call = { responder, stream, who, deadline: deadlineOf(responder, stream), needsCoordinator: true, patience };
    try {
      serve(message, call);
    } catch (error) {
      fail(call, failureOf(error));
    }
  };
}

/**
 * Makes a handler of calls with one request and many answers. Further requests are dropped: if the stream were ended here, `serve` would
 * never hear of it, and would keep what it holds. The request may come long after the stream has opened, so the proof is checked again.
 */
export function serverStream(serve: (message: Uint8Array, stream: ServerStream, who: Who) => void): RawStreamHandler {
  return (stream, who) => {
    const wasProved = isProved(who);
    let isServed = false;
    stream.onMessage((message) => {
      if (!isServed) {
        isServed = true;
        const lapse = wasProved ? checkLapse(who, "start") : undefined;
        lapse === undefined ? answering(stream, () => serve(message, stream, who)) : stream.end(lapse.status, lapse.text, lapse.trailers);
      }
    });
  };
}

/** Runs `serve`; a Refusal that it throws ends the stream. */
export function answering(stream: ServerStream, serve: () => void): void {
  try {
    serve();
  } catch (error) {
    const { status, text, trailers } = failureOf(error);
    stream.end(status, text, trailers);
  }
}

/** Converts a handler's refusal or decoding error to a Failure. Anything else is a bug, and is rethrown. */
export function failureOf(error: unknown): Failure {
  if (error instanceof Refusal) {
    return error.failure;
  }
  if (error instanceof MalformedBytes) {
    return { status: GRPC_STATUS.INVALID_ARGUMENT, text: "The request is not a valid protobuf message of its type.", trailers: [] };
  }
  throw error;
}

export function fail({ responder, stream }: Pick<CallOf, "responder" | "stream">, { status, text, trailers }: Failure): void {
  responder.fail(stream, status, text, trailers);
}

/** A unary call that waits to read. */
export class ReadCall implements ReadWaiter {
  readonly deadline: number;
  readonly needsCoordinator: boolean;
  readonly patience: Patience | undefined;
  readonly answer: () => number;
  private readonly call: CallOf;
  private readonly wording: Wording;

  /** `answer`: see ReadWaiter; it must end the call. */
  constructor(call: CallOf, answer: () => number, wording: Wording = ETCD_WORDING) {
    this.deadline = call.deadline;
    this.needsCoordinator = call.needsCoordinator === true;
    this.wording = wording;
    this.patience = call.patience;
    this.call = call;
    this.answer = answer;
  }

  isGone(): boolean {
    return !this.call.responder.isOpen(this.call.stream);
  }

  fail(error: StoreError): void {
    fail(this.call, this.wording.ofFailure(error));
  }
}
