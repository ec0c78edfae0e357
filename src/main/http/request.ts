/** A request in either version of HTTP, and how a body is read in HTTP/1. It must never take more memory than is counted. */
import type { EventEmitter } from "node:events";
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import { GATEWAY_AGENT } from "../../api/rpc/client-policy.ts";
import { unpooled } from "../../grpc/http2/unpooled.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import { type Metadata, metadataFromFields } from "../../grpc/terms/metadata.ts";
import type { HttpConnection } from "./http-connection.ts";

/** Memory that a chunk takes besides its bytes: a client may send one byte in each. */
const CHUNK_BYTES = 256;
/** The prefix of headers that carry call metadata. */
const METADATA_PREFIX = "grpc-metadata-";

export type ResponseHeaders = Readonly<Record<string, string | number>>;

/** The part of Node's ServerResponse that handlers use. It emits `drain` and `close`. Names of headers are in lower case. */
export interface HttpResponse extends EventEmitter {
  /** Only in HTTP/1. */
  readonly socket?: ServerResponse["socket"];
  readonly writableLength: number;
  readonly writableNeedDrain: boolean;
  setHeader(name: string, value: string): void;
  appendHeader(name: string, value: string): void;
  writeHead(status: number, headers?: ResponseHeaders): this;
  flushHeaders(): void;
  write(text: Uint8Array): void;
  end(content?: string | Uint8Array): void;
  destroy(): void;
}

/** What carries a request and counts its memory: a connection in HTTP/1, a stream in HTTP/2. */
export type Carrier = Pick<HttpConnection, "caller" | "isTight" | "answered" | "pours" | "poured" | "drain" | "shutDown"> & {
  /** Only in HTTP/1, where a client can see whether a message was split. */
  readonly hasSpare?: (bytes: number) => boolean;
};

/** A request that has not been checked yet. */
export type Exchange = Pick<HttpRequest, "connection" | "headers" | "response"> & {
  readonly method: string;
  readonly url: string;
  /** Calls back when it is the request's turn, with null for a body that is too long. */
  readonly readBody: (done: (body: Buffer | null) => void) => void;
};

/** A request that may be answered now. */
export type HttpRequest = {
  readonly connection: Carrier;
  /** The connection's caller, plus the credentials of this request. */
  readonly caller: Caller;
  readonly headers: IncomingHttpHeaders;
  readonly metadata: Metadata;
  /** The query string. */
  readonly query: string;
  readonly response: HttpResponse;
};

/** Reads the body to its end, and hands it over when it is its turn; null where it is longer than `bytesMax`. */
export function readBody(
  incoming: IncomingMessage,
  { connection, response, bytesMax }: { readonly connection: HttpConnection; readonly response: ServerResponse; readonly bytesMax: number },
  done: (body: Buffer | null) => void,
): void {
  const chunks: Buffer[] = [];
  let heldBytes = 0;
  let isTooLong = false;
  const letGo = (): void => {
    chunks.length = 0;
    connection.release(heldBytes);
    heldBytes = 0;
  };
  incoming.on("data", (chunk: Buffer) => {
    const bytes = chunk.length + CHUNK_BYTES;
    isTooLong ||= heldBytes + bytes > bytesMax;
    if (isTooLong) {
      letGo();
    } else {
      chunks.push(chunk);
      heldBytes += bytes;
      connection.hold(bytes);
    }
  });
  incoming.once("end", () =>
    connection.inTurn(response, () => {
      const body = isTooLong ? null : unpooled(chunks);
      letGo();
      done(body);
    }),
  );
}

/** `authorization` needs no prefix. With it, it comes first and wins. */
export function metadataOf(headers: IncomingHttpHeaders): Metadata {
  const fields: string[] = [];
  for (const name of Object.keys(headers)) {
    const value = name.startsWith(METADATA_PREFIX) ? headers[name] : undefined;
    if (typeof value === "string") {
      fields.push(name.slice(METADATA_PREFIX.length), value);
    }
  }
  fields.push("user-agent", GATEWAY_AGENT);
  return metadataFromFields(headers.authorization === undefined ? fields : [...fields, "authorization", headers.authorization]);
}
