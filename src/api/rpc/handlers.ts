/** How calls begin and end, whatever they ask for. */

import { MalformedBytes } from "../../base/bytes.ts";
import type { Server } from "../../core/server/server.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import type { Responder, ServerStream } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { type Call, deadlineOf, OWN_WORDING, type RawHandler, type RawStreamHandler, REQUEST_MS_MAX } from "./calls.ts";
import { checkLapse, isProved } from "./lapse.ts";
import { ETCD_WORDING, Refusal } from "./terms/etcd-errors.ts";
import type { Failure } from "./terms/failure.ts";
import type { Who } from "./who.ts";

export type CallOptions = {
  readonly server: Pick<Server, "nowMicros">;
  readonly config: Pick<ServerConfig, "maxRequestBytes" | "requestTimeoutMs">;
};

/**
 * Makes the function that hands a unary call to its handler. A call of Synod's own API waits until its deadline, or for the request timeout.
 * One of etcd's waits by its policy, and under a coordinator as long as its client does: slow disks are no reason to give up.
 */
export function unaryStarter(
  { handler, isOwn }: { readonly handler: RawHandler; readonly isOwn: boolean },
  server: CallOptions["server"],
  requestTimeoutMs: number,
) {
  const [defaultMs, wording] = isOwn ? [requestTimeoutMs, OWN_WORDING] : [REQUEST_MS_MAX, ETCD_WORDING];
  return (message: Uint8Array, responder: Responder, stream: number, who: Who): void => {
    const givenMs = responder.deadlineMs(stream);
    const policy = isOwn ? undefined : who.policy === "patient" && givenMs !== undefined ? "awaits-outcome" : who.policy;
    const deadline = deadlineOf(server, givenMs, defaultMs);
    const call: Call = { responder, stream, who, wording, policy, deadline, begunAt: server.nowMicros() };
    try {
      handler(message, call);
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
        lapse === undefined ? answering(stream, () => serve(message, stream, who)) : failStream(stream, lapse);
      }
    });
  };
}

/** Runs `serve`; a Refusal that it throws ends the stream. */
export function answering(stream: ServerStream, serve: () => void): void {
  try {
    serve();
  } catch (error) {
    failStream(stream, failureOf(error));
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

export function fail({ responder, stream }: Pick<Call, "responder" | "stream">, { status, text, trailers }: Failure): void {
  responder.fail(stream, status, text, trailers);
}

export function failStream(stream: ServerStream, { status, text, trailers }: Failure): void {
  stream.end(status, text, trailers);
}
