/**
 * The sending side of flow control (RFC 9113 §5.2): streams take turns to send as much as the peer's windows and our output allow.
 * Must never send a byte beyond a window, and must never let one stream that cannot go on keep others waiting.
 */

import { assert, present } from "../../base/assert.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { MESSAGE_PREFIX_BYTES, messagePrefix } from "../../base/message-prefix.ts";
import {
  copySmall,
  FLAG,
  FRAME,
  FRAME_BYTES_DEFAULT,
  FRAME_HEADER_BYTES,
  WINDOW_DEFAULT,
  WINDOW_MAX,
  writeFrameHeader,
  writeU32,
} from "./frames.ts";
import { type Output, type OutputOwner, REFERENCE_BYTES_MIN } from "./output.ts";

/** With this much waiting to be written, DATA stays in its stream's queue: otherwise a slow socket's output would keep growing. */
export const OUTPUT_BYTES_HIGH = 1024 * 1024;
/** While the connections' memory is tight, an answer is made and written in pieces of this size. */
export const TIGHT_PIECE_BYTES = 8 * 1024;
/** Once sources have made this much, they rest until the next write is done: short messages then find little ahead of them. */
const SUPPLIED_BYTES_MAX = 192 * 1024;
/** Consumed parts are removed from a queue in groups. */
const COMPACT_AFTER = 64;
/** Parts below a quarter of this are copied into arrays of this size while they wait: one of 45 bytes takes 700 by itself. */
const ROOM_BYTES = 4096;

/** The maker of bytes that are too many to be queued. */
export interface Source {
  /** Memory that it holds. */
  readonly heldBytes: number;
  /** Asks for one call of `Sender.supply`, now or later. See `Outflow.pull`. */
  pull(bytesMax?: number): void;
  /** Nothing more is wanted. */
  close(): void;
}

/** The pending data of one stream. Owned by its call; only a `Sender` changes it. */
export class SendQueue {
  readonly stream: number;
  /** The peer's flow-control window for this stream. It can be negative after the peer shrank its settings. */
  window: number;
  /** Bytes queued. */
  bytes = 0;
  /** Writes what follows the last byte (trailers); undefined where the stream stays open or END_STREAM rides on DATA. */
  afterLast: (() => void) | undefined;
  /** Set END_STREAM on the DATA frame with the last byte. */
  endStream = false;
  /** Called once the queue is down to `drainBelow`, if armed by a refused send. */
  onDrain: (() => void) | undefined;
  drainBelow = 0;
  drainArmed = false;
  /** Makes what follows the queued bytes. */
  source: Source | undefined;
  /** Its source has made some bytes, and not yet the last. */
  isPouring = false;
  private parts: Uint8Array[] = [];
  private head = 0;
  private headOffset = 0;
  /** Where small parts are copied to, up to `roomEnd`; the last part ends there. */
  private room: Uint8Array | undefined;
  private roomEnd = 0;

  constructor(stream: number, window: number) {
    this.stream = stream;
    this.window = window;
  }

  /** Whether all has left. */
  get isEmpty(): boolean {
    return this.bytes === 0 && this.source === undefined;
  }

  /** Whether the peer may have a part of a message. */
  get isMidway(): boolean {
    return this.bytes > 0 || this.isPouring;
  }

  /** `waits`: other data is ahead of this part, so it will stay queued for a while. */
  push(part: Uint8Array, waits = false): void {
    if (part.length === 0) {
      return;
    }
    this.bytes += part.length;
    if (waits && part.length < ROOM_BYTES / 4) {
      this.gather(part);
    } else {
      this.room = undefined;
      this.parts.push(part);
    }
  }

  private gather(part: Uint8Array): void {
    const end = this.roomEnd + part.length;
    if (this.room === undefined || end > ROOM_BYTES) {
      this.room = new Uint8Array(ROOM_BYTES);
      this.room.set(part);
      this.roomEnd = part.length;
      this.parts.push(this.room.subarray(0, part.length));
    } else {
      this.room.set(part, this.roomEnd);
      this.roomEnd = end;
      this.parts[this.parts.length - 1] = this.room.subarray(0, end);
    }
  }

  /** Moves the next `count` bytes to `output`. */
  moveTo(output: Output, count: number): void {
    assert(count <= this.bytes, "only queued bytes are sent");
    let left = count;
    while (left > 0) {
      const part = this.parts[this.head] as Uint8Array;
      const piece = part.subarray(this.headOffset, this.headOffset + left);
      output.append(piece);
      left -= piece.length;
      this.headOffset += piece.length;
      if (this.headOffset === part.length) {
        this.head++;
        this.headOffset = 0;
      }
    }
    this.bytes -= count;
    if (this.head === this.parts.length) {
      this.room = undefined; // its part is gone
    }
    if (this.bytes === 0 || this.head >= COMPACT_AFTER) {
      this.parts = this.parts.slice(this.head);
      this.head = 0;
    }
  }

  clear(): void {
    this.parts = [];
    this.room = undefined;
    this.head = 0;
    this.headOffset = 0;
    this.bytes = 0;
    this.afterLast = undefined;
    this.onDrain = undefined;
  }
}

/** See `SessionPort`. */
type SenderOwner = Pick<OutputOwner, "grew"> & { shareBytes?(): number };

/** The sending side of one connection. */
export class Sender {
  /** The peer's flow-control window for the connection. */
  window = WINDOW_DEFAULT;
  /** The initial window of each new stream, from the peer's settings. */
  streamWindow = WINDOW_DEFAULT;
  /** The largest DATA frame the peer takes. */
  frameBytesMax = FRAME_BYTES_DEFAULT;
  /** Bytes in the queues of all streams. */
  queued = 0;
  private readonly output: Output;
  private readonly owner: SenderOwner;
  private readonly onFrame: () => void;
  /** Streams with bytes and an open window of their own, in the order of their turns. */
  private readonly waiting = new Set<SendQueue>();
  private readonly sources = new Set<Source>();
  /** Streams with an open window whose sources are to be asked, in the order of their turns. */
  private readonly hungry = new Set<SendQueue>();
  /** The stream whose source makes a piece, or whose piece waits for the connection. With one at a time, many cost no more than one. */
  private fed: SendQueue | undefined;
  private suppliedBytes = 0;
  private isPulling = false;
  private isFeeding = false;
  private isStopped = false;

  /** `onFrame` is told of each DATA frame. */
  constructor(output: Output, owner: SenderOwner, onFrame: () => void) {
    this.output = output;
    this.owner = owner;
    this.onFrame = onFrame;
  }

  /** Memory held for all streams. */
  get held(): number {
    let bytes = this.queued;
    for (const { heldBytes } of this.sources) {
      bytes += heldBytes;
    }
    return bytes;
  }

  /** See `SessionPort.shareBytes`. */
  get isTight(): boolean {
    return Number.isFinite(this.owner.shareBytes?.());
  }

  /** Whether streams have something to send, and wait for nobody but the peer. */
  get awaitsPeer(): boolean {
    return !this.isPulling && (this.queued > 0 || this.sources.size > 0);
  }

  /** Whether `bytes` can leave now, in one frame, on a stream with `window`. */
  fits(bytes: number, window: number): boolean {
    return bytes <= this.window && bytes <= window && bytes <= this.frameBytesMax && this.hasOutputRoom();
  }

  /** Sends a message, whose parts may be several, or queues what cannot go yet. */
  send(queue: SendQueue, parts: readonly Uint8Array[]): void {
    const before = queue.bytes;
    let length = 0;
    for (const part of parts) {
      length += part.length;
    }
    if (this.goesWhole(queue, MESSAGE_PREFIX_BYTES + length)) {
      this.writeWhole(queue, parts, length);
      return;
    }
    const waits = before > 0;
    queue.push(messagePrefix(length), waits);
    for (const part of parts) {
      queue.push(part, waits);
    }
    this.queued += queue.bytes - before;
    this.owner.grew(queue.bytes - before);
    this.flushQueue(queue);
  }

  /** Sends bytes that are not a gRPC message, or queues what cannot go yet. */
  write(queue: SendQueue, bytes: Uint8Array): void {
    queue.push(bytes, queue.bytes > 0);
    this.queued += bytes.length;
    this.owner.grew(bytes.length);
    this.flushQueue(queue);
  }

  /** Sends what `source` makes, as fast as the peer takes it. Nothing else may be sent on the stream until it has ended. */
  pour(queue: SendQueue, source: Source): void {
    assert(queue.source === undefined, "a stream has one source at a time");
    queue.source = source;
    this.sources.add(source);
    this.owner.grew(source.heldBytes);
    this.settle(queue);
  }

  /** A source's answer to `pull`. `piece` may be empty. What cannot leave now is copied. */
  supply(queue: SendQueue, piece: Uint8Array, isLast: boolean): void {
    assert(this.fed === queue && this.isPulling, "a source supplies once for each pull");
    this.isPulling = false;
    queue.isPouring = !isLast && (queue.isPouring || piece.length > 0);
    if (isLast) {
      this.dropSource(queue);
    }
    this.suppliedBytes += piece.length;
    const copied = this.copyOut(queue, piece);
    this.write(queue, copied === piece.length ? EMPTY_BYTES : new Uint8Array(piece.subarray(copied)));
  }

  /** Lets END_STREAM follow the last byte: on the last DATA frame or, where nothing waits, on an empty one. */
  endWithData(queue: SendQueue): void {
    queue.endStream = true;
    if (queue.bytes === 0) {
      this.frameHeader(queue.stream, 0, FLAG.END_STREAM);
    }
  }

  /** Calls `write` once all bytes have left: now, or later. */
  afterLast(queue: SendQueue, write: () => void): void {
    if (queue.isEmpty) {
      write();
    } else {
      queue.afterLast = write;
    }
  }

  /** Adds to one stream's window. False: beyond the limit (FLOW_CONTROL_ERROR). */
  credit(queue: SendQueue, increment: number): boolean {
    if (queue.window + increment > WINDOW_MAX) {
      return false;
    }
    queue.window += increment;
    this.flushQueue(queue);
    return true;
  }

  /** Changes the windows of all streams, and only then sends. False: one is beyond the limit. */
  creditAll(queues: readonly SendQueue[], difference: number): boolean {
    for (const queue of queues) {
      queue.window += difference;
      if (queue.window <= 0) {
        this.waiting.delete(queue);
        this.hungry.delete(queue);
      }
    }
    return queues.every((queue) => this.credit(queue, 0));
  }

  /** Adds to the connection's window. False: beyond the limit. */
  creditConnection(increment: number): boolean {
    if (this.window + increment > WINDOW_MAX) {
      return false;
    }
    this.window += increment;
    this.flushAll();
    return true;
  }

  /** What was taken from the output is written. */
  onWritten(): void {
    this.suppliedBytes = 0;
    this.flushAll();
  }

  /** Sends what can go, each stream one frame in turn. */
  flushAll(): void {
    this.feed();
    while (this.waiting.size > 0 && this.window > 0 && this.hasOutputRoom()) {
      const queue = present(this.waiting.values().next().value, "a set that is not empty has a first element");
      this.waiting.delete(queue);
      this.frame(queue);
      this.settle(queue);
    }
  }

  /** The stream is gone: what it had to send goes nowhere. */
  forget(queue: SendQueue): void {
    this.waiting.delete(queue);
    this.queued -= queue.bytes;
    const { source } = queue;
    queue.clear();
    if (source !== undefined || this.fed === queue) {
      this.dropSource(queue);
      source?.close();
      this.hungry.delete(queue);
      this.isPulling &&= this.fed !== queue;
      this.fed = this.fed === queue ? undefined : this.fed;
      this.feed();
    }
  }

  /** The connection is over: no source is asked again. */
  stop(): void {
    this.isStopped = true;
  }

  private hasOutputRoom(): boolean {
    const { size } = this.output;
    return size < TIGHT_PIECE_BYTES || (size < OUTPUT_BYTES_HIGH && !this.isTight);
  }

  private dropSource(queue: SendQueue): void {
    if (queue.source !== undefined) {
      this.sources.delete(queue.source);
      queue.source = undefined;
    }
  }

  /** Asks sources in turn, as long as they answer at once and the peer takes what they make. */
  private feed(): void {
    if (this.hungry.size === 0 || this.isFeeding) {
      return;
    }
    this.isFeeding = true;
    for (const queue of this.hungry) {
      const rests = this.suppliedBytes >= SUPPLIED_BYTES_MAX && !this.output.isIdle;
      if (this.fed !== undefined || this.isStopped || this.window <= 0 || rests) {
        break;
      }
      this.hungry.delete(queue);
      this.fed = queue;
      this.isPulling = true;
      // One byte beyond the window, so that a source that ends there finds its end.
      queue.source?.pull(this.isTight ? Math.min(queue.window + 1, TIGHT_PIECE_BYTES) : undefined);
    }
    this.isFeeding = false;
  }

  /** Whether a message can leave now, in one frame and by a copy, with nothing before it and nothing to do after it. */
  private goesWhole(queue: SendQueue, bytes: number): boolean {
    const isFirst = queue.bytes === 0 && this.waiting.size === 0 && queue.afterLast === undefined;
    return isFirst && bytes < REFERENCE_BYTES_MIN && this.fits(bytes, queue.window);
  }

  /** The fast path for nearly all messages: frame, prefix and message in one piece of the output. */
  private writeWhole(queue: SendQueue, parts: readonly Uint8Array[], messageBytes: number): void {
    const { output } = this;
    const length = MESSAGE_PREFIX_BYTES + messageBytes;
    let at = output.reserve(FRAME_HEADER_BYTES + length);
    const { bytes } = output;
    writeFrameHeader(bytes, at, { length, type: FRAME.DATA, flags: queue.endStream ? FLAG.END_STREAM : 0, stream: queue.stream });
    at += FRAME_HEADER_BYTES;
    bytes[at] = 0;
    writeU32(bytes, at + 1, messageBytes);
    at += MESSAGE_PREFIX_BYTES;
    for (const part of parts) {
      at = copySmall(bytes, at, part);
    }
    queue.window -= length;
    this.window -= length;
    this.onFrame();
  }

  /** Copies as much of `bytes` into the output as may leave now, and returns how much that is. One long write costs less than many parts. */
  private copyOut(queue: SendQueue, bytes: Uint8Array): number {
    let at = 0;
    while (queue.bytes === 0 && this.waiting.size === 0 && this.hasOutputRoom()) {
      const count = Math.min(bytes.length - at, queue.window, this.window, FRAME_BYTES_DEFAULT);
      if (count <= 0) {
        break;
      }
      this.frameHeader(queue.stream, count, 0);
      this.output.copy(bytes.subarray(at, at + count));
      this.countFrame(queue, count);
      at += count;
    }
    return at;
  }

  private flushQueue(queue: SendQueue): void {
    // While others wait for the connection, this one takes its turn behind them.
    if (this.waiting.size === 0) {
      while (queue.bytes > 0 && queue.window > 0 && this.window > 0 && this.hasOutputRoom()) {
        this.frame(queue);
      }
    }
    this.settle(queue);
  }

  private frame(queue: SendQueue): void {
    const count = Math.min(queue.bytes, queue.window, this.window, this.frameBytesMax);
    const last = queue.endStream && count === queue.bytes;
    this.frameHeader(queue.stream, count, last ? FLAG.END_STREAM : 0);
    queue.moveTo(this.output, count);
    this.queued -= count;
    this.countFrame(queue, count);
  }

  private countFrame(queue: SendQueue, count: number): void {
    queue.window -= count;
    this.window -= count;
    this.onFrame();
  }

  private frameHeader(stream: number, length: number, flags: number): void {
    const at = this.output.reserve(FRAME_HEADER_BYTES);
    writeFrameHeader(this.output.bytes, at, { length, type: FRAME.DATA, flags, stream });
  }

  /** After sending: requeues the stream or finishes it, and tells a refused sender that there is room. */
  private settle(queue: SendQueue): void {
    if (queue.bytes > 0 && queue.window > 0) {
      this.waiting.add(queue);
    } else {
      this.waiting.delete(queue);
    }
    if (this.fed === queue && !this.isPulling && !this.waiting.has(queue)) {
      this.fed = undefined;
    }
    if (queue.source !== undefined && queue.bytes === 0 && queue.window > 0 && this.fed !== queue) {
      this.hungry.add(queue);
    }
    if (queue.isEmpty && queue.afterLast !== undefined) {
      const write = queue.afterLast;
      queue.afterLast = undefined;
      write();
    }
    if (queue.drainArmed && queue.bytes <= queue.drainBelow && queue.source === undefined) {
      queue.drainArmed = false;
      queue.onDrain?.();
    }
    this.feed();
  }
}
