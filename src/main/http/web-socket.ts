/**
 * Streaming calls by WebSocket, as etcd's gateway has them: each message has requests, or one answer, in JSON.
 * Pages use them for watches, of which a browser allows only six by HTTP. Access is checked before a connection comes here.
 */
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { createRequire } from "node:module";
import type { Duplex } from "node:stream";
import type { DescMethod } from "@bufbuild/protobuf";
import type { WebSocket, WebSocketServer } from "ws";
import type { StreamHandler } from "../../grpc/terms/service.ts";
import type { HttpConnection } from "./http-connection.ts";
import { messagesOf } from "./json-call.ts";
import { StreamCall, type StreamCallOptions } from "./stream-call.ts";

/** A page can give a token only as the name of a protocol: `new WebSocket(url, ["Bearer", token])`. */
const BEARER = /^Bearer, *(\S+)$/;

export type WebSocketCall = {
  readonly method: DescMethod;
  readonly handler: StreamHandler;
  readonly connection: HttpConnection;
  /** Whether the client waits for anything, once it has sent a request. Otherwise its connection is idle. */
  readonly isWaiting: () => boolean;
  readonly options: Omit<StreamCallOptions, "output" | "connection">;
};

let library: typeof import("./ws-library.ts") | undefined;

/** Loaded on demand: most servers never see a WebSocket, and the library would delay each start. */
function ws(): typeof import("./ws-library.ts") {
  library ??= createRequire(import.meta.url)("./ws-library.ts") as typeof import("./ws-library.ts");
  return library;
}

/** Why the library cannot be loaded, if so. An upgrade may have moved or removed the package under the running server. */
export function lackOfWebSockets(): string | undefined {
  try {
    ws();
    return undefined;
  } catch {
    return "This server cannot load its code for WebSockets. If Synod was installed anew, restart the server.";
  }
}

export class WebSockets {
  private readonly messageBytesMax: number;
  private server: WebSocketServer | undefined;

  /** `messageBytesMax` bounds one message of a client. */
  constructor(messageBytesMax: number) {
    this.messageBytesMax = messageBytesMax;
  }

  /** Makes the call that `incoming`, whose first bytes behind the headers are `head`, asks for. */
  begin(incoming: IncomingMessage, head: Buffer, call: WebSocketCall): void {
    this.server ??= new (ws().WebSocketServer)({ noServer: true, clientTracking: false, maxPayload: this.messageBytesMax });
    this.server.handleUpgrade(incoming, incoming.socket, head, (client) => converse(client, incoming.socket, call));
  }
}

/** The `authorization` of a request that asks for a WebSocket. */
export function authorizationOf(headers: IncomingHttpHeaders): string | undefined {
  const [, token] = BEARER.exec(headers["sec-websocket-protocol"] ?? "") ?? [];
  return token === undefined ? headers.authorization : `Bearer ${token}`;
}

/** The bytes of `incoming` without its Upgrade request. A client that asks for HTTP/2 this way also accepts HTTP/1. */
export function withoutUpgrade({ method, url, rawHeaders }: IncomingMessage): Buffer {
  const lines = [`${method} ${url} HTTP/1.1`];
  for (let i = 0; i < rawHeaders.length; i += 2) {
    if (!/^(connection|upgrade|http2-settings)$/i.test(rawHeaders[i] ?? "")) {
      lines.push(`${rawHeaders[i]}: ${rawHeaders[i + 1]}`);
    }
  }
  return Buffer.from(`${lines.join("\r\n")}\r\n\r\n`, "latin1");
}

function converse(client: WebSocket, socket: Duplex, { method, handler, connection, isWaiting, options }: WebSocketCall): void {
  const line = {
    get waitingBytes(): number {
      return client.bufferedAmount;
    },
    get hasRoom(): boolean {
      return !socket.writableNeedDrain;
    },
    open: (): void => {},
    write: (text: Buffer, fin: boolean): void => client.send(fin ? text.subarray(0, -1) : text, { fin, binary: false }),
    destroy: (): void => client.terminate(),
    end: (): void => client.close(),
    pause: (): void => client.pause(),
    resume: (): void => client.resume(),
  };
  const call = new StreamCall(line, { ...options, output: method.output, connection });
  let arrivingBytes = 0;
  let hasAsked = false;
  connection.takeOver(() => hasAsked && isWaiting());
  socket.on("data", (chunk: Buffer) => {
    arrivingBytes += chunk.length;
    connection.hold(chunk.length);
  });
  socket.on("drain", () => call.drained());
  client.on("error", () => {}); // it is closed after that, and the client told why
  client.once("close", () => call.gone());
  client.on("message", (data: Buffer) => {
    connection.release(arrivingBytes);
    arrivingBytes = 0;
    hasAsked = true;
    const messages = messagesOf(method, data);
    if ("status" in messages) {
      return call.abort(messages);
    }
    for (const message of messages) {
      call.take(message);
    }
  });
  handler(call);
}
