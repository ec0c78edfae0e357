/**
 * The gRPC layer's interface to services: handlers by path, and what they may do with a call. Types only.
 * Nothing here knows HTTP/2 frames; nothing here may know keys or ballots.
 */

import type { CallCounts } from "./call-counts.ts";
import type { Caller } from "./caller.ts";
import type { GrpcLimits } from "./limits.ts";
import type { Metadata } from "./metadata.ts";
import type { SharedIntake } from "./shared-intake.ts";
import type { GrpcStatus } from "./status.ts";

/** Why a call ended before its handler did: the client cancelled it, its deadline passed, or its connection is gone. */
export type CancelReason = "cancelled" | "deadline" | "disconnected";

/** Messages that are made as their client reads: their bytes as gRPC has them, each message behind its prefix. */
export interface Outflow {
  /** Memory that it holds. */
  readonly heldBytes: number;
  /** Its one message as `send` would take it, if that is in memory. A caller that uses this closes the outflow. */
  readonly whole?: { readonly message: Uint8Array; readonly rest: Uint8Array };
  /** Asks for one call of the sink's `take`, now or later. Bytes beyond `bytesMax` would have to wait in memory. */
  pull(bytesMax?: number): void;
  /** Nothing more is wanted. */
  close(): void;
  /** Called once, before the first `pull`. After `close`, the last piece or a failure, `sink` hears nothing more. */
  begin(sink: OutflowSink): void;
}

export interface OutflowSink {
  /** The answer to one `pull`. `piece` may be empty, and is valid only until this returns. */
  take(piece: Uint8Array, isLast: boolean): void;
  /** The outflow has given up, perhaps in the middle of a message: the call must end. */
  fail(status: GrpcStatus, message: string, trailers: Metadata): void;
}

/** Where the answer of a call is counted. The service chooses the tally, because only it knows who calls. */
export interface Tally {
  /** Bytes of messages for the client. */
  sent(bytes: number): void;
  /** A unary call has ended. */
  end(status: GrpcStatus): void;
}

/**
 * One connection of a client, as a unary handler sees it; `stream` names the call. Answers may come in any order and at any later time
 * (group commit). An answer to a call that is gone, or was answered before, is dropped in silence. Answers of one turn of the event loop
 * leave in one write.
 */
export interface Responder {
  /** Ends the call with OK. `message` is copied: the caller may reuse it at once. */
  reply(stream: number, message: Uint8Array): void;
  /** The same for one long message. `outflow` is closed if the call ends before its last piece. */
  replyLong(stream: number, outflow: Outflow): void;
  /** Ends the call with `status` (not OK); `message` is text for people. */
  fail(stream: number, status: GrpcStatus, message: string, trailers?: Metadata): void;
  /** The request's metadata; empty once the call has ended. */
  metadata(stream: number): Metadata;
  /** Milliseconds that remain of the client's deadline, never negative; undefined where it set none or the call has ended. */
  deadlineMs(stream: number): number | undefined;
  /** Calls back once if the call ends before it is answered; never for a call that is gone already. One callback a call. */
  onCancel(stream: number, callback: (reason: CancelReason) => void): void;
  /** Whether the call waits for its answer: not answered, not cancelled, not past its deadline, and its connection there. */
  isOpen(stream: number): boolean;
  /** Makes `tally` count the call's answer. If one call of a connection is charged, each must be, before it can end. */
  charge?(stream: number, tally: Tally): void;
  /** Tells the client to make further calls over a new connection. Open calls go on. */
  drain?(why: string): void;
  /** The tally that was charged last. */
  readonly tally?: Tally | undefined;
  /** Whether so much waits for the client that an answer should rather be long than copied. */
  readonly isBehind?: boolean;
  /** Whether the connection is gone: no answer can reach the client. */
  readonly closed: boolean;
  readonly caller: Caller;
}

/**
 * Starts one unary call. `message` is a view into the socket's buffer, valid only until this function returns: copy what must stay.
 * May answer before it returns. Must not throw: what it throws is a bug and ends the process.
 */
export type UnaryHandler = (message: Uint8Array, responder: Responder, stream: number) => void;

/**
 * One streaming call (client, server or both ways). Callbacks are set in the handler, before it returns; a second one replaces the first.
 * Once the call has ended nothing is called back, and every method does nothing.
 */
export interface ServerStream {
  readonly metadata: Metadata;
  readonly caller: Caller;
  /** Set it to count the bytes that are sent. */
  tally?: Tally | undefined;
  /** Whether the call has ended, by either side. */
  readonly closed: boolean;
  /** Whether `send` would take a message now. */
  readonly writable: boolean;
  /** See `Responder.isBehind`. */
  readonly isBehind?: boolean;
  /** Milliseconds that remain of the client's deadline; undefined where it set none. */
  deadlineMs(): number | undefined;
  /** Sends the response headers now, with `metadata`; without it they leave with the first message. At most once, before `send`. */
  sendHeaders(metadata?: Metadata): void;
  /**
   * Queues one message. False: NOT taken, because the queue is above its bound or the call has ended; `onDrain` tells when to try again.
   * Keeps `message` without a copy: the caller must never change it afterwards. `rest` has further fields of the message, for callers that
   * send much that is the same and little that differs.
   */
  send(message: Uint8Array, rest?: Uint8Array): boolean;
  /**
   * Sends long messages behind those that are queued; false as for `send`. Until they have left, the stream takes nothing else, and then
   * calls `onDrain`. `outflow`, once taken, is closed if the call ends before its last piece.
   */
  sendLong(outflow: Outflow): boolean;
  /** Each message as it is complete. It may be kept, at the price of holding the socket chunk it came in (up to 64 KiB). */
  onMessage(callback: (message: Uint8Array) => void): void;
  /** The client has sent its last message. */
  onHalfClose(callback: () => void): void;
  /** The call ended before `end`; nothing is called after it. */
  onCancel(callback: (reason: CancelReason) => void): void;
  /** After a refused `send`, once the queue is half empty. */
  onDrain(callback: () => void): void;
  /** Stops `onMessage` and `onHalfClose`, and in time the client, whose window closes: what arrives is held. */
  pause(): void;
  /** See `Responder.drain`. */
  drainConnection?(why: string): void;
  /** Delivers what was held and goes on. */
  resume(): void;
  /** Ends the call after what is queued was sent. Default OK. */
  end(status?: GrpcStatus, message?: string, trailers?: Metadata): void;
}

/** Starts one streaming call. Must not throw. */
export type StreamHandler = (stream: ServerStream) => void;

/** The answer to a request that reaches no handler. */
export type Rejection = { readonly status: GrpcStatus; readonly message: string; readonly trailers?: Metadata };

/** The answer to a call that its caller may not make. `endsConnection`: only another handshake can help, so the caller has to dial again. */
export type Barring = Rejection & { readonly endsConnection?: boolean };

/** The errors for requests that no handler has seen, and that therefore had no effect. */
export interface Unhandled {
  /** Sent whenever a unary call ends before its request is complete, including at a deadline or a shutdown. */
  readonly trailers: Metadata;
  /** The status (not OK) and text for a unary request above `messageBytesMax`. */
  tooLarge(bytes: number, bytesMax: number, path: string): Rejection;
  /** The error for a unary request for which the connections have no memory left. */
  readonly overloaded?: Rejection;
}

/** Handlers by full path: `/package.Service/Method`. */
export interface Handlers {
  readonly unary: ReadonlyMap<string, UnaryHandler>;
  readonly streaming: ReadonlyMap<string, StreamHandler>;
}

/** The services of a server, and its bounds. */
export interface GrpcServices extends Handlers {
  /** Counts the calls that handlers get. */
  readonly counts?: CallCounts;
  /** Bounds the large requests of all connections together. */
  readonly intake?: SharedIntake;
  readonly limits?: Partial<GrpcLimits>;
  /** Without it such calls get no trailers, and RESOURCE_EXHAUSTED where they are too large. */
  readonly unhandled?: Unhandled;
  /**
   * Why `caller` may not make the calls of `path`, or undefined where it may. Asked once a connection and kind of request.
   * Default: everything is allowed.
   */
  readonly bar?: (path: string, caller: Caller) => Barring | undefined;
  /**
   * A limit has refused a call of the client at `address`, or ended or held back its connection. `trailers` are those of a refused call.
   * It may be called very often.
   */
  readonly onLimit?: (address: string, reason: string, trailers?: Metadata) => void;
  /** The paths of the unary calls that never wait for memory. Their answers must be tiny. */
  readonly urgent?: ReadonlySet<string>;
  /** The error text for an unknown path. Default: `no method PATH`. */
  readonly noMethod?: (path: string) => string | undefined;
  /** If more calls will be served soon: the answer to an unknown one, which lets its client try again. */
  readonly starting?: Required<Rejection>;
}
