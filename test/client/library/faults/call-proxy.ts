/** A proxy in HTTP mode: it answers PINGs itself, and picks a server for each call. A test can hold single calls back. */
import { once } from "node:events";
import {
  type ClientHttp2Session,
  connect,
  createServer,
  type Http2Session,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from "node:http2";
import type { AddressInfo } from "node:net";
import { PassThrough, type Readable } from "node:stream";

/** Sends a held call to the server, even if its client has given it up. Resolves when the server has answered. */
type Deliver = () => Promise<void>;

const ignore = (): void => {}; // "close" follows each error

export class CallProxy {
  /** `host:port` of the server that gets all calls at first. */
  readonly address: string;
  /** Picks the server for a new call. */
  route: (method: string) => string = () => this.address;
  /** The method of each call until now, such as `Put`. */
  readonly calls: string[] = [];
  /** Picks the calls that get no answer, as at a frozen server. */
  swallows: (method: string) => boolean = () => false;
  /** Without one, each call gets UNIMPLEMENTED. */
  hasRoute = true;
  private next: { readonly method: string; resolve(deliver: Deliver): void } | undefined;
  private readonly server = createServer();
  private readonly clients: Http2Session[] = [];
  private readonly upstreams = new Map<string, ClientHttp2Session>();

  private constructor(address: string) {
    this.address = address;
    this.server.on("session", (session) => this.clients.push(session));
    this.server.on("stream", (stream: ServerHttp2Stream, headers) => this.onCall(stream, headers));
  }

  static async to(address: string): Promise<CallProxy> {
    const proxy = new CallProxy(address);
    await once(proxy.server.listen(0, "127.0.0.1"), "listening");
    return proxy;
  }

  get endpoint(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** Holds the next call of `method`, and resolves when it has come. */
  holdNext(method: string): Promise<Deliver> {
    return new Promise((resolve) => {
      this.next = { method, resolve };
    });
  }

  [Symbol.dispose](): void {
    this.server.close();
    for (const session of [...this.clients, ...this.upstreams.values()]) {
      session.destroy();
    }
  }

  private onCall(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    const method = headers[":path"]?.split("/").at(-1) ?? "";
    const body = stream.on("error", ignore).pipe(new PassThrough());
    if (!this.hasRoute) {
      stream.respond({ "content-type": "application/grpc", "grpc-status": "12" }, { endStream: true });
    } else if (this.next?.method === method) {
      this.next.resolve(() => this.forward(this.route(method), stream, headers, body));
      this.next = undefined;
    } else if (!this.swallows(method)) {
      void this.forward(this.route(method), stream, headers, body);
    }
    this.calls.push(method);
  }

  private forward(address: string, stream: ServerHttp2Stream, headers: IncomingHttpHeaders, body: Readable): Promise<void> {
    const upstream = this.upstreams.get(address) ?? connect(`http://${address}`).on("error", ignore);
    this.upstreams.set(address, upstream);
    const call = body.pipe(upstream.request(headers)).on("error", ignore);
    stream.on("close", () => call.destroy());
    call.on("trailers", (trailers) => stream.once("wantTrailers", () => stream.sendTrailers(trailers)));
    call.on("response", (response) => {
      const endStream = "grpc-status" in response;
      if (!stream.closed && !stream.destroyed) {
        stream.respond(response, { endStream, waitForTrailers: !endStream });
        call.pipe(stream);
      }
      call.resume();
    });
    return new Promise((resolve) => call.on("close", resolve));
  }
}
