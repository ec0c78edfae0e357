/**
 * One streaming call by JSON: answers leave at once, each as a text of its own. Clients such as Patroni decode piece by piece as they come, so
 * only a long answer may be split.
 */

import { STATUS_CODES } from "node:http";
import type { DescMessage } from "@bufbuild/protobuf";
import type { Clocked } from "../../api/rpc/per-server.ts";
import type { Failure } from "../../api/rpc/terms/failure.ts";
import { turnsOf } from "../../api/rpc/turns.ts";
import { MethodCounts } from "../../grpc/terms/call-counts.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import type { CancelReason, Outflow, ServerStream, Tally } from "../../grpc/terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../grpc/terms/status.ts";
import { tallied } from "../../grpc/terms/tallied.ts";
import { httpStatusOf, OK } from "./answers.ts";
import { NO_DEADLINE } from "./call-deadline.ts";
import { type Pouring, pourLines, STREAM_FRAMING } from "./long-lines.ts";
import type { Carrier } from "./request.ts";
import { resultLine } from "./result-lines.ts";

/** A message of up to this size that was encoded in one go is also printed in one go, so that its watchers can share the text. */
const SHARED_BYTES_MAX = 1024 * 1024;

/** The transport to and from a client. */
export interface Line {
  /** Bytes of answers that the client has not read. */
  readonly waitingBytes: number;
  /** Whether more of a long answer may be written; if not, `drained` follows. */
  readonly hasRoom: boolean;
  /** Called once, before the first answer. */
  open(httpStatus: number): void;
  /** The text of each message ends with a line feed. */
  write(text: Buffer, endsMessage: boolean): void;
  end(): void;
  /** Ends the connection, in the middle of an answer. */
  destroy(): void;
  /** Lets the client send no more, until `resume`. */
  pause(): void;
  resume(): void;
}

export type StreamCallOptions = {
  readonly server: Clocked;
  readonly caller: Caller;
  readonly metadata: Metadata;
  readonly counts?: MethodCounts | undefined;
  /** The form of its answers. */
  readonly output: DescMessage;
  /** No answer is accepted while the client has more than this many bytes unread. */
  readonly queueBytesMax: number;
  /** Is told of the memory that answers hold. */
  readonly connection: Omit<Carrier, "caller" | "shutDown">;
};

export class StreamCall implements ServerStream {
  readonly caller: Caller;
  readonly metadata: Metadata;
  closed = false;
  tally: Tally | undefined;
  deadlineMs = NO_DEADLINE;
  private readonly line: Line;
  private readonly options: StreamCallOptions;
  private readonly counts: MethodCounts;
  private readonly begunAt: number | undefined;
  private isOpen = false;
  private isPaused = false;
  /** The long answer under way, and the end of the call if that waits for it. */
  private flow: Pouring | undefined;
  private afterFlow: (() => void) | undefined;
  /** The events that arrived while the call was paused, in order. */
  private readonly held: (() => void)[] = [];
  private messageTo: (message: Uint8Array) => void = () => {};
  private halfCloseTo: () => void = () => {};
  private cancelTo: (reason: CancelReason) => void = () => {};
  private drainTo: () => void = () => {};

  constructor(line: Line, options: StreamCallOptions) {
    this.line = line;
    this.options = options;
    this.caller = options.caller;
    this.metadata = options.metadata;
    this.counts = options.counts ?? new MethodCounts();
    this.begunAt = this.counts.begin();
  }

  // --- what happens to the line --------------------------------------------------------------------------------------

  /** The client has sent a request. */
  take(message: Uint8Array): void {
    this.counts.receive(message.length);
    this.deliver(() => this.messageTo(message));
  }

  /** The client sends no more. */
  halfClose(): void {
    this.deliver(() => this.halfCloseTo());
  }

  /** The client has taken what waited. */
  drained(): void {
    if (this.flow !== undefined) {
      this.flow.resume();
    } else if (!this.closed) {
      this.drainTo();
    }
  }

  /** The client is gone. */
  gone(): void {
    this.flow?.close();
    if (!this.closed) {
      this.closed = true;
      this.counts.end(GRPC_STATUS.CANCELLED, this.begunAt);
      this.cancelTo("disconnected");
    }
  }

  /** Ends the call without its handler's doing. The handler is told afterwards, because it may be in the middle of `send`. */
  abort({ status, text }: Failure): void {
    if (!this.closed) {
      this.end(status, text);
      queueMicrotask(() => this.cancelTo("cancelled"));
    }
  }

  private deliver(tell: () => void): void {
    if (this.isPaused) {
      this.held.push(tell);
    } else if (!this.closed) {
      tell();
    }
  }

  // --- what the handler does -----------------------------------------------------------------------------------------

  get writable(): boolean {
    const { queueBytesMax, connection } = this.options;
    const hasRoom = connection.isTight() ? this.line.hasRoom : this.line.waitingBytes < queueBytesMax;
    return !this.closed && this.flow === undefined && hasRoom;
  }

  get isBehind(): boolean {
    return this.options.connection.isTight();
  }

  sendHeaders(): void {
    this.open(OK);
  }

  send(message: Uint8Array, rest?: Uint8Array): boolean {
    if (!this.writable) {
      return false;
    }
    this.open(OK);
    this.counts.sent++;
    this.writeWhole(message, rest);
    return true;
  }

  sendLong(outflow: Outflow): boolean {
    if (!this.writable) {
      return false;
    }
    this.open(OK);
    this.counts.sent++;
    const { whole } = outflow;
    whole !== undefined && whole.message.length <= SHARED_BYTES_MAX ? this.writeInTurn(outflow, whole) : this.writeInSlices(outflow);
    return true;
  }

  private writeWhole(message: Uint8Array, rest: Uint8Array | undefined): void {
    const text = resultLine(this.options.output, message, rest);
    this.tally?.sent(message.length + (rest?.length ?? 0));
    this.options.connection.answered(text.length);
    this.line.write(text, true);
  }

  private writeInTurn(outflow: Outflow, { message, rest }: NonNullable<Outflow["whole"]>): void {
    let isGone = false;
    this.flow = { resume: () => {}, close: () => (isGone = true) };
    turnsOf(this.options.server).start(() => {
      if (!isGone && this.isBehind) {
        this.writeInSlices(outflow);
        return true;
      }
      outflow.close();
      if (!isGone) {
        this.writeWhole(message, rest);
        this.endFlow();
      }
      return true;
    });
  }

  private writeInSlices(outflow: Outflow): void {
    const { server, output, connection } = this.options;
    const way = { server, out: this.line, connection, framing: STREAM_FRAMING };
    this.flow = pourLines(output, tallied(outflow, this.tally), way, (failure, isSplit) => {
      if (failure === undefined) {
        return this.endFlow();
      }
      this.flow = undefined;
      // If no part of the message has left, the client can read why it ends.
      isSplit || this.closed ? this.line.destroy() : this.abort(failure);
    });
    this.flow.resume();
  }

  private endFlow(): void {
    this.flow = undefined;
    queueMicrotask(this.afterFlow ?? (() => this.drained())); // not at once: the handler may still be in `sendLong`
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.messageTo = callback;
  }

  onHalfClose(callback: () => void): void {
    this.halfCloseTo = callback;
  }

  onCancel(callback: (reason: CancelReason) => void): void {
    this.cancelTo = callback;
  }

  onDrain(callback: () => void): void {
    this.drainTo = callback;
  }

  pause(): void {
    this.isPaused = true;
    this.line.pause();
  }

  resume(): void {
    this.isPaused = false;
    while (!this.isPaused && this.held.length > 0) {
      this.deliver(this.held.shift() ?? (() => {}));
    }
    if (!this.isPaused) {
      this.line.resume();
    }
  }

  end(status: GrpcStatus = GRPC_STATUS.OK, text = ""): void {
    if (this.closed) {
      return;
    }
    const httpStatus = httpStatusOf(status);
    this.open(httpStatus);
    this.closed = true;
    this.counts.end(status, this.begunAt);
    this.afterFlow = () => {
      if (status !== GRPC_STATUS.OK) {
        const error = { grpc_code: status, http_code: httpStatus, message: text, http_status: STATUS_CODES[httpStatus], code: status };
        this.line.write(Buffer.from(`${JSON.stringify({ error })}\n`), true);
      }
      this.line.end();
    };
    if (this.flow === undefined) {
      this.afterFlow();
    }
  }

  private open(httpStatus: number): void {
    if (!this.closed && !this.isOpen) {
      this.isOpen = true;
      this.line.open(httpStatus);
    }
  }
}
