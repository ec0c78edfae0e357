/** PeerFrame, the protobuf message around each protocol message between servers: one bytes field. By hand, since every batch passes here. */
import { ByteReader, ByteWriter, MalformedBytes } from "../../base/bytes.ts";
import { bytesTag } from "../../base/field-reader.ts";
import { FieldWriter, fieldBytes } from "../../base/field-writer.ts";
import { uncleared } from "../../base/native.ts";
import type { PeerFrame } from "../../core/ports/peer-transport.ts";
import { encodeHead, tailOf } from "../../paxos/codec/message-codec.ts";
import { BATCH_PAYLOAD_MAX } from "../../paxos/terms/batch.ts";
import type { Header, Message } from "../../paxos/terms/message.ts";

const PAYLOAD_FIELD = 1;
const TAG = bytesTag(PAYLOAD_FIELD);
const LENGTH_BYTES_MAX = 5;
/** The most bytes that stand before the payload. */
const HEAD_BYTES_MAX = 1 + LENGTH_BYTES_MAX;
/** Fields 2, a number, and 3, length-delimited. */
const LEFT_TAG = 0x10;
const PIECE_TAG = 0x1a;
const PIECE_HEAD_BYTES_MAX = 2 * HEAD_BYTES_MAX;
/** The largest batch, and what is around it. */
const JOINED_BYTES_MAX = BATCH_PAYLOAD_MAX + 1024 * 1024;

/**
 * `message` in a PeerFrame. The second piece is the message's tail itself, and the frame's own bytes go into room that the codec leaves
 * for them: no batch or chunk is copied.
 */
export function encodePeerFrame(header: Header, message: Message): PeerFrame {
  const bytes = encodeHead(header, message, HEAD_BYTES_MAX);
  const payload = tailOf(message);
  const length = bytes.length - HEAD_BYTES_MAX + payload.length;
  const frame = bytes.subarray(HEAD_BYTES_MAX - (fieldBytes(length) - length));
  new FieldWriter().begin(frame).head(PAYLOAD_FIELD, length);
  return [frame, payload];
}

/** The payload as a view into `frame`; throws MalformedBytes. A frame with any other field is refused. */
export function decodePeerFrame(frame: Uint8Array): Uint8Array {
  if (frame[0] !== TAG) {
    throw new MalformedBytes("a frame between servers begins with its payload");
  }
  const reader = new ByteReader(frame);
  reader.take(1);
  if (reader.varint() !== reader.remaining) {
    throw new MalformedBytes(`frame of ${frame.length} bytes whose payload length does not match`);
  }
  return reader.raw(reader.remaining);
}

/** A part of a large frame, and how many bytes of that frame follow it. */
export function encodePiece(piece: Uint8Array, bytesLeft: number): PeerFrame {
  return [new ByteWriter(PIECE_HEAD_BYTES_MAX).u8(LEFT_TAG).varint(bytesLeft).u8(PIECE_TAG).varint(piece.length).finish(), piece];
}

/** The bytes of `frame` from `from` to `end` as pieces: one for each of its two parts that they touch. */
export function piecesOf([head, payload]: PeerFrame, from: number, end: number): readonly PeerFrame[] {
  const first = head.subarray(from, end);
  const second = payload.subarray(Math.max(0, from - head.length), Math.max(0, end - head.length));
  const left = head.length + payload.length - end;
  return [encodePiece(first, left + second.length), encodePiece(second, left)].filter(([, piece]) => piece.length > 0);
}

/** Puts the pieces on one stream together. Whole frames may come between them. */
export class PieceJoiner {
  private whole: Uint8Array | null = null;
  private filled = 0;

  /** The frame that `frame` is or completes; null if more is to come. Throws MalformedBytes. */
  take(frame: Uint8Array): Uint8Array | null {
    if (frame[0] !== LEFT_TAG) {
      return frame;
    }
    const reader = new ByteReader(frame.subarray(1));
    const left = reader.below(JOINED_BYTES_MAX, "the rest of a frame");
    const tag = reader.u8();
    const piece = reader.bytes();
    reader.end();
    const whole = this.whole ?? uncleared(piece.length + left);
    if (tag !== PIECE_TAG || this.filled + piece.length + left !== whole.length) {
      throw new MalformedBytes("a piece that does not continue its frame");
    }
    whole.set(piece, this.filled);
    this.whole = left > 0 ? whole : null;
    this.filled = left > 0 ? this.filled + piece.length : 0;
    return left > 0 ? null : whole;
  }
}
