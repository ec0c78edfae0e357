/** A call with JSON request and responses. It runs the gRPC handler, which never sees the difference. */

import { gunzipSync } from "node:zlib";
import type { DescMessage, DescMethod } from "@bufbuild/protobuf";
import { outflowOf } from "../../api/rpc/long/outflows.ts";
import type { Clocked } from "../../api/rpc/per-server.ts";
import { refusal } from "../../api/rpc/terms/etcd-errors.ts";
import type { Failure } from "../../api/rpc/terms/failure.ts";
import { decoderFor } from "../../base/encoding.ts";
import { codeOf, messageOf } from "../../base/errors.ts";
import { pathOf } from "../../grpc/terms/path.ts";
import type { GrpcServices, Outflow } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { failure, JSON_TYPE, OK, sendFailure, sendJson } from "./answers.ts";
import { TOO_LATE, watchDeadline } from "./call-deadline.ts";
import { bytesOfEachJson, bytesOfJson } from "./json.ts";
import { jsonOfBytes } from "./json-printer.ts";
import { pourLines, UNARY_FRAMING } from "./long-lines.ts";
import type { HttpRequest, HttpResponse } from "./request.ts";
import { StreamCall } from "./stream-call.ts";
import { type Outcome, UnaryCall } from "./unary-call.ts";

/** A longer answer is printed as its client reads. */
const SHORT_BYTES = 4096;
/** Error texts quote the bad value, which can be megabytes long. */
const REASON_CHARS_MAX = 500;
/** Any other content-encoding is ignored, as in etcd: some clients put their character set there. */
const OTHER_COMPRESSION = /^(br|compress|deflate|zstd)$/;

export type JsonCallOptions = {
  readonly server: Clocked;
  readonly services: GrpcServices;
  /** The most bytes that a body may have, also once it is unpacked. */
  readonly bodyBytesMax: number;
  readonly maxTxnOps?: number | undefined;
  /** A stream accepts no further answer while the client has more than this many bytes unread. */
  readonly queueBytesMax: number;
};

/** Makes the call with `body`, null where that is too long, and answers `request` with its outcome. */
export function callByJson(method: DescMethod, body: Buffer | null, request: HttpRequest, options: JsonCallOptions): void {
  const { unary, streaming } = options.services;
  const path = pathOf(method);
  const messages = messagesOf(
    method,
    body,
    { encoding: request.headers["content-encoding"], bytesMax: options.bodyBytesMax },
    options.maxTxnOps,
  );
  const onUnary = unary.get(path);
  const onStream = streaming.get(path);
  const { response } = request;
  if ("status" in messages) {
    sendFailure(response, messages);
  } else if (onUnary !== undefined) {
    onUnary(messages[0] ?? new Uint8Array(), unaryCall(method, request, options), 1);
  } else if (onStream !== undefined) {
    const call = streamCall(method, request, options);
    onStream(call);
    for (const message of messages) {
      call.take(message);
    }
    call.halfClose();
  } else {
    sendFailure(response, noMethod(path, options.services));
  }
}

/** Uses the gRPC error text, which names Synod's equivalent of the call. */
export function noMethod(path: string, services: GrpcServices): Failure {
  return failure(GRPC_STATUS.UNIMPLEMENTED, services.noMethod?.(path) ?? `no method ${path}`);
}

/** Answers with the outcome of the call. */
function unaryCall(method: DescMethod, request: HttpRequest, { server, services }: JsonCallOptions): UnaryCall {
  const { output } = method;
  const { connection, caller, metadata, response } = request;
  const done = (outcome: Outcome): void => {
    if (!(outcome instanceof Uint8Array)) {
      if (outcome.status === GRPC_STATUS.RESOURCE_EXHAUSTED) {
        services.onLimit?.(caller.address, outcome.text, outcome.trailers);
      }
      sendFailure(response, outcome);
    } else if (outcome.length > SHORT_BYTES) {
      sendLong(server, output, outflowOf(outcome.slice()), request);
    } else {
      const text = jsonOfBytes(output, outcome);
      connection.answered(text.length);
      sendJson(response, OK, text);
    }
  };
  const call = new UnaryCall(caller, metadata, done, services.counts?.of(pathOf(method)));
  call.carrier = connection;
  call.deadlineMs = watchDeadline(request, () => call.expire());
  call.onLong = (outflow) => sendLong(server, output, outflow, request);
  response.once("close", () => call.cancel());
  return call;
}

/** Answers with the one message of `outflow`. The status waits for the first text, because the outflow may fail while it is measured. */
function sendLong(server: Clocked, output: DescMessage, outflow: Outflow, { connection, response }: HttpRequest): void {
  let hasBegun = false;
  const out = {
    get hasRoom(): boolean {
      return !response.writableNeedDrain;
    },
    write: (text: Buffer): void => {
      if (!hasBegun) {
        hasBegun = true;
        response.writeHead(OK, { "content-type": JSON_TYPE });
      }
      response.write(text);
    },
  };
  const hasChunks = response.socket !== undefined;
  const framing = hasChunks ? UNARY_FRAMING : { ...UNARY_FRAMING, wholeBytesMax: 0 };
  const flow = pourLines(output, outflow, { server, out, connection, framing }, (failure) => {
    if (failure === undefined) {
      response.end();
    } else if (hasBegun) {
      response.destroy();
    } else {
      sendFailure(response, failure);
    }
  });
  response.on("drain", () => flow.resume());
  response.once("close", () => flow.close());
  flow.resume();
}

/** Answers with a line for each message of the call. */
function streamCall(method: DescMethod, request: HttpRequest, { server, services, queueBytesMax }: JsonCallOptions): StreamCall {
  const { connection, caller, metadata, response } = request;
  const line = {
    get waitingBytes(): number {
      return response.writableLength;
    },
    get hasRoom(): boolean {
      return !response.writableNeedDrain;
    },
    open: (status: number): void => {
      corkForTick(response);
      response.writeHead(status, { "content-type": JSON_TYPE });
      response.flushHeaders();
    },
    write: (text: Buffer): void => {
      corkForTick(response);
      response.write(text);
    },
    destroy: (): void => void response.destroy(),
    end: (): void => void response.end(),
    pause: (): void => {}, // the requests have already arrived
    resume: (): void => {},
  };
  const counts = services.counts?.of(pathOf(method));
  const call = new StreamCall(line, { server, caller, metadata, counts, output: method.output, queueBytesMax, connection });
  call.deadlineMs = watchDeadline(request, () => call.abort(TOO_LATE));
  response.on("drain", () => call.drained());
  response.once("close", () => call.gone());
  return call;
}

/** Lets the writes of this tick leave in one system call. Unless the socket is corked already, Node joins them into one chunk of HTTP/1. */
function corkForTick({ socket }: HttpResponse): void {
  if (socket?.writableCorked === 0) {
    socket.cork();
    process.nextTick(() => socket.uncork());
  }
}

/** The requests in a body, or in a message of a WebSocket. Only a call that streams its requests may have several. */
export function messagesOf(
  { input, methodKind }: DescMethod,
  body: Buffer | null,
  packing: Packing = { encoding: "identity", bytesMax: 0 },
  maxTxnOps = 0,
): readonly Uint8Array[] | Failure {
  const bytes = body === null ? null : unpacked(body, packing);
  if (!(bytes instanceof Uint8Array)) {
    return bytes ?? refusal("value-too-large").failure;
  }
  return orFailure(() => {
    const text = decoderFor(bytes)(bytes, true);
    return methodKind === "bidi_streaming" ? bytesOfEachJson(input, text) : [bytesOfJson(input, text, maxTxnOps)];
  });
}

function orFailure<T>(read: () => T): T | Failure {
  try {
    return read();
  } catch (error) {
    const reason = messageOf(error);
    return failure(GRPC_STATUS.INVALID_ARGUMENT, reason.slice(0, REASON_CHARS_MAX));
  }
}

type Packing = { readonly encoding: string | undefined; readonly bytesMax: number };

/**
 * The plain body; null if it is too long. It is unpacked only now, because it can expand a thousandfold and must not wait in that form.
 */
function unpacked(body: Buffer, { encoding = "identity", bytesMax }: Packing): Uint8Array | Failure | null {
  if (OTHER_COMPRESSION.test(encoding)) {
    return failure(GRPC_STATUS.INVALID_ARGUMENT, `content-encoding is '${encoding}'; expected gzip or no encoding`);
  }
  if (encoding !== "gzip") {
    return body;
  }
  try {
    return gunzipSync(body, { maxOutputLength: bytesMax });
  } catch (error) {
    const isTooLong = codeOf(error) === "ERR_BUFFER_TOO_LARGE";
    return isTooLong ? null : failure(GRPC_STATUS.INVALID_ARGUMENT, "the body is not gzip, although its content-encoding says so");
  }
}
