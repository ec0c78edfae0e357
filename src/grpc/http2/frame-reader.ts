/**
 * Cuts a connection's bytes into frames. Frames are lent where they lie, and only one that spans chunks is gathered.
 * Must never look at what frames mean, and must never hold a frame larger than we allowed.
 */
import { assert } from "../../base/assert.ts";
import { FRAME_HEADER_BYTES, readU24, readU31 } from "./frames.ts";
import { Gather } from "./gather.ts";
import { giveBack } from "./spares.ts";

const NONE = Buffer.alloc(0);

/** The receiver of frames. All positions are in `bytes`, which are valid only during the call: see `FrameReader.keep`. */
export interface FrameSink {
  /** False once nothing more is to be read. */
  readonly reading: boolean;
  /** Offers a whole frame in place, as a fast path. Returns the position after the consumed bytes, or 0 for the slow path (`onFrame`). */
  takeAhead(bytes: Buffer, at: number): number;
  onFrame(bytes: Buffer, at: number, length: number): void;
  onOversizedFrame(length: number): void;
}

/** The reader of one connection. */
export class FrameReader {
  private readonly sink: FrameSink;
  private readonly frameBytesMax: number;
  private readonly partial = new Gather();
  /** The frames that are being delivered. */
  private lent: Buffer = NONE;
  /** Whether they were gathered, and are not a part of the caller's chunk. */
  private isGathered = false;
  /** The end of `lent` in memory that lasts, once the sink has asked for it. */
  private kept: Buffer | undefined;

  /** `frameBytesMax`: the largest payload that our SETTINGS allow. */
  constructor(sink: FrameSink, frameBytesMax: number) {
    this.sink = sink;
    this.frameBytesMax = frameBytesMax;
  }

  /** Memory held for a frame under way. */
  get held(): number {
    return this.partial.capacity;
  }

  /** Reads one chunk of any size, and keeps no view of it. */
  push(chunk: Buffer): void {
    const from = this.partial.length > 0 ? this.completePartial(chunk) : 0;
    const end = this.endOfWholeFrames(chunk, from);
    if (end > from) {
      this.deliver(end - from === chunk.length ? chunk : chunk.subarray(from, end), false);
    }
    if (end < chunk.length && this.sink.reading) {
      this.beginPartial(chunk.subarray(end));
    }
  }

  /**
   * The same bytes as `part` in memory that lasts, for a sink that is given a frame now. The following frames of the chunk are copied
   * with it, because an array for each would cost more. Bytes that are not lent are returned as they are.
   */
  keep(part: Buffer): Buffer {
    const { lent } = this;
    if (part.buffer !== lent.buffer) {
      return part;
    }
    const bytesToEnd = lent.byteOffset + lent.length - part.byteOffset;
    if (this.kept === undefined && this.isGathered) {
      this.kept = lent;
    } else if (this.kept === undefined) {
      this.kept = Buffer.allocUnsafeSlow(bytesToEnd);
      this.kept.set(lent.subarray(lent.length - bytesToEnd));
    }
    const at = this.kept.length - bytesToEnd;
    assert(at >= 0, "the parts of a chunk are kept in order");
    return this.kept.subarray(at, at + part.length);
  }

  private endOfWholeFrames(chunk: Buffer, from: number): number {
    let end = from;
    while (chunk.length - end >= FRAME_HEADER_BYTES) {
      const length = readU24(chunk, end);
      if (length > Math.min(this.frameBytesMax, chunk.length - end - FRAME_HEADER_BYTES)) {
        break;
      }
      end += FRAME_HEADER_BYTES + length;
    }
    return end;
  }

  private deliver(frames: Buffer, isGathered: boolean): void {
    const { sink } = this;
    this.lent = frames;
    this.isGathered = isGathered;
    for (let at = 0; at < frames.length && sink.reading;) {
      const ahead = sink.takeAhead(frames, at);
      if (ahead > 0) {
        at = ahead;
      } else {
        const length = readU24(frames, at);
        sink.onFrame(frames, at, length);
        at += FRAME_HEADER_BYTES + length;
      }
    }
    if (isGathered && this.kept === undefined) {
      giveBack(frames);
    }
    this.lent = NONE;
    this.kept = undefined;
  }

  private beginPartial(start: Buffer): void {
    const length = start.length < FRAME_HEADER_BYTES ? 0 : readU24(start, 0);
    if (length > this.frameBytesMax) {
      this.sink.onOversizedFrame(length);
    } else {
      this.partial.expect(FRAME_HEADER_BYTES + length);
      this.partial.append(start);
    }
  }

  /** Adds to the frame under way; the position in `chunk` after it, or the chunk's end while it is not complete. */
  private completePartial(chunk: Buffer): number {
    let at = 0;
    if (this.partial.length < FRAME_HEADER_BYTES) {
      at = Math.min(this.partial.missing, chunk.length);
      this.partial.append(chunk.subarray(0, at));
      if (this.partial.missing > 0) {
        return at;
      }
      const length = (this.partial.at(0) << 16) | (this.partial.at(1) << 8) | this.partial.at(2);
      if (length > this.frameBytesMax) {
        this.sink.onOversizedFrame(length);
        return chunk.length;
      }
      this.partial.expect(FRAME_HEADER_BYTES + length);
    }
    const end = Math.min(chunk.length, at + this.partial.missing);
    this.partial.append(chunk.subarray(at, end));
    if (this.partial.missing === 0) {
      this.deliver(this.partial.take(), true);
    }
    return end;
  }
}

/** The type, flags and stream of the frame header at `bytes[at]`. */
export function frameType(bytes: Buffer, at: number): number {
  return bytes[at + 3] as number;
}

export function frameFlags(bytes: Buffer, at: number): number {
  return bytes[at + 4] as number;
}

export function frameStream(bytes: Buffer, at: number): number {
  return readU31(bytes, at + 5);
}
