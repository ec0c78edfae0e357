/** A request by HTTP/2 in the shape that Node gives to one by HTTP/1, so that the same handlers serve both. */
import { EventEmitter } from "node:events";
import type { IncomingHttpHeaders } from "node:http";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import type { HttpStream } from "../../grpc/http-stream.ts";
import type { HeaderFields } from "../../grpc/http2/hpack-decoder.ts";
import { formatTimeout } from "../../grpc/timeout.ts";
import type { Carrier, Exchange, HttpResponse, ResponseHeaders } from "./request.ts";

/** With this much unsent, a long answer waits for its client. */
const HIGH_WATER_BYTES = 64 * 1024;

export function exchangeOf(stream: HttpStream, body: Buffer | null): Exchange {
  const { ":method": method = "", ":path": url = "", ":authority": authority, ":scheme": _, ...others } = headersOf(stream.head.fields);
  const headers: IncomingHttpHeaders = authority === undefined ? others : { ...others, host: authority };
  if (stream.remainingMs !== undefined) {
    headers["grpc-timeout"] = formatTimeout(stream.remainingMs);
  }
  const connection: Carrier = {
    caller: stream.caller,
    isTight: () => stream.isTight(),
    answered: (bytes) => stream.flows.grew(bytes),
    pours: (heldBytes) => stream.pour(heldBytes),
    poured: () => stream.flows.end(stream.stream),
    drain: () => stream.drainConnection(),
    shutDown: () => stream.destroy(),
  };
  return { method, url, headers, connection, response: new Http2Response(stream, method !== "HEAD"), readBody: (done) => done(body) };
}

/** Repeated fields are joined (RFC 9110 §5.3), so that no check sees only one of them. */
function headersOf(fields: HeaderFields): Readonly<Record<string, string>> {
  const headers = new Map<string, string>();
  for (let i = 0; i < fields.length; i += 2) {
    append(headers, fields[i] ?? "", fields[i + 1] ?? "");
  }
  return Object.fromEntries(headers);
}

function append(headers: Map<string, string>, name: string, value: string): void {
  headers.set(name, headers.has(name) ? `${headers.get(name)}, ${value}` : value);
}

class Http2Response extends EventEmitter implements HttpResponse {
  private readonly stream: HttpStream;
  private readonly hasBody: boolean;
  private readonly headers = new Map<string, string>();

  constructor(stream: HttpStream, hasBody: boolean) {
    super();
    this.stream = stream;
    this.hasBody = hasBody;
    stream.onDrain(() => this.emit("drain"));
    stream.onClose = () => this.emit("close");
  }

  get writableLength(): number {
    return this.stream.queue.bytes;
  }

  get writableNeedDrain(): boolean {
    return this.stream.isHeldBack || this.writableLength >= (this.stream.isTight() ? 1 : HIGH_WATER_BYTES);
  }

  setHeader(name: string, value: string): void {
    this.headers.set(name, value);
  }

  appendHeader(name: string, value: string): void {
    append(this.headers, name, value);
  }

  writeHead(status: number, headers: ResponseHeaders = {}): this {
    const all = { date: new Date().toUTCString(), ...Object.fromEntries(this.headers), ...headers };
    this.stream.respond([":status", status, ...Object.entries(all).flat()].map(String));
    return this;
  }

  /** `writeHead` has sent them. */
  flushHeaders(): void {}

  write(text: Uint8Array): void {
    if (this.hasBody) {
      this.stream.write(text);
    }
  }

  end(content: string | Uint8Array = EMPTY_BYTES): void {
    const bytes = typeof content === "string" ? Buffer.from(content) : content;
    this.stream.end(this.hasBody ? bytes : EMPTY_BYTES);
  }

  destroy(): void {
    this.stream.destroy();
  }
}
