/**
 * Writes the answers of unary calls: at once into the connection's output where the peer's windows allow, which is nearly always, else
 * through a queue. Must never put an error in the place of a reply: it may be that of a write.
 */

import { MESSAGE_PREFIX_BYTES } from "../base/message-prefix.ts";
import { endsWithConnection, type HalfMessageHost } from "./half-message.ts";
import { copySmall, FLAG, FRAME, FRAME_HEADER_BYTES, WINDOW_MAX, writeFrameHeader, writeU32 } from "./http2/frames.ts";
import { RepeatedBlock } from "./http2/hpack-encoder.ts";
import { SendQueue } from "./http2/sender.ts";
import type { Session } from "./http2/session.ts";
import { type End, OK_HEADERS, OK_TRAILERS, trailerFields, trailersOnlyFields } from "./response-fields.ts";
import type { Outflow } from "./terms/service.ts";

export class UnaryReplies {
  private readonly host: HalfMessageHost;
  private readonly session: Session;
  private readonly onDone: () => void;
  private readonly okHeaders = new RepeatedBlock(OK_HEADERS);
  private readonly okTrailers = new RepeatedBlock(OK_TRAILERS);
  /** Replies that wait for a window. */
  private readonly waiting = new Map<number, SendQueue>();
  /** Window updates for calls that are not answered yet. They are rare, so they are not stored per call. */
  private readonly extraCredit = new Map<number, number>();

  /** `onDone` is called when a waiting reply has left or was dropped. */
  constructor(host: HalfMessageHost, onDone: () => void) {
    this.host = host;
    this.session = host.session;
    this.onDone = onDone;
  }

  /** Replies that wait. */
  get size(): number {
    return this.waiting.size;
  }

  get queues(): Iterable<SendQueue> {
    return this.waiting.values();
  }

  has(stream: number): boolean {
    return this.waiting.has(stream);
  }

  /** Answers with OK. The call's request is complete. */
  reply(stream: number, message: Uint8Array): void {
    const extra = this.takeCredit(stream);
    const bytes = MESSAGE_PREFIX_BYTES + message.length;
    const sender = this.session.sender;
    if (!sender.fits(bytes, sender.streamWindow + extra)) {
      return sender.send(this.wait(stream, sender.streamWindow + extra), [new Uint8Array(message)]);
    }
    sender.window -= bytes;
    this.session.controlGuard.earn();
    this.writeWhole(stream, message);
  }

  /** The same for a message that is made as the client reads. */
  replyLong(stream: number, outflow: Outflow): void {
    const { sender, writer } = this.session;
    const queue = this.wait(stream, sender.streamWindow + this.takeCredit(stream));
    outflow.begin({
      take: (piece, isLast) => sender.supply(queue, piece, isLast),
      fail: (status, message, trailers) => {
        const end = { status, message, trailers };
        if (!endsWithConnection(this.host, queue, end)) {
          writer.headers(stream, trailerFields(end), true);
          this.forget(stream);
        }
      },
    });
    sender.pour(queue, outflow);
  }

  /** Ends a call without a message. */
  fail(stream: number, end: End, httpStatus?: string): void {
    this.takeCredit(stream);
    this.session.writer.headers(stream, trailersOnlyFields(end, httpStatus), true);
  }

  /** The client cancelled a call, so its waiting reply is dropped. */
  forget(stream: number): void {
    this.takeCredit(stream);
    const queue = this.waiting.get(stream);
    if (queue !== undefined) {
      this.session.sender.forget(queue);
      this.done(stream);
    }
  }

  /** Adds to the window of a call that waits for its answer, or whose answer waits. False: beyond the limit. */
  credit(stream: number, increment: number): boolean {
    const queue = this.waiting.get(stream);
    if (queue !== undefined) {
      return this.session.sender.credit(queue, increment);
    }
    const extra = (this.extraCredit.get(stream) ?? 0) + increment;
    if (this.session.sender.streamWindow + extra > WINDOW_MAX) {
      return false;
    }
    this.extraCredit.set(stream, extra);
    return true;
  }

  /** Ends all waiting replies where they are. `clear` follows. */
  breakOff(end: End): void {
    for (const stream of this.waiting.keys()) {
      this.session.writer.headers(stream, trailerFields(end), true);
    }
  }

  clear(): void {
    for (const queue of this.waiting.values()) {
      this.session.sender.forget(queue);
    }
    this.waiting.clear();
    this.extraCredit.clear();
  }

  private takeCredit(stream: number): number {
    if (this.extraCredit.size === 0) {
      return 0;
    }
    const extra = this.extraCredit.get(stream) ?? 0;
    this.extraCredit.delete(stream);
    return extra;
  }

  /** HEADERS, DATA and trailers in one piece of the output. */
  private writeWhole(stream: number, message: Uint8Array): void {
    const { output, writer } = this.session;
    const headers = this.okHeaders.encodeBy(writer.encoder);
    const trailers = this.okTrailers.encodeBy(writer.encoder);
    const length = MESSAGE_PREFIX_BYTES + message.length;
    let at = output.reserve(3 * FRAME_HEADER_BYTES + headers.length + length + trailers.length);
    const bytes = output.bytes;
    writeFrameHeader(bytes, at, { length: headers.length, type: FRAME.HEADERS, flags: FLAG.END_HEADERS, stream });
    at = copySmall(bytes, at + FRAME_HEADER_BYTES, headers);
    writeFrameHeader(bytes, at, { length, type: FRAME.DATA, flags: 0, stream });
    at += FRAME_HEADER_BYTES;
    bytes[at] = 0;
    writeU32(bytes, at + 1, message.length);
    at = copySmall(bytes, at + MESSAGE_PREFIX_BYTES, message);
    const flags = FLAG.END_HEADERS | FLAG.END_STREAM;
    writeFrameHeader(bytes, at, { length: trailers.length, type: FRAME.HEADERS, flags, stream });
    copySmall(bytes, at + FRAME_HEADER_BYTES, trailers);
  }

  /** Begins a reply whose message goes through a queue. */
  private wait(stream: number, window: number): SendQueue {
    const { writer } = this.session;
    const queue = new SendQueue(stream, window);
    this.waiting.set(stream, queue);
    writer.headers(stream, OK_HEADERS, false);
    queue.afterLast = () => {
      writer.headers(stream, OK_TRAILERS, true);
      this.done(stream);
    };
    return queue;
  }

  private done(stream: number): void {
    this.waiting.delete(stream);
    this.onDone();
  }
}
