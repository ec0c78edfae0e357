/**
 * Sends data to one peer no faster than the link carries it (PROTOCOL §1.11). What does not fit the window waits here, in order, and leaves
 * in pieces. Messages without data pass it, so a full link does not look like silence. A resend is dropped until a receipt shows that
 * its first copy has arrived.
 */
import { present } from "../../base/assert.ts";
import { payloadBytes } from "../../paxos/codec/message-codec.ts";
import type { Micros } from "../../paxos/terms/ids.ts";
import type { Header, Message } from "../../paxos/terms/message.ts";
import type { Clock } from "../ports/clock.ts";
import type { LinkFlow } from "../ports/peer-network.ts";
import { Congestion } from "./congestion.ts";
import { LinkWindow } from "./link-window.ts";

/** A larger message always leaves in pieces, because a frame has a limit. */
const WHOLE_BYTES_MAX = 4 * 1024 * 1024;
export const PIECE_BYTES_MAX = 256 * 1024;
/** A Promise is of use only with all its parts, and those hold no more than the acceptor does anyway. So the queue's limit is not theirs. */
const PROMISE_BYTES_MAX = 512 * 1024 * 1024;
/** A Propose does not join a queue that is this far behind. Either a quorum decides without this voter, or the Propose is resent. */
const PROPOSE_WAIT_MAX: Micros = 3_000_000;
/** Replies to Forwards up to this size pass the queue, so that their writes are not forwarded again. */
const SHORT_REPLY_BYTES = 1024;
/** The bytes that hold the session and number of a Forward's first write. */
const FORWARD_HEAD_BYTES = 32;

/** An encoded message. `send` writes the bytes from `from` to `end` as a piece. */
export type Pieces = { readonly length: number; readonly send: (from: number, end: number) => void };

export type PacerOptions = {
  readonly clock: Pick<Clock, "nowMicros">;
  /** While more than this waits, further messages are dropped. */
  readonly bytesMax: () => number;
  readonly encode: (header: Header, message: Message) => Pieces;
  /** Has `onReceipt` called once the peer has read all that was sent so far. */
  readonly askReceipt: () => void;
  /** The peer has received more of a message that had to wait. */
  readonly onTransfer: () => void;
  readonly onDropped: () => void;
};

type Waiting = { readonly header: Header; readonly message: Message; readonly bytes: number; readonly since: Micros };

export class Pacer implements LinkFlow {
  private readonly options: PacerOptions;
  private readonly window: LinkWindow;
  /** By `nameOf`, oldest first. */
  private readonly waiting = new Map<string, Waiting>();
  waitingBytes = 0;
  /** The oldest of them, once it has begun to leave. */
  private leaving: { readonly pieces: Pieces; from: number } | null = null;
  /** Messages that have left the queue and have no receipt yet, with their ends in the stream. */
  private readonly underWay = new Map<string, number>();
  /** The same for the Proposes that did not have to wait. They are resent on a timer, which knows nothing of the link. */
  private readonly passed = new Map<string, number>();
  private readonly congestion = new Congestion();

  constructor(options: PacerOptions) {
    this.options = options;
    this.window = new LinkWindow(options.askReceipt);
  }

  /** The size of a batch that suits the link; 0 while a window of data waits. */
  get batchBytes(): number {
    const { window } = this;
    return this.waitingBytes < window.bytes ? window.quarter : 0;
  }

  get pendingBytes(): number {
    return Math.max(0, this.waitingBytes - (this.leaving?.from ?? 0)) + this.window.sent - this.window.received;
  }

  get carriedBytes(): number {
    return this.window.received;
  }

  get isFull(): boolean {
    return this.congestion.isFull(this.options.clock.nowMicros());
  }

  get bytesASecond(): number {
    return this.congestion.bytesASecond(this.options.clock.nowMicros());
  }

  /** Must see every message of the stream. False: the caller sends it now. */
  take(header: Header, message: Message): boolean {
    const bytes = dataBytes(message);
    if (bytes === 0) {
      return false;
    }
    const now = this.options.clock.nowMicros();
    const isPropose = message.kind === "propose";
    const name = isPropose || this.waiting.size + this.underWay.size > 0 ? nameOf(message) : "";
    if (this.holds(name)) {
      this.askReceipt();
      return true;
    }
    if (this.waiting.size === 0 && bytes <= WHOLE_BYTES_MAX && this.passes(message, bytes, now)) {
      if (isPropose) {
        this.passed.set(name, this.window.sent);
      }
      return false;
    }
    if (this.isFullFor(message, now)) {
      this.options.onDropped();
    } else {
      this.waiting.set(nameOf(message), { header, message, bytes, since: now });
      this.waitingBytes += bytes;
      this.pump();
    }
    return true;
  }

  /** Makes sure that a receipt will come for all data that has left. */
  askReceipt(): void {
    this.window.flush(this.options.clock.nowMicros());
  }

  onReceipt(): void {
    const wasBusy = this.waiting.size + this.underWay.size > 0;
    const before = this.carriedBytes;
    this.window.onReceipt(this.options.clock.nowMicros());
    forgetReceived(this.underWay, this.window.received);
    forgetReceived(this.passed, this.window.received);
    if (wasBusy) {
      this.pump(this.carriedBytes - before);
      this.options.onTransfer();
    }
  }

  private holds(name: string): boolean {
    return this.waiting.has(name) || this.underWay.has(name) || this.passed.has(name);
  }

  /** Counts a message as sent if it fits the window, and is too small to need pieces. Padding needs a receipt for its last byte. */
  private passes({ kind }: Message, bytes: number, now: Micros): boolean {
    const { window } = this;
    window.prepare(now);
    const fits = kind !== "padding" && bytes <= Math.min(window.room, window.bytes / 2);
    window.sent += fits ? bytes : 0;
    return fits;
  }

  private isFullFor({ kind }: Message, now: Micros): boolean {
    const [, behind] = this.waiting.values(); // the first one is leaving, and may be of any size
    const isLate = kind === "propose" && this.batchBytes === 0 && now - (behind?.since ?? now) > PROPOSE_WAIT_MAX;
    return isLate || this.waitingBytes > (kind === "promise" ? PROMISE_BYTES_MAX : this.options.bytesMax());
  }

  /** `confirmedBytes`: what a receipt has just confirmed. */
  private pump(confirmedBytes = 0): void {
    const { window, options } = this;
    const now = options.clock.nowMicros();
    while (this.waiting.size > 0 && window.room > 0 && !window.mustDrain(now)) {
      window.prepare(now);
      if (window.room <= 0) {
        break; // a window that was not used has just shrunk
      }
      this.sendPiece(Math.min(window.quarter, window.room, PIECE_BYTES_MAX));
    }
    window.flush(now);
    this.congestion.note(now, this.waiting.size > 0, confirmedBytes);
  }

  private sendPiece(bytesMax: number): void {
    const [name, { header, message, bytes }] = present(this.waiting.entries().next().value, "a message waits");
    const leaving = this.leaving ?? { pieces: this.options.encode(header, message), from: 0 };
    const end = Math.min(leaving.from + bytesMax, leaving.pieces.length);
    leaving.pieces.send(leaving.from, end);
    this.window.sent += end - leaving.from;
    leaving.from = end;
    this.leaving = end < leaving.pieces.length ? leaving : null;
    if (this.leaving === null) {
      this.waiting.delete(name);
      this.waitingBytes -= bytes;
      this.underWay.set(name, this.window.sent);
    }
  }
}

function forgetReceived(ends: Map<string, number>, received: number): void {
  for (const [name, end] of ends) {
    if (end <= received) {
      ends.delete(name);
    }
  }
}

/** 0 for a message that may pass the queue. Proposes keep their order even if they are empty. */
function dataBytes(message: Message): number {
  switch (message.kind) {
    case "propose":
      return message.batch.payload.length + 1;
    case "forwardReply":
      return message.payload.length > SHORT_REPLY_BYTES ? message.payload.length : 0;
    case "leaseAsk":
    case "leaseAnswer":
      return 0;
    default:
      return payloadBytes(message);
  }
}

/** What a message with data has in common with its resends. */
function nameOf(message: Message): string {
  switch (message.kind) {
    case "propose":
      return `propose ${message.ballot.round} ${message.ballot.replica} ${message.slot}`;
    case "promise":
      return `promise ${message.ballot.round} ${message.ballot.replica} ${message.part}`;
    case "catchUpReply":
      return `entries ${message.from}`;
    case "snapshotChunk":
      return `chunk ${message.index} ${message.chunk}`;
    case "padding":
      return `padding ${message.id}`;
    case "forward":
    case "forwardReply":
      return `${message.kind} ${message.payload.length} ${message.payload.subarray(0, FORWARD_HEAD_BYTES).join()}`;
    default:
      return message.kind;
  }
}
