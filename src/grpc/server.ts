/**
 * The gRPC server: listens, tells HTTP/2 from other protocols, and gives every connection its state. Knows paths and handlers, not what
 * they mean.
 */

import { createServer, type Server, type Socket } from "node:net";
import { socketPathOf } from "../base/address.ts";
import { bind } from "./bind.ts";
import { Connections, type Conversation } from "./connections.ts";
import { HeldHandshakes } from "./held-handshakes.ts";
import type { PortServices } from "./http-stream.ts";
import { PREFACE } from "./http2/frames.ts";
import { sniffProtocol } from "./http2/sniff.ts";
import { SocketLink } from "./http2/socket-link.ts";
import { unpooled } from "./http2/unpooled.ts";
import { DEFAULT_LIMITS } from "./limits.ts";
import { isFromThisMachine } from "./own-address.ts";
import { whenLate } from "./patience.ts";
import { ServerConnection } from "./server-connection.ts";
import { type AddressTraits, type Caller, callerOf, originOf } from "./terms/caller.ts";
import { type GrpcLimits, SOCKET_BYTES_HIGH } from "./terms/limits.ts";
import { HandshakePace } from "./tls/handshake-pace.ts";
import type { TlsServer } from "./tls/server.ts";

export interface GrpcServerOptions extends PortServices {
  /** Whether a caller is another server of this cluster, and so exempt from the overall limits. Default: no caller is. */
  readonly isPeer?: (caller: Caller) => boolean;
  /** Takes connections that begin with TLS. Read for each of them, so that new secrets and certificates hold from then on. Without it they are closed. */
  readonly tls?: () => TlsServer;
  /** Whether a caller may speak HTTP/2; otherwise its connection is closed before any answer. Default: every caller may. */
  readonly takesGrpc?: (caller: Caller) => boolean;
  /** While this is false, HTTP/2 handshakes are delayed, so that balancing clients use other servers. Default: always ready. */
  readonly isReady?: () => boolean;
  /** Takes connections that begin with neither HTTP/2 nor TLS. Default: HTTP/1 is answered with 505, and the connection is closed. */
  readonly onOtherProtocol?: (newcomer: Newcomer) => Conversation;
  /** The system could not give us a new connection (no file descriptors, say); we go on listening. */
  readonly onAcceptError?: (error: Error) => void;
}

/** A connection passed to a hook. The overall limits still apply: the hook reports its memory, and closes the socket on request. */
export type Newcomer = {
  /** Paused, with only the server's listeners for its end. The bytes already read have been pushed back. */
  readonly socket: Socket;
  readonly caller: Caller;
  /** To be told of bytes that are held for this connection from now on. */
  readonly grew: (bytes: number) => void;
  /** See `SessionPort.shareBytes`. */
  readonly shareBytes: () => number;
  /** See `ConnectionMemory`. */
  readonly hasSpare: (bytes: number) => boolean;
};

export class GrpcServer {
  private readonly options: GrpcServerOptions;
  private readonly limits: GrpcLimits;
  private readonly listeners: Server[] = [];
  private readonly open: Connections;
  private readonly pace: HandshakePace;
  private readonly held: HeldHandshakes;
  private draining = false;
  private onIdle: (() => void) | undefined;

  constructor(options: GrpcServerOptions) {
    this.options = options;
    this.limits = { ...DEFAULT_LIMITS, ...options.limits };
    const { isPeer = () => false, onLimit = () => {}, isReady = () => true } = options;
    this.held = new HeldHandshakes(isReady);
    this.pace = new HandshakePace(this.limits);
    this.open = new Connections({ limits: this.limits, isPeer, onLimit });
  }

  /** Open connections. */
  get connections(): number {
    return this.open.size;
  }

  /**
   * Adds an address, whose callers get `traits`; all addresses share the limits. Port 0 takes any free one.
   * Rejects with the system's error, e.g. EADDRINUSE.
   */
  async listen(host: string, port: number, traits: AddressTraits = {}): Promise<{ readonly port: number }> {
    // Whoever may open the file of a Unix socket is a process of this machine.
    const local = socketPathOf(host) === undefined ? {} : { address: host, isLoopback: true };
    const listener = createServer({ highWaterMark: SOCKET_BYTES_HIGH }, (socket) => {
      const caller = { ...callerOf(socket), ...local, ...traits };
      this.onSocket(socket, !caller.isLoopback && isFromThisMachine(socket) ? { ...caller, hasOwnAddress: true } : caller);
    });
    // One more than allowed: the newcomer for which another makes room.
    listener.maxConnections = this.limits.connectionsMax + this.limits.guestsMax + 1;
    this.listeners.push(listener);
    await bind(listener, host, port);
    listener.on("error", (error) => this.options.onAcceptError?.(error));
    const address = listener.address();
    return { port: typeof address === "object" && address !== null ? address.port : port };
  }

  /**
   * Takes no new connections and calls, lets the open calls finish, and closes. After `deadlineMs` what is still open ends with UNAVAILABLE.
   * Resolves when all connections are closed.
   */
  async drain(deadlineMs: number): Promise<void> {
    this.stopListening();
    for (const [socket, connection] of [...this.open.all()]) {
      if (connection === undefined) {
        socket.destroy();
      } else {
        connection.drain();
      }
    }
    const shutDown = setTimeout(() => this.shutDown(), deadlineMs);
    await this.idle();
    this.open.close();
    clearTimeout(shutDown);
  }

  /** Whether a drain still needs the handlers of unary calls. */
  get awaitsCalls(): boolean {
    return this.draining && [...this.open.all()].some(([, connection]) => connection?.awaitsCalls === true);
  }

  /** Ends everything at once. */
  close(): void {
    this.stopListening();
    this.open.close();
    for (const [socket] of this.open.all()) {
      socket.destroy();
    }
  }

  /** Ends the connections of those callers for which `isOver` holds; their open calls end with UNAVAILABLE and `why`. */
  end(isOver: (caller: Caller) => boolean, why?: string): void {
    for (const [, connection] of [...this.open.all()]) {
      if (connection !== undefined && isOver(connection.caller)) {
        connection.shutDown(why);
      }
    }
  }

  private stopListening(): void {
    this.draining = true;
    for (const listener of this.listeners) {
      listener.close();
    }
  }

  private shutDown(): void {
    this.end(() => true);
  }

  private idle(): Promise<void> {
    return new Promise((resolve) => {
      this.onIdle = resolve;
      this.reportIdle();
    });
  }

  private reportIdle(): void {
    if (this.draining && this.open.size === 0) {
      this.onIdle?.();
    }
  }

  private onSocket(socket: Socket, caller: Caller): void {
    const place = this.open.add(socket);
    if (place === null) {
      socket.destroy();
      return;
    }
    // The reason arrives with "close"; without a listener an error would end the process.
    socket.on("error", () => {});
    socket.on("close", () => this.letGo(socket));
    this.awaitProtocol(socket, socket, place === "guest" ? { ...caller, isGuest: true } : caller);
  }

  private letGo(socket: Socket): void {
    this.open.delete(socket);
    this.reportIdle();
  }

  /**
   * `socket`: the decrypted connection; `wire`: the raw one (the same without TLS); `securedBy`: the TlsServer that authenticated the caller.
   */
  private awaitProtocol(socket: Socket, wire: Socket, caller: Caller, securedBy?: TlsServer): void {
    let first: Buffer = Buffer.alloc(0);
    const endTimeout = whenLate(this.limits.firstBytesMsMax, () => socket.destroy());
    const stop = () => {
      endTimeout();
      socket.removeListener("data", onData);
      socket.removeListener("close", stop);
    };
    const isOutdated = (): boolean => securedBy !== undefined && securedBy !== this.options.tls?.();
    const onData = (chunk: Buffer) => {
      first = first.length === 0 ? chunk : unpooled([first, chunk]);
      const protocol = sniffProtocol(first);
      if (protocol === "more") {
        return;
      }
      stop();
      const tlsServer = protocol === "tls" && socket === wire ? this.options.tls?.() : undefined;
      if (isOutdated()) {
        socket.destroy(); // the credentials changed meanwhile, so the caller must reconnect
      } else if (protocol === "http2" && !this.takesHttp2(caller)) {
        socket.destroy();
      } else if (protocol === "http2") {
        const begin = () => this.attach(new SocketLink(socket, this.open.watch(wire)), wire, caller).onData(first.subarray(PREFACE.length));
        this.held.admit(socket, caller, first, () => (isOutdated() ? socket.destroy() : begin()));
      } else if (tlsServer !== undefined) {
        this.inTurn(socket, () => {
          this.open.shakeHands(wire);
          tlsServer.handshake(socket, first, (secure, finding) => {
            secure.on("error", () => {});
            this.awaitProtocol(secure, wire, { ...caller, isEncrypted: true, ...finding }, tlsServer);
          });
        });
      } else {
        this.handOver(socket, first, wire, caller);
      }
    };
    socket.on("data", onData);
    socket.on("close", stop);
  }

  /** As in etcd, a plain address for HTTP closes such connections, so that balancing gRPC clients use another. */
  private takesHttp2(caller: Caller): boolean {
    return (caller.only !== "http" || caller.isEncrypted) && this.options.takesGrpc?.(caller) !== false;
  }

  /** Begins a handshake when its address may have another one. */
  private inTurn(socket: Socket, begin: () => void): void {
    const waitMs = this.pace.take(originOf(socket), performance.now());
    if (waitMs === null) {
      this.options.onLimit?.(callerOf(socket).address, "Its new connection was closed: too many TLS handshakes of this address wait.");
      socket.destroy();
    } else if (waitMs === 0) {
      begin();
    } else {
      socket.pause();
      const timer = setTimeout(begin, waitMs);
      socket.once("close", () => clearTimeout(timer));
    }
  }

  private attach(link: SocketLink, wire: Socket, caller: Caller): SocketLink {
    const connection = new ServerConnection(this.options, this.limits, link, caller);
    link.attach(connection);
    this.begin(wire, link.socket, connection);
    return link;
  }

  private handOver(socket: Socket, firstBytes: Buffer, wire: Socket, caller: Caller): void {
    const { onOtherProtocol } = this.options;
    if (onOtherProtocol === undefined) {
      refuseOtherProtocol(socket, firstBytes);
      return;
    }
    socket.pause();
    socket.unshift(firstBytes);
    this.begin(wire, socket, onOtherProtocol({ socket, caller, ...this.open.watch(wire) }));
    socket.resume();
  }

  private begin(wire: Socket, socket: Socket, connection: Conversation): void {
    this.open.attach(wire, socket, connection);
    if (this.draining) {
      connection.drain();
    }
  }
}

const HTTP_1_METHOD = /^[A-Z]{3,10} /;

/** HTTP/1 gets an answer that people can read; anything else (TLS, noise) gets a closed connection. */
function refuseOtherProtocol(socket: Socket, firstBytes: Buffer): void {
  if (!HTTP_1_METHOD.test(firstBytes.toString("latin1", 0, 16))) {
    socket.destroy();
    return;
  }
  const body = "This port speaks gRPC (HTTP/2).\n";
  const head = [
    "HTTP/1.1 505 HTTP Version Not Supported",
    "content-type: text/plain",
    `content-length: ${body.length}`,
    "connection: close",
  ];
  socket.end(`${head.join("\r\n")}\r\n\r\n${body}`, () => socket.destroy());
}
