/**
 * Sends large messages to one peer in pieces, so that Pings pass between them: a large write must not look like silence (PROTOCOL §2.4).
 * Batches keep their order among themselves. A message whose twin still waits here is dropped, or resends would pile up on a slow link.
 */
import { LEVEL_MIN, rulesOf } from "../base/levels.js";
import type { ClientStream } from "../grpc/channel.js";
import { payloadBytes } from "../paxos/codec/message-codec.js";
import type { Header, Message } from "../paxos/terms/message.js";
import type { Clock, TimerHandle } from "../ports/clock.js";
import { encodePeerFrame, encodePiece, type PeerFrame } from "./peer-frame.js";

/** Only a batch that level 9 does not allow makes a message larger than this. Its servers know no pieces, so they never get one. */
const WHOLE_BYTES_MAX = rulesOf(LEVEL_MIN).batchBytesMax + 64 * 1024;
export const PIECE_BYTES = 256 * 1024;
/** How soon a stream that was busy is looked at again. */
const POLL_MS = 1;
/** A Promise is of use only with all its parts, so it may fill the queue this many times over. */
const PROMISE_SHARE = 16;
/** The bytes that hold the session and number of a Forward's first write. */
const FORWARD_HEAD_BYTES = 32;

type Waiting = { readonly header: Header; readonly message: Message; readonly bytes: number };

export type BulkQueueOptions = {
  readonly stream: Pick<ClientStream, "send" | "queuedBytes" | "closed">;
  readonly clock: Pick<Clock, "after">;
  /** While more than this waits, further messages are dropped. */
  readonly bytesMax: number;
  readonly onSent: (bytes: number) => void;
  readonly onDropped: () => void;
};

export class BulkQueue {
  private readonly options: BulkQueueOptions;
  /** By `nameOf`, oldest first. */
  private readonly waiting = new Map<string, Waiting>();
  private bytes = 0;
  /** The frames that remain of the oldest message. */
  private frames: PeerFrame[] = [];
  private timer: TimerHandle | null = null;

  constructor(options: BulkQueueOptions) {
    this.options = options;
  }

  /** Takes a message that is large, or that must stay behind one. False: the caller sends it. */
  take(header: Header, message: Message): boolean {
    const bytes = message.kind === "propose" ? message.batch.payload.length : payloadBytes(message);
    const name = bytes > WHOLE_BYTES_MAX || (this.waiting.size > 0 && message.kind !== "forward") ? nameOf(message) : null;
    if (name === null || this.waiting.has(name)) {
      return name !== null;
    }
    if (this.bytes > this.options.bytesMax * (message.kind === "promise" ? PROMISE_SHARE : 1)) {
      this.options.onDropped();
      return true;
    }
    this.waiting.set(name, { header, message, bytes });
    this.bytes += bytes;
    if (this.timer === null) {
      this.pump();
    }
    return true;
  }

  stop(): void {
    this.timer?.cancel();
  }

  private pump(): void {
    const { stream, clock, onSent } = this.options;
    this.timer = null;
    for (const [name, oldest] of this.waiting) {
      this.frames = this.frames.length > 0 ? this.frames : framesOf(oldest);
      while (this.frames[0] !== undefined && stream.queuedBytes < PIECE_BYTES && stream.send(...this.frames[0])) {
        onSent(this.frames[0][0].length + this.frames[0][1].length);
        this.frames.shift();
      }
      if (this.frames.length > 0) {
        this.timer = stream.closed ? null : clock.after(POLL_MS, () => this.pump());
        return;
      }
      this.waiting.delete(name);
      this.bytes -= oldest.bytes;
    }
  }
}

/** What a message has in common with its resends; null if it carries no batch. */
function nameOf(message: Message): string | null {
  switch (message.kind) {
    case "propose":
      return `propose ${message.ballot.round} ${message.ballot.replica} ${message.slot}`;
    case "promise":
      return `promise ${message.ballot.round} ${message.ballot.replica} ${message.part}`;
    case "catchUpReply":
      return `entries ${message.from}`;
    case "forward":
      return `forward ${message.payload.subarray(0, FORWARD_HEAD_BYTES).join()}`;
    default:
      return null;
  }
}

function framesOf({ header, message, bytes }: Waiting): PeerFrame[] {
  const frame = encodePeerFrame(header, message);
  if (bytes <= WHOLE_BYTES_MAX) {
    return [frame];
  }
  const frames: PeerFrame[] = [];
  let left = frame[0].length + frame[1].length;
  for (const part of frame) {
    for (let at = 0; at < part.length; at += PIECE_BYTES) {
      const piece = part.subarray(at, at + PIECE_BYTES);
      left -= piece.length;
      frames.push(encodePiece(piece, left));
    }
  }
  return frames;
}
