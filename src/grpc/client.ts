/** Dials one server and gives its connection to its owner as a `Channel`. One attempt, one connection: dialling again is the owner's. */
import type { LookupAddress } from "node:dns";
import { isIP } from "node:net";
import { joinAddress, socketPathOf } from "../base/address.ts";
import type { CallOptions, Channel, ChannelEvents, ClientStream, ClientStreamEvents, ConnectOptions, UnaryReply } from "./channel.ts";
import { ClientConnection, type ClientOwner } from "./client-connection.ts";
import { SocketLink } from "./http2/socket-link.ts";
import { whenLate } from "./patience.ts";
import { openSocket, type Route } from "./tls/client.ts";

export const CONNECT_TIMEOUT_MS_DEFAULT = 5000;
/** A batch of 1 MiB in its envelope, or the answer to a request of 1.5 MiB. */
export const REPLY_BYTES_MAX_DEFAULT = 2 * 1024 * 1024 + 64 * 1024;
export const STREAM_QUEUE_BYTES_MAX_DEFAULT = 4 * 1024 * 1024;

/** The codes of a connect timeout: the machine has not answered, or it has, and its server is slow. */
export const UNREACHED = "ETIMEDOUT";
export const TOO_SLOW = "ESLOW";

/** The share of the connect timeout after which the next address is tried. */
const ADDRESS_SHARE = 1 / 4;

/** Dials. The outcome is reported through `events`, always asynchronously. */
export function connect(options: ConnectOptions, events: ChannelEvents): Channel {
  return new SocketChannel(options, events);
}

function routeOver(addresses: readonly LookupAddress[], timeoutMs: number): Route {
  const { address = "", family } = addresses[0] ?? {};
  return {
    lookup: (_host, { all }, found) => process.nextTick(() => (all === true ? found(null, [...addresses]) : found(null, address, family))),
    autoSelectFamilyAttemptTimeout: Math.ceil(timeoutMs * ADDRESS_SHARE),
  };
}

class SocketChannel implements Channel, ClientOwner {
  isLookingUp: boolean;
  private readonly link: SocketLink;
  private readonly connection: ClientConnection;
  private readonly events: ChannelEvents;
  private readonly keepsProcessAlive: boolean;
  private endTimeout = (): void => {};
  /** The system's code of what broke the connection. */
  private failure: string | undefined;
  private isConnected = false;
  /** The owner has closed the channel, or was told its end. */
  private silent = false;

  constructor(options: ConnectOptions, events: ChannelEvents) {
    const { host, port, security, addresses, connectTimeoutMs: timeoutMs = CONNECT_TIMEOUT_MS_DEFAULT } = options;
    const socket = openSocket(host, port, security, addresses && routeOver(addresses, timeoutMs));
    this.events = events;
    this.link = new SocketLink(socket);
    this.connection = new ClientConnection(
      {
        authority: socketPathOf(host) === undefined ? joinAddress(host, port) : "localhost",
        isEncrypted: security !== undefined,
        messageBytesMax: options.messageBytesMax ?? REPLY_BYTES_MAX_DEFAULT,
        streamQueueBytesMax: options.streamQueueBytesMax ?? STREAM_QUEUE_BYTES_MAX_DEFAULT,
      },
      this.link,
      this,
    );
    // The resolver has its own timeouts. A lookup cannot be cancelled, and the next would be just as slow.
    this.isLookingUp = addresses === undefined && socketPathOf(host) === undefined && isIP(host) === 0;
    if (this.isLookingUp) {
      socket.once("lookup", () => this.startTimeout(timeoutMs));
    } else {
      this.startTimeout(timeoutMs);
    }
    this.keepsProcessAlive = options.keepsProcessAlive ?? true;
    this.busy(true);
    socket.on("error", (error: NodeJS.ErrnoException) => {
      this.failure = error.code;
    });
    socket.once("secureConnect", () => {
      // The listener of `openSocket` came first, and has destroyed the socket if the certificate is bad.
      if (!socket.destroyed && !this.silent) {
        events.onSecured?.();
      }
    });
    this.link.attach(this.connection);
  }

  get usable(): boolean {
    return this.connection.usable;
  }

  get hasRoom(): boolean {
    return this.connection.hasRoom;
  }

  get isDialling(): boolean {
    return this.link.socket.connecting;
  }

  unary(path: string, message: Uint8Array, options: CallOptions = {}): Promise<UnaryReply> {
    return this.connection.unary(path, message, options);
  }

  open(path: string, events: ClientStreamEvents, options: CallOptions = {}): ClientStream {
    return this.connection.open(path, events, options);
  }

  retire(reason: string): void {
    this.connection.retire(reason);
  }

  close(): void {
    this.silent = true;
    this.connection.close();
    if (!this.isConnected) {
      this.link.socket.destroy(); // there is no server yet that could miss a goodbye
    }
  }

  abort(): void {
    this.silent = true;
    const { socket } = this.link;
    // During a shutdown a reset fails, and Node then never closes the socket, nor exits.
    const isShuttingDown = socket.writableEnded && !socket.writableFinished;
    if (socket.connecting || "encrypted" in socket || socket.remoteAddress === undefined || isShuttingDown) {
      socket.destroy(); // Node can reset only plain TCP
    } else {
      socket.resetAndDestroy();
    }
  }

  busy(isBusy: boolean): void {
    if (isBusy && this.keepsProcessAlive) {
      this.link.socket.ref();
    } else {
      this.link.socket.unref();
    }
  }

  connected(): void {
    this.isConnected = true;
    this.endTimeout();
    if (!this.silent) {
      this.events.onConnected();
    }
  }

  changed(): void {
    if (!this.silent) {
      this.events.onChange?.();
    }
  }

  over(reason: string): void {
    this.endTimeout();
    this.link.defer(() => this.report(reason));
  }

  private startTimeout(timeoutMs: number): void {
    const { socket } = this.link;
    this.isLookingUp = false;
    this.endTimeout = whenLate(timeoutMs, () => {
      socket.destroy(Object.assign(new Error(`no answer within ${timeoutMs} ms`), { code: socket.connecting ? UNREACHED : TOO_SLOW }));
    });
  }

  private report(reason: string): void {
    if (this.silent) {
      return;
    }
    this.silent = true;
    if (this.failure === "ECONNREFUSED") {
      this.events.onRefused();
    } else {
      this.events.onClosed(reason, this.failure);
    }
  }
}
