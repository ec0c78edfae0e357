/** PeerFrame, the protobuf message around each protocol message between servers: one bytes field. By hand, since every batch passes here. */
import { EMPTY_BYTES, MalformedBytes } from "../base/bytes.js";
import { encodeHead } from "../paxos/codec/message-codec.js";
import type { Header, Message } from "../paxos/terms/message.js";

/** Field 1, length-delimited. */
const TAG = 0x0a;
const LENGTH_BYTES_MAX = 5;
/** The most bytes that stand before the payload. */
const HEAD_BYTES_MAX = 1 + LENGTH_BYTES_MAX;

/** A frame in two pieces that follow each other; the second may be empty. */
export type PeerFrame = readonly [Uint8Array, Uint8Array];

/**
 * `message` in a PeerFrame. The second piece is the payload of a Propose itself, and the frame's own bytes go into room that the codec leaves
 * for them: no batch is copied.
 */
export function encodePeerFrame(header: Header, message: Message): PeerFrame {
  const bytes = encodeHead(header, message, HEAD_BYTES_MAX);
  const payload = message.kind === "propose" ? message.batch.payload : EMPTY_BYTES;
  const head = [TAG];
  let rest = bytes.length - HEAD_BYTES_MAX + payload.length;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) {
    head.push((rest % 0x80) | 0x80);
  }
  head.push(rest);
  const from = HEAD_BYTES_MAX - head.length;
  bytes.set(head, from);
  return [bytes.subarray(from), payload];
}

/** The payload as a view into `frame`; throws MalformedBytes. Other fields have no meaning yet, so a frame with any is refused. */
export function decodePeerFrame(frame: Uint8Array): Uint8Array {
  if (frame[0] !== TAG) {
    throw new MalformedBytes("a frame between servers begins with its payload");
  }
  let length = 0;
  let at = 1;
  for (; at <= LENGTH_BYTES_MAX; at++) {
    const byte = frame[at];
    if (byte === undefined) {
      break;
    }
    length += (byte & 0x7f) * 2 ** (7 * (at - 1));
    if (byte < 0x80) {
      if (at + 1 + length !== frame.length) {
        break;
      }
      return frame.subarray(at + 1);
    }
  }
  throw new MalformedBytes(`frame of ${frame.length} bytes whose payload length does not match`);
}
