/**
 * The client's interface to one gRPC connection. Types only.
 * A channel is one connection: it never dials again, never retries and never balances; its owner decides that.
 */
import type { LookupAddress } from "node:dns";
import type { Metadata } from "./terms/metadata.ts";
import type { GrpcStatus } from "./terms/status.ts";
import type { Security } from "./tls/client.ts";

/**
 * The cause of a call's end, which determines what is known of its effect. `answered`: the server, with a status of its own. `untouched`:
 * the server did not look at the call and never will; it did not leave, or GOAWAY or REFUSED_STREAM said so. `lost`: the connection broke.
 * `reset`: the server ended the stream. `given-up`: this side did: cancelled, too late, or an answer that it cannot take. After the last
 * three the server may have done what it was asked.
 */
export type CallEnding = "answered" | "untouched" | "lost" | "reset" | "given-up";

/** How a call ended, as its client sees it. */
export interface CallStatus {
  readonly ending: CallEnding;
  readonly status: GrpcStatus;
  /** Text for people; empty for OK. */
  readonly statusMessage: string;
  /** The trailing metadata. */
  readonly trailers: Metadata;
}

/** The outcome of a unary call; never thrown. `message` is there exactly when `status` is OK. */
export interface UnaryReply extends CallStatus {
  readonly message: Uint8Array | undefined;
}

export interface CallOptions {
  /** Deadline from now in milliseconds, sent as grpc-timeout and kept on this side too. Default: none. */
  readonly timeoutMs?: number;
  readonly metadata?: Metadata;
  /** Lowers the channel's limit for a message of the response. */
  readonly responseBytesMax?: number | undefined;
  /** Takes the call back when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** The callbacks of a streaming call. All are called from the event loop, never from inside a method of the stream. */
export interface ClientStreamEvents {
  /** The response's headers came: the server has taken the call. */
  readonly onHeaders?: (metadata: Metadata) => void;
  /** Each message as it is complete. It may be kept, at the price of holding the socket chunk it came in (up to 64 KiB). */
  readonly onMessage?: (message: Uint8Array) => void;
  /** The bytes as they arrive, with the prefixes of the messages. Without `onMessage`, they may be kept, and nothing is gathered. */
  readonly onBytes?: (bytes: Uint8Array) => void;
  /** After a refused `send`, once the queue is half empty. */
  readonly onDrain?: () => void;
  /** The call's end, once, always the last one called; UNAVAILABLE where the connection was lost. */
  readonly onEnd: (end: CallStatus) => void;
}

export interface ClientStream {
  readonly closed: boolean;
  /** Bytes taken by `send` that the connection has not been given yet. */
  readonly queuedBytes: number;
  /** Bytes that have arrived of a message that is not complete yet. */
  readonly partialBytes: number;
  /**
   * Queues one message. False: NOT taken, because the queue is above its bound or the call has ended; `onDrain` tells when to try again.
   * Keeps `message` without a copy: the caller must never change it afterwards. `rest`: the message goes on with these bytes, kept as well.
   */
  send(message: Uint8Array, rest?: Uint8Array): boolean;
  /** No more messages from this side. */
  halfClose(): void;
  /** Takes the call back; `onEnd` follows with CANCELLED. */
  cancel(): void;
  /** Lets the server send no more than its window: up to 4 MiB of messages still come. */
  pause(): void;
  /** Ends a pause. */
  resume(): void;
}

/**
 * The events of a connection: `onSecured` and `onConnected` at most once, `onChange` at any time after them, then exactly one of `onRefused`
 * and `onClosed`, unless the owner closed it. All are called from the event loop, never from inside `connect`.
 */
export interface ChannelEvents {
  /** The TLS handshake is done: a live process has proved itself. Its SETTINGS take another round trip. */
  readonly onSecured?: () => void;
  /** The server's first SETTINGS came: a live process that speaks HTTP/2, not merely a kernel that accepts. */
  readonly onConnected: () => void;
  /** `usable` or `hasRoom` may have changed by the server's word: it said goodbye, or takes another number of calls at once. */
  readonly onChange?: () => void;
  /** The machine refused the connection (ECONNREFUSED): nobody listens at that port. */
  readonly onRefused: () => void;
  /** The connection could not be made for another reason, or ended later; `reason` is for people, `code` the system's, such as ENOTFOUND. */
  readonly onClosed: (reason: string, code?: string) => void;
}

export interface ConnectOptions {
  readonly host: string;
  readonly port: number;
  /** The addresses of `host`, to be tried in turn. Default: it is looked up, before the connect timeout begins. */
  readonly addresses?: readonly LookupAddress[] | undefined;
  /** How both ends prove who they are. Default: they do not, and speak in plain text. */
  readonly security?: Security | undefined;
  /** Milliseconds from dialling to the server's SETTINGS. Default 5,000. */
  readonly connectTimeoutMs?: number;
  /** Largest message received. Default 2 MiB + 64 KiB; peers that send batches of 1 MiB fit. */
  readonly messageBytesMax?: number;
  /** Bytes queued on one stream above which `send` refuses the next message. Default 4 MiB. */
  readonly streamQueueBytesMax?: number;
  /** Whether open calls keep the process alive. Default true. */
  readonly keepsProcessAlive?: boolean;
}

/**
 * One HTTP/2 connection, with prior knowledge. Calls may be made at once; they leave when the connection is there. Without open
 * calls it does not keep the process alive.
 */
export interface Channel {
  /** Whether calls can still be made: not closed, and the server has not said goodbye. */
  readonly usable: boolean;
  /** Whether one more call would be below the number that the server takes at once. */
  readonly hasRoom: boolean;
  /** Whether it still waits for DNS to give the addresses of the host. */
  readonly isLookingUp?: boolean;
  /** Whether it still waits for the machine to accept the connection. */
  readonly isDialling?: boolean;
  /** `message` must not change until the call ends. Always resolves: errors are a status. */
  unary(path: string, message: Uint8Array, options?: CallOptions): Promise<UnaryReply>;
  /** Opens a streaming call of any kind; its headers leave at once. */
  open(path: string, events: ClientStreamEvents, options?: CallOptions): ClientStream;
  /** Takes no new calls, and closes once the open ones have ended, as after the server's goodbye. */
  retire?(reason: string): void;
  /** Ends open calls with CANCELLED and closes after what is queued was written; none of the channel's events follows. */
  close(): void;
  /** Ends the connection at once, whether the other side is there or not: what was queued is lost. None of the channel's events follows. */
  abort(): void;
}
