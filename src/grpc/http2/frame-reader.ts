/**
 * Cuts a connection's bytes into frames. Each byte is copied once: the whole frames of a chunk together, and one that spans chunks alone.
 * Must never look at what frames mean, and must never hold a frame larger than we allowed.
 */
import { FRAME_HEADER_BYTES, readU24, readU31 } from "./frames.js";
import { Gather } from "./gather.js";

/** The receiver of frames. All positions are in `bytes`, which it may keep. */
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
      const frames = Buffer.allocUnsafeSlow(end - from);
      frames.set(frames.length === chunk.length ? chunk : chunk.subarray(from, end));
      this.deliver(frames);
    }
    if (end < chunk.length && this.sink.reading) {
      this.beginPartial(chunk.subarray(end));
    }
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

  private deliver(frames: Buffer): void {
    const { sink } = this;
    for (let at = 0; at < frames.length && sink.reading; ) {
      const ahead = sink.takeAhead(frames, at);
      if (ahead > 0) {
        at = ahead;
      } else {
        const length = readU24(frames, at);
        sink.onFrame(frames, at, length);
        at += FRAME_HEADER_BYTES + length;
      }
    }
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
      const frame = this.partial.take();
      this.sink.onFrame(frame, 0, frame.length - FRAME_HEADER_BYTES);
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
