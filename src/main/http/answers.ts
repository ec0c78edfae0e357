/** How answers of the JSON gateway are written: status, headers and body. Programs match on these texts, so nothing may be added to them. */
import { STATUS_CODES } from "node:http";
import type { Failure } from "../../api/rpc/terms/failure.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../grpc/terms/status.ts";
import type { HttpResponse } from "./request.ts";

export const JSON_TYPE = "application/json";
export const OK = 200;
export const NOT_FOUND = 404;
export const MISDIRECTED = 421;
export const SERVICE_UNAVAILABLE = 503;
const SERVER_ERROR = 500;

export function failure(status: GrpcStatus, text: string): Failure {
  return { status, text, trailers: [] };
}

/** As etcd's gateway translates them. */
const HTTP_STATUS: ReadonlyMap<GrpcStatus, number> = new Map<GrpcStatus, number>([
  [GRPC_STATUS.OK, OK],
  [GRPC_STATUS.CANCELLED, 408],
  [GRPC_STATUS.INVALID_ARGUMENT, 400],
  [GRPC_STATUS.DEADLINE_EXCEEDED, 504],
  [GRPC_STATUS.NOT_FOUND, 404],
  [GRPC_STATUS.ALREADY_EXISTS, 409],
  [GRPC_STATUS.PERMISSION_DENIED, 403],
  [GRPC_STATUS.RESOURCE_EXHAUSTED, 429],
  [GRPC_STATUS.FAILED_PRECONDITION, 412],
  [GRPC_STATUS.ABORTED, 409],
  [GRPC_STATUS.OUT_OF_RANGE, 400],
  [GRPC_STATUS.UNIMPLEMENTED, 501],
  [GRPC_STATUS.UNAVAILABLE, 503],
  [GRPC_STATUS.UNAUTHENTICATED, 401],
]);

export function httpStatusOf(status: GrpcStatus): number {
  return HTTP_STATUS.get(status) ?? SERVER_ERROR;
}

export function sendJson(response: HttpResponse, status: number, text: string | Uint8Array, metadata: Metadata = []): void {
  for (const [name, value] of metadata) {
    if (typeof value === "string") {
      response.setHeader(name, value);
    }
  }
  response.writeHead(status, { "content-type": JSON_TYPE, "content-length": Buffer.byteLength(text) });
  response.end(text);
}

/** Both forms that etcd has had: `error` up to 3.5, `details` since. */
export function sendFailure(response: HttpResponse, { status, text, trailers }: Failure): void {
  sendJson(response, httpStatusOf(status), JSON.stringify({ error: text, message: text, code: status, details: [] }), trailers);
}

export function sendText(response: HttpResponse, status: number, text: string): void {
  response.writeHead(status, {
    "content-type": "text/plain; charset=utf-8",
    "content-length": Buffer.byteLength(text),
    "x-content-type-options": "nosniff",
  });
  response.end(text);
}

/** Answers a request that is not a call with just the name of the status. */
export function sendStatus(response: HttpResponse, status: number): void {
  sendText(response, status, STATUS_CODES[status] ?? "");
}
