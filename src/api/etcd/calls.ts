/** How calls of etcd's services begin and end, whatever they ask for. */

import { MalformedBytes } from "../../base/bytes.js";
import type { ServerStream } from "../../grpc/service.js";
import { GRPC_STATUS } from "../../grpc/status.js";
import type { ServerConfig } from "../../server/config.js";
import type { ReadWaiter } from "../../server/requests/reads.js";
import type { StoreError } from "../../server/requests/store-error.js";
import type { Server } from "../../server/server.js";
import { type CallOf, deadlines, type Failure, REQUEST_MS_MAX } from "../calls.js";
import type { CallBy, RawHandler, RawStreamHandler, Who } from "../who.js";
import { ofStoreError, Refusal } from "./errors.js";

export type CallOptions = {
  readonly server: Pick<Server, "nowMicros">;
  readonly config: Pick<ServerConfig, "maxRequestBytes" | "requestTimeoutMs">;
};

/** Serves one request, or throws a Refusal, which becomes the answer. */
export type Serve = (message: Uint8Array, call: CallBy) => void;

/**
 * Makes handlers of unary calls. A call waits for a coordinator only as long as requestTimeoutMs, since clients then try another server.
 * Under a coordinator it waits as long as its client does: slow disks are no reason to give up.
 */
export function unaryHandlers({ server }: CallOptions): (serve: Serve) => RawHandler {
  const deadlineOf = deadlines(server, REQUEST_MS_MAX);
  return (serve) => (message, responder, stream, who) => {
    const call = { responder, stream, who, deadline: deadlineOf(responder, stream), needsCoordinator: true };
    try {
      serve(message, call);
    } catch (error) {
      fail(call, failureOf(error));
    }
  };
}

/**
 * Makes a handler of calls with one request and many answers. Further requests are dropped: if the stream were ended here, `serve` would
 * never hear of it, and would keep what it holds.
 */
export function serverStream(serve: (message: Uint8Array, stream: ServerStream, who: Who) => void): RawStreamHandler {
  return (stream, who) => {
    let isServed = false;
    stream.onMessage((message) => {
      if (!isServed) {
        isServed = true;
        answering(stream, () => serve(message, stream, who));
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
  readonly needsCoordinator = true;
  readonly answer: () => number;
  private readonly call: CallOf;

  /** `answer`: see ReadWaiter; it must end the call. */
  constructor(call: CallOf, answer: () => number) {
    this.deadline = call.deadline;
    this.call = call;
    this.answer = answer;
  }

  isGone(): boolean {
    return !this.call.responder.isOpen(this.call.stream);
  }

  fail(error: StoreError): void {
    fail(this.call, ofStoreError(error));
  }
}
