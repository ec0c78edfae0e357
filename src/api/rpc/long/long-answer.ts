/**
 * An answer that is encoded from pinned versions as its client reads: the one way in which many or large pairs leave, by gRPC and by JSON.
 * It is refused only if no message can hold it. A connection asks for one piece at a time, so connections take turns, as do their answers.
 * A client may take as long as it likes. It is cut off only if it keeps history for which the server has no memory.
 */

import { assert, present } from "../../../base/assert.ts";
import { MESSAGE_PREFIX_BYTES } from "../../../base/message-prefix.ts";
import type { Pin } from "../../../core/kv/model.ts";
import type { Outflow, OutflowSink, Responder } from "../../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import type { Asked } from "../client-log.ts";
import { type Clocked, perServer } from "../per-server.ts";
import type { Failure } from "../terms/failure.ts";
import { OUTCOME_TRAILERS } from "../terms/synod-errors.ts";
import { turnsOf } from "../turns.ts";
import type { Who } from "../who.ts";
import { PIECE_BYTES_MAX, piece, type Writing } from "./piece.ts";
import { ANSWER_BYTES_MAX, tooLongRead, tooLongWrite } from "./too-long.ts";

/** A message up to this size is not worth a long answer. */
export const SHORT_BYTES_MAX = 32 * 1024;
/** A message up to this size takes less memory than a long answer does. */
const TINY_BYTES_MAX = 2048;
/** The pieces of all answers together have at most about this many bytes: the more answers, the smaller each piece. */
const PIECES_BYTES_MAX = 32 * 1024 * 1024;
/** They also take no more than this share of the server's memory. */
const PIECES_SHARE_MAX = 1 / 64;
const PIECE_BYTES_MIN = 16 * 1024;
/** The memory of an answer besides what it pins. */
const ANSWER_BYTES = 2048;
const SLICE_MICROS = 500;

/** The largest message that is copied for a client. A larger one is a long answer. */
export function copyBytesMax({ isBehind }: Pick<Responder, "isBehind">): number {
  return isBehind === true ? TINY_BYTES_MAX : SHORT_BYTES_MAX;
}

/** The call that an answer belongs to. */
type Begun = { readonly who: Who; readonly begunAt: number };

/** Work that writes whole messages. It may end with a failure in place of a message that it has not begun. */
type Answering = Writing | Writing<Failure | undefined>;

/** What an answer is made from. `onEnd` is called once, when it is over. */
export type Pinned = { readonly pin: Pin; readonly memoryBytes: number; readonly onEnd?: () => void };

/** How many answers of a server are open, and what their pieces may take. */
const answersOf = perServer(() => ({ open: 0, piecesBytesMax: (): number => PIECES_BYTES_MAX }));

/** Fits the answers of `server` to the memory that it may use. */
export function fitLongAnswers(server: Clocked, memoryBytes: () => number): void {
  answersOf(server).piecesBytesMax = () => Math.min(PIECES_BYTES_MAX, memoryBytes() * PIECES_SHARE_MAX);
}

/** The memory that the pieces of all answers of `server` may take. */
export function piecesBytesMax(server: Clocked): number {
  return answersOf(server).piecesBytesMax();
}

export class LongAnswer implements Outflow {
  private readonly server: Clocked;
  private readonly answers: ReturnType<typeof answersOf>;
  /** Undefined once the answer is over. It may then still wait in a queue, where it must not keep the store. */
  private source: { readonly pinned: Pinned; readonly writing: Answering } | undefined;
  private sink: OutflowSink | undefined;
  /** What was written before the first pull. */
  private first: Uint8Array | undefined;
  private pulledBytesMax = PIECE_BYTES_MAX;
  /** Why it was cut off before it had a sink. */
  private lateFailure: string | undefined;
  /** Set if the log is to name the call when it is slow or cut off. */
  private logged: (Begun & { readonly asked: Asked }) | undefined;
  private sentBytes = 0;
  private tooLong = tooLongRead;

  /** The pin is released when the answer ends, in whichever way. */
  constructor(server: Clocked, pinned: Pinned, writing: Answering) {
    this.server = server;
    this.answers = answersOf(server);
    this.source = { pinned, writing };
    this.answers.open++;
    pinned.pin.reader = { kind: "answer", end: (why) => this.cutOff(why) };
  }

  get heldBytes(): number {
    return ANSWER_BYTES + (this.source?.pinned.memoryBytes ?? 0);
  }

  loggedFor({ who, begunAt }: Begun, asked: Asked): this {
    this.logged = { who, begunAt, asked };
    return this;
  }

  /** Marks it as the answer of a write that was applied. */
  ofWrite(): this {
    this.tooLong = tooLongWrite;
    return this;
  }

  /** Answers a unary call: like any other, if the message turns out to be short and this turn has time for it. */
  reply(responder: Responder, stream: number): void {
    if (turnsOf(this.server).hasTime()) {
      piece.begin(2 * SHORT_BYTES_MAX);
      const end = this.write(copyBytesMax(responder));
      if (typeof end === "object") {
        responder.fail(stream, end.status, end.text, end.trailers);
        return;
      }
      if (end) {
        responder.reply(stream, piece.writer.bytes.subarray(MESSAGE_PREFIX_BYTES, piece.writer.at));
        this.logIfSlow(piece.writer.at);
        return;
      }
      this.first = piece.writer.written().slice();
    }
    responder.replyLong(stream, this);
  }

  begin(sink: OutflowSink): void {
    this.sink = sink;
  }

  pull(bytesMax = PIECE_BYTES_MAX): void {
    this.pulledBytesMax = bytesMax;
    turnsOf(this.server).start(this.slice);
  }

  close(): void {
    this.lateFailure = undefined;
    this.answers.open -= this.source === undefined ? 0 : 1;
    this.source?.pinned.pin.release();
    this.source?.pinned.onEnd?.();
    this.source = undefined;
  }

  /** It may be the answer of a write, so the status is not one that stands for a refusal. */
  private cutOff(why: string): void {
    this.close();
    this.logged?.who.logLimit(why);
    this.lateFailure = this.sink === undefined ? why : undefined;
    this.sink?.fail(GRPC_STATUS.UNAVAILABLE, why, OUTCOME_TRAILERS.unknown);
  }

  private readonly slice = (): true => {
    if (this.lateFailure !== undefined) {
      this.cutOff(this.lateFailure);
    } else if (this.source !== undefined) {
      assert(this.sink !== undefined, "an outflow begins before it is pulled");
      const { writer } = piece;
      const share = Math.floor(this.answers.piecesBytesMax() / this.answers.open);
      piece.begin(Math.min(this.pulledBytesMax, PIECE_BYTES_MAX, Math.max(PIECE_BYTES_MIN, share)));
      if (this.first !== undefined) {
        writer.copy(this.first);
        this.first = undefined;
      }
      const end = this.write(Number.POSITIVE_INFINITY);
      if (typeof end === "object") {
        this.sink.fail(end.status, end.text, end.trailers);
        return true;
      }
      const bytes = writer.written();
      this.sentBytes += bytes.length;
      this.sink.take(bytes, end);
      if (end) {
        this.logIfSlow(this.sentBytes);
      }
    }
    return true;
  };

  private logIfSlow(bytes: number): void {
    this.logged?.who.logIfSlow(this.logged.begunAt, this.logged.asked, bytes);
  }

  /** Writes for one slice, or until a message above `messageBytesMax` begins. True at the end, unless that is a failure. */
  private write(messageBytesMax: number): boolean | Failure {
    const { clock } = this.server;
    const endsAt = clock.nowMicros() + SLICE_MICROS;
    while (piece.room > 0 && piece.messageBytes <= messageBytesMax && clock.nowMicros() < endsAt) {
      const step = present(this.source, "an answer that is over is not written").writing.next();
      if (step.done === true) {
        this.close();
        return step.value ?? true;
      }
      if (piece.messageBytes > ANSWER_BYTES_MAX) {
        const failure = this.tooLong(piece.messageBytes);
        this.close();
        this.logged?.who.logLimit(failure.text);
        return failure;
      }
    }
    return false;
  }
}
