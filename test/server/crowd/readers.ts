/** A client for each protocol, with the small windows that libraries begin with. Requests are given in JSON, and answers are counted. */
import { once } from "node:events";
import { Agent, request } from "node:http";
import { type ClientHttp2Session, connect } from "node:http2";
import { createConnection } from "node:net";
import { PassThrough, pipeline, type Readable } from "node:stream";
import { type DescMethod, fromBinary, fromJson, type JsonObject, toBinary } from "@bufbuild/protobuf";
import { createWebSocketStream, WebSocket } from "ws";
import { grpcMessage } from "../../../src/grpc/testing/wire.ts";

const PREFIX_BYTES = 5;

/** `route` is the call's path in the JSON gateway. */
export type Call = { readonly method: DescMethod; readonly route: string; readonly requests: readonly JsonObject[] };

/** The messages of one answer. Nothing is read until the first is asked for. It throws if the call fails. */
export type Answer = AsyncGenerator<object, void>;

export interface Reader {
  open(call: Call): Answer;
  close(): void;
}

/** The bytes of all values in a message. A value consists of the letter v. */
export function valueBytesOf(message: object): number {
  return Object.entries(message).reduce((sum, [name, field]) => {
    if (field instanceof Uint8Array || typeof field === "string") {
      const isBase64 = typeof field === "string" && !field.startsWith("v");
      return sum + (name !== "value" && name !== "current" ? 0 : isBase64 ? Buffer.byteLength(field, "base64") : field.length);
    }
    return sum + (typeof field === "object" && field !== null ? valueBytesOf(field) : 0);
  }, 0);
}

function sessionAt(path: string): ClientHttp2Session {
  const options = { createConnection: () => createConnection(path), maxSessionMemory: 4096, peerMaxConcurrentStreams: 65_536 };
  return connect("http://localhost", options).on("error", () => {}); // its calls fail too
}

/** Node 24 cannot iterate over a stream of HTTP/2 that has closed before its first read. */
function buffered(stream: Readable): Readable {
  return pipeline(stream, new PassThrough({ highWaterMark: 1 }), () => {});
}

export function grpcReader(path: string): Reader {
  const session = sessionAt(path);
  return {
    open: ({ method, requests }) => {
      const headers = { ":method": "POST", ":path": `/${method.parent.typeName}/${method.name}`, "content-type": "application/grpc" };
      const stream = session.request(headers).on("error", () => {});
      const status = { code: "none", text: "" };
      const note = (fields: Record<string, unknown>): void => {
        Object.assign(status, "grpc-status" in fields && { code: fields["grpc-status"], text: fields["grpc-message"] });
      };
      stream.on("response", note).on("trailers", note);
      const bytes = Buffer.concat(requests.map((one) => grpcMessage(toBinary(method.input, fromJson(method.input, one)))));
      method.methodKind === "bidi_streaming" ? stream.write(bytes) : stream.end(bytes);
      const body = buffered(stream);
      return (async function* () {
        for await (const message of grpcMessages(body)) {
          yield fromBinary(method.output, message);
        }
        if (status.code !== "0") {
          throw new Error(`status ${status.code}: ${status.text}`);
        }
      })();
    },
    close: () => session.destroy(),
  };
}

async function* grpcMessages(stream: Readable): AsyncGenerator<Buffer> {
  let chunks: Buffer[] = [];
  let missing = PREFIX_BYTES;
  for await (const chunk of stream) {
    chunks.push(chunk);
    for (missing -= chunk.length; missing <= 0;) {
      const bytes = chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks);
      const end = PREFIX_BYTES + bytes.readUInt32BE(1);
      const isWhole = end <= bytes.length;
      chunks = [isWhole ? bytes.subarray(end) : bytes];
      missing = end + (isWhole ? PREFIX_BYTES : 0) - bytes.length;
      if (isWhole) {
        yield bytes.subarray(PREFIX_BYTES, end);
      }
    }
  }
}

export function http2Reader(path: string): Reader {
  const session = sessionAt(path);
  return {
    open: (call) => {
      const stream = session.request({ ":method": "POST", ":path": call.route }).on("error", () => {});
      stream.end(bodyOf(call));
      const body = buffered(stream);
      return jsonMessages(async () => body, call);
    },
    close: () => session.destroy(),
  };
}

export function http1Reader(socketPath: string): Reader {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  return {
    open: (call) => {
      const sent = request({ socketPath, path: call.route, method: "POST", agent }).on("error", () => {});
      const response = once(sent.end(bodyOf(call)), "response");
      response.catch(() => {}); // it is thrown when the answer is read
      return jsonMessages(async () => (await response)[0], call);
    },
    close: () => agent.destroy(),
  };
}

export function webSocketReader(path: string): Reader {
  const sockets: WebSocket[] = [];
  return {
    open: (call) => {
      const socket = new WebSocket(`ws+unix:${path}:${call.route}`);
      const stream = createWebSocketStream(socket, { readableObjectMode: true, highWaterMark: 1 }).on("error", () => {});
      sockets.push(socket);
      stream.write(bodyOf(call));
      return (async function* () {
        for await (const text of stream) {
          yield resultOf(text);
        }
      })();
    },
    close: () => {
      for (const socket of sockets) {
        socket.terminate();
      }
    },
  };
}

function bodyOf({ requests }: Call): string {
  return requests.map((one) => JSON.stringify(one)).join("\n");
}

async function* jsonMessages(body: () => Promise<Readable>, { method }: Call): Answer {
  const parts: Buffer[] = [];
  for await (let chunk of await body()) {
    for (let end = chunk.indexOf("\n"); end >= 0 && method.methodKind !== "unary"; end = chunk.indexOf("\n")) {
      yield resultOf(Buffer.concat([...parts.splice(0), chunk.subarray(0, end)]).toString());
      chunk = chunk.subarray(end + 1);
    }
    parts.push(chunk);
  }
  yield resultOf(Buffer.concat(parts).toString());
}

function resultOf(text: string): object {
  const message = JSON.parse(text);
  if ("error" in message) {
    throw new Error(text);
  }
  return message;
}
