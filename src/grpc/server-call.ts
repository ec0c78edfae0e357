/**
 * One call that needs state of its own on the server: every streaming call, and a unary one until its request is complete. Owns the stream's
 * receive window, its reader and its send queue. Must never call a handler back after the call has ended.
 */

import { MESSAGE_PREFIX_BYTES } from "../base/message-prefix.ts";
import { Queue } from "../base/queue.ts";
import type { Backlog } from "./backlog.ts";
import type { Deadlines } from "./deadlines.ts";
import { Gzipped } from "./gzipped.ts";
import { endsWithConnection, type HalfMessageHost } from "./half-message.ts";
import { ERROR, readU32 } from "./http2/frames.ts";
import { SendQueue } from "./http2/sender.ts";
import { RECEIVE_STREAM_WINDOW } from "./http2/session.ts";
import { giveBack } from "./http2/spares.ts";
import { unpooled } from "./http2/unpooled.ts";
import type { Intake } from "./intake.ts";
import { MessageReader, tooLarge } from "./message-reader.ts";
import { type RequestHead, requestMetadata } from "./request.ts";
import { type End, headerFields, trailerFields, trailersOnlyFields } from "./response-fields.ts";
import type { Caller } from "./terms/caller.ts";
import { EMPTY_METADATA, fieldOf, type Metadata } from "./terms/metadata.ts";
import type { CancelReason, Outflow, Rejection, ServerStream, Tally, Unhandled } from "./terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "./terms/status.ts";

/** The memory charged for a call, besides its messages and headers. */
const CALL_BYTES = 1024;
/** A held message costs this besides its bytes, so that empty ones are bounded too. */
const HELD_MESSAGE_OVERHEAD = 64;
const EARLY_FRAME_OVERHEAD = 256;
const ONE_MESSAGE = "a unary call takes exactly one message";

/** The part of its connection that a call uses. */
export interface CallHost extends HalfMessageHost {
  readonly caller: Caller;
  readonly messageBytesMax: number;
  readonly unhandled: Unhandled | undefined;
  readonly intake: Intake;
  readonly backlog: Backlog;
  readonly deadlines: Deadlines;
  /** What the peer may send on a stream before it is granted more. */
  readonly streamWindow: number;
  deadlineMs(stream: number): number | undefined;
  drain(why: string): void;
  /** A stream with more bytes queued takes no further message now. */
  queueBytesMax(): number;
  /** Monotonic milliseconds. */
  now(): number;
  /** Counts memory held for this connection's requests; false where that is too much. */
  hold(difference: number): boolean;
  /** Sends RST_STREAM on an already forgotten stream, after an error by the client. Too many of these end the connection. */
  reset(stream: number, code: number): void;
  /** A call ends with a status of ours. */
  failed(end: End): void;
  /** A unary call has its whole request; the call object is done. */
  unaryComplete(call: ServerCall, message: Uint8Array): void;
  /** The call is over and forgotten; `unread` where the peer may still be sending. */
  callOver(call: Pick<ServerCall, "stream" | "head">, unread: boolean): void;
}

export class ServerCall implements ServerStream {
  readonly stream: number;
  readonly head: RequestHead;
  tally: Tally | undefined;
  /** When its handler got the stream, if calls are timed. */
  begunAt: number | undefined;
  readonly queue: SendQueue;
  private readonly host: CallHost;
  private readonly reader: MessageReader;
  private readonly headBytes: number;
  private receiveWindow: number;
  /** The DATA of a unary request that the intake has not let in yet. It counts in `heldBytes`. */
  private early: Buffer[] | undefined;
  private receivedBytes = 0;
  /** A message spanned frames. A unary call's request then has a buffer of its own, which is used again. */
  private wasGathered = false;
  private headersSent = false;
  /** END_STREAM has been seen, though what came before it may still be in delivery. */
  private allReceived = false;
  private halfClosed = false;
  /** Ended by our side or gone: the handler has no more part in it. */
  private ended = false;
  private paused = false;
  private readonly held = new Queue<Uint8Array | Gzipped>();
  /** Held messages are being delivered, or the first waits for its turn to be decompressed. */
  private isDelivering = false;
  private heldBytes = 0;
  private countedBytes = 0;
  private messageCallback: ((message: Uint8Array) => void) | undefined;
  private halfCloseCallback: (() => void) | undefined;
  private cancelCallback: ((reason: CancelReason) => void) | undefined;

  constructor(stream: number, head: RequestHead, host: CallHost) {
    this.stream = stream;
    this.head = head;
    this.host = host;
    this.receiveWindow = host.streamWindow;
    this.queue = new SendQueue(stream, host.session.sender.streamWindow);
    this.reader = new MessageReader(
      host.messageBytesMax,
      (message, isCompressed) => (isCompressed ? this.onCompressed(new Gzipped(message)) : this.onWholeMessage(message)),
      (bytes) => this.tooLarge(bytes),
      head.isGzip,
    );
    // A unary request is held until the client has ended its stream.
    this.paused = head.unary !== undefined;
    this.headBytes = CALL_BYTES + head.fields.reduce((sum, text) => sum + text.length, 0);
    this.count();
  }

  get metadata(): Metadata {
    return requestMetadata(this.head);
  }

  get caller(): Caller {
    return this.host.caller;
  }

  get closed(): boolean {
    return this.ended;
  }

  get hasResponded(): boolean {
    return this.headersSent || this.ended;
  }

  get writable(): boolean {
    const { bytes, source } = this.queue;
    return !this.ended && source === undefined && (bytes === 0 || bytes <= this.host.queueBytesMax());
  }

  get isBehind(): boolean {
    return this.host.session.sender.isTight;
  }

  deadlineMs(): number | undefined {
    return this.host.deadlineMs(this.stream);
  }

  sendHeaders(metadata: Metadata = EMPTY_METADATA): void {
    if (!this.ended && !this.headersSent) {
      this.headersSent = true;
      this.host.session.writer.headers(this.stream, headerFields(metadata), false);
    }
  }

  send(message: Uint8Array, rest?: Uint8Array): boolean {
    if (!this.writable) {
      this.armDrain();
      return false;
    }
    this.sendHeaders();
    this.head.counts.sent++;
    this.tally?.sent(message.length + (rest?.length ?? 0));
    this.host.session.sender.send(this.queue, rest === undefined ? [message] : [message, rest]);
    return true;
  }

  sendLong(outflow: Outflow): boolean {
    const { queue } = this;
    const { sender } = this.host.session;
    this.armDrain();
    if (!this.writable) {
      return false;
    }
    this.sendHeaders();
    this.head.counts.sent++;
    outflow.begin({
      take: (piece, isLast) => {
        this.tally?.sent(piece.length);
        sender.supply(queue, piece, isLast);
      },
      fail: (status, message, trailers) => this.abort({ status, message, trailers }, "cancelled"),
    });
    sender.pour(queue, outflow);
    return true;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.messageCallback = callback;
  }

  onHalfClose(callback: () => void): void {
    this.halfCloseCallback = callback;
  }

  onCancel(callback: (reason: CancelReason) => void): void {
    this.cancelCallback = callback;
  }

  onDrain(callback: () => void): void {
    this.queue.onDrain = () =>
      this.host.defer(() => {
        if (!this.ended) {
          callback();
        }
      });
  }

  drainConnection(why: string): void {
    this.host.drain(why);
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    this.deliverHeld();
  }

  end(status: GrpcStatus = GRPC_STATUS.OK, message = "", trailers: Metadata = EMPTY_METADATA): void {
    if (!this.ended) {
      this.finish(status);
      this.drop();
      this.host.session.sender.afterLast(this.queue, () => this.writeEnd({ status, message, trailers }, "200"));
    }
  }

  /** Ends the call now, whatever is queued; the handler of a streaming call is told `reason`, if one is given. */
  abort(end: End, reason?: CancelReason, httpStatus = "200"): void {
    const callback = this.ended ? undefined : this.cancelCallback;
    this.finish(end.status);
    this.drop();
    if (!endsWithConnection(this.host, this.queue, end)) {
      this.host.session.sender.forget(this.queue);
      // A unary handler runs only after this object is done, so it has not seen the request.
      const trailers = this.head.streaming === undefined && end.trailers.length === 0 ? this.host.unhandled?.trailers : undefined;
      this.writeEnd(trailers === undefined ? end : { ...end, trailers }, httpStatus);
    }
    if (reason !== undefined) {
      callback?.(reason);
    }
  }

  /** Ends the call because of a bad message. If the handler had already started, the wasted work counts as a reset. */
  private refuse(status: GrpcStatus, message: string, reason?: CancelReason, trailers = EMPTY_METADATA): void {
    this.abort({ status, message, trailers }, reason);
    if (this.head.streaming !== undefined) {
      this.host.session.spendReset();
    }
  }

  /** Ends the stream with an error code of HTTP/2: the peer broke its rules. */
  violate(code: number): void {
    const callback = this.ended ? undefined : this.cancelCallback;
    this.forget();
    this.host.callOver(this, false);
    this.host.reset(this.stream, code);
    callback?.("cancelled");
  }

  /** The stream is gone at the peer's side. */
  cancelled(reason: CancelReason): void {
    const callback = this.ended ? undefined : this.cancelCallback;
    this.forget();
    this.host.callOver(this, false);
    callback?.(reason);
  }

  /** DATA, whose flow bytes the connection has counted already. */
  onData(data: Buffer, flowBytes: number, endStream: boolean): void {
    if (this.halfClosed) {
      return this.violate(ERROR.STREAM_CLOSED);
    }
    if (flowBytes > this.receiveWindow) {
      return this.violate(ERROR.FLOW_CONTROL_ERROR);
    }
    if (this.receivedBytes === 0 && this.head.unary !== undefined && data.length >= MESSAGE_PREFIX_BYTES) {
      this.enter(readU32(data, 1));
    }
    this.receiveWindow -= flowBytes;
    this.receivedBytes += data.length;
    this.allReceived = endStream;
    if (this.ended) {
      // Our response is queued. Further data is dropped, but the window stays open so that the peer can finish.
      this.halfClosed = endStream;
      return this.returnCredit();
    }
    if (this.take(data)) {
      endStream ? this.onEndStream() : this.returnCredit();
    }
  }

  /** Asks the intake for a request of `bytes`, unless that is about to be refused. */
  private enter(bytes: number): void {
    const { intake, messageBytesMax } = this.host;
    if (bytes <= messageBytesMax && !intake.enters(this.stream, bytes)) {
      this.early = [];
      intake.wait(this.stream, bytes, () => this.letIn());
    }
  }

  private letIn(): void {
    const early = Buffer.concat(this.early ?? []);
    this.early = undefined;
    this.heldBytes = 0;
    if (this.take(early)) {
      this.halfClosed ? this.onAllRead() : this.returnCredit();
    }
  }

  /** Reads DATA, or keeps it for later. False if the call has ended by that. */
  private take(data: Buffer): boolean {
    const fault = this.early === undefined ? this.reader.push(data, this.host.session) : undefined;
    this.wasGathered ||= this.reader.midway;
    if (this.early !== undefined) {
      this.early.push(unpooled([data]));
      this.heldBytes += data.length + EARLY_FRAME_OVERHEAD;
    }
    if (fault !== undefined) {
      this.refuse(fault.status, fault.message, "cancelled", fault.trailers);
    } else if (this.head.unary !== undefined && this.held.size > 1) {
      this.refuse(GRPC_STATUS.INTERNAL, ONE_MESSAGE);
    } else if (!this.ended && !this.count()) {
      this.refuse(GRPC_STATUS.RESOURCE_EXHAUSTED, "too many bytes of incomplete or waiting requests on this connection", "cancelled");
    }
    return !this.ended;
  }

  /** The client has sent all. */
  onEndStream(): void {
    if (this.halfClosed) {
      return this.violate(ERROR.STREAM_CLOSED);
    }
    if (this.head.contentLength !== undefined && this.head.contentLength !== this.receivedBytes) {
      return this.violate(ERROR.PROTOCOL_ERROR);
    }
    this.allReceived = true;
    this.halfClosed = true;
    if (!this.ended && this.early === undefined) {
      this.onAllRead();
    }
  }

  private onAllRead(): void {
    if (this.reader.midway) {
      return this.refuse(GRPC_STATUS.INTERNAL, "the last message is cut short", "cancelled");
    }
    if (this.head.unary === undefined) {
      this.announceHalfClose();
      return;
    }
    const message = this.held.peek();
    if (message instanceof Gzipped) {
      const { intake, backlog } = this.host;
      intake.leave(this.stream); // that share was for the compressed bytes
      intake.whenIn(this.stream, message.declaredBytes, () => backlog.add(() => this.complete(this.plain(message))));
    } else if (message === undefined) {
      this.refuse(GRPC_STATUS.INTERNAL, ONE_MESSAGE);
    } else {
      this.complete(message);
      if (this.wasGathered) {
        giveBack(message);
      }
    }
  }

  private complete(message: Uint8Array | undefined): void {
    if (message !== undefined) {
      this.drop();
      // Not a Buffer, whose `slice` copies nothing.
      this.host.unaryComplete(this, new Uint8Array(message.buffer, message.byteOffset, message.length));
    }
  }

  private tooLarge(bytes: number): Rejection {
    const { unhandled, messageBytesMax } = this.host;
    const isUnhandled = this.head.streaming === undefined && unhandled !== undefined;
    return isUnhandled
      ? unhandled.tooLarge(bytes, messageBytesMax, fieldOf(this.head.fields, ":path") ?? "")
      : tooLarge(bytes, messageBytesMax);
  }

  /** Undefined if the call has ended, or ends because the message is damaged. */
  private plain(message: Gzipped): Uint8Array | undefined {
    const plain = this.ended ? undefined : message.decompress();
    if (plain === undefined && !this.ended) {
      this.refuse(GRPC_STATUS.INTERNAL, "a message is not valid gzip, or longer than it declares", "cancelled");
    }
    return plain;
  }

  private armDrain(): void {
    this.queue.drainArmed = !this.ended;
    this.queue.drainBelow = this.host.queueBytesMax() / 2;
  }

  private onWholeMessage(message: Uint8Array): boolean {
    this.head.counts.receive(message.length);
    this.paused || this.held.size > 0 ? this.keep(message) : this.messageCallback?.(message);
    return !this.ended;
  }

  private onCompressed(message: Gzipped): boolean {
    if (message.declaredBytes > this.host.messageBytesMax) {
      const fault = this.tooLarge(message.declaredBytes);
      this.refuse(fault.status, fault.message, "cancelled", fault.trailers);
    } else {
      this.head.counts.receive(message.declaredBytes);
      this.keep(message);
      this.deliverHeld();
    }
    return !this.ended;
  }

  private keep(message: Uint8Array | Gzipped): void {
    this.held.push(message);
    this.heldBytes += message.length + HELD_MESSAGE_OVERHEAD;
  }

  /** Delivers in order until the handler pauses. A compressed message waits for the backlog, which then names it as `due`. */
  private deliverHeld(due?: Gzipped): void {
    if (this.isDelivering && due === undefined) {
      return;
    }
    this.isDelivering = true;
    for (let next = this.held.peek(); next !== undefined && !this.paused; next = this.held.peek()) {
      if (next instanceof Gzipped && next !== due) {
        const first = next;
        return this.host.backlog.add(() => this.deliverHeld(first));
      }
      this.held.shift();
      this.heldBytes -= next.length + HELD_MESSAGE_OVERHEAD;
      const message = next instanceof Gzipped ? this.plain(next) : next;
      if (message !== undefined) {
        this.messageCallback?.(message);
      }
    }
    this.isDelivering = false;
    if (!this.paused && !this.ended) {
      this.count();
      this.returnCredit();
      this.announceHalfClose();
    }
  }

  private announceHalfClose(): void {
    if (this.halfClosed && this.held.size === 0 && !this.paused) {
      const callback = this.halfCloseCallback;
      this.halfCloseCallback = undefined;
      callback?.();
    }
  }

  private writeEnd(end: End, httpStatus: string): void {
    const writer = this.host.session.writer;
    writer.headers(this.stream, this.headersSent ? trailerFields(end) : trailersOnlyFields(end, httpStatus), true);
    if (!this.allReceived) {
      // The response is complete without the rest of the request (RFC 9113 §8.1).
      writer.reset(this.stream, ERROR.NO_ERROR);
    }
    this.host.failed(end);
    this.host.callOver(this, !this.allReceived);
  }

  /** Grants back what was consumed, in bulk. A unary request that is let in can come in whole; a paused stream stays closed. */
  private returnCredit(): void {
    const keepsShut = !this.ended && (this.head.unary === undefined ? this.paused || this.held.size > 0 : !this.reader.midway);
    const window = Math.max(RECEIVE_STREAM_WINDOW, this.host.streamWindow);
    if (!keepsShut && !this.halfClosed && this.receiveWindow < window / 2) {
      this.host.session.writer.grant(this.stream, window - this.receiveWindow);
      this.receiveWindow = window;
    }
  }

  private count(): boolean {
    const holding = this.headBytes + this.reader.held + this.heldBytes;
    const difference = holding - this.countedBytes;
    this.countedBytes = holding;
    return difference === 0 || this.host.hold(difference);
  }

  /** Lets go of what was received. */
  private drop(): void {
    this.reader.discard();
    this.early = undefined;
    this.held.clear();
    this.heldBytes = 0;
    this.host.hold(-this.countedBytes);
    this.countedBytes = 0;
  }

  /** The handler has no more part in the call. */
  private finish(status: GrpcStatus): void {
    if (!this.ended && this.head.streaming !== undefined) {
      this.head.counts.end(status, this.begunAt);
    }
    this.ended = true;
  }

  private forget(): void {
    this.finish(GRPC_STATUS.CANCELLED);
    this.drop();
    this.host.session.sender.forget(this.queue);
  }
}
