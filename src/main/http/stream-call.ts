/**
 * One streaming call by JSON: answers leave at once, each as a text of its own. Clients such as Patroni decode piece by piece as they come, so
 * only a long answer may be split.
 */

import { STATUS_CODES } from "node:http";
import type { DescMessage } from "@bufbuild/protobuf";
import type { Clocked } from "../../api/rpc/per-server.js";
import type { Failure } from "../../api/rpc/terms/failure.js";
import { concatBytes } from "../../base/bytes.js";
import { MethodCounts } from "../../grpc/terms/call-counts.js";
import type { Caller } from "../../grpc/terms/caller.js";
import type { Metadata } from "../../grpc/terms/metadata.js";
import type { CancelReason, Outflow, ServerStream, Tally } from "../../grpc/terms/service.js";
import { GRPC_STATUS, type GrpcStatus } from "../../grpc/terms/status.js";
import { tallied } from "../../grpc/terms/tallied.js";
import { httpStatusOf, OK } from "./answers.js";
import { NO_DEADLINE } from "./call-deadline.js";
import type { HttpConnection } from "./http-connection.js";
import { jsonOfBytes } from "./json.js";
import { JsonFlow } from "./long-answer.js";

/** An answer of up to this many characters is never split, and a longer one only when memory is short. */
const WHOLE_CHARS_MAX = 4 * 1024 * 1024;
const RESULT = '{"result":';

/** The transport to and from a client. */
export interface Line {
  /** Bytes of answers that the client has not read. */
  readonly waitingBytes: number;
  /** Whether more of a long answer may be written; if not, `drained` follows. */
  readonly hasRoom: boolean;
  /** Called once, before the first answer. */
  open(httpStatus: number): void;
  write(text: string, endsMessage: boolean): void;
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
  readonly connection: Pick<HttpConnection, "answered" | "pours" | "poured" | "isTight">;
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
  private flow: JsonFlow | undefined;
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

  sendHeaders(): void {
    this.open(OK);
  }

  send(message: Uint8Array, rest?: Uint8Array): boolean {
    if (!this.writable) {
      return false;
    }
    const whole = rest === undefined ? message : concatBytes([message, rest]);
    this.open(OK);
    this.counts.sent++;
    this.tally?.sent(whole.length);
    this.options.connection.answered(whole.length);
    this.line.write(`${RESULT}${jsonOfBytes(this.options.output, whole)}}`, true);
    return true;
  }

  sendLong(outflow: Outflow): boolean {
    if (!this.writable) {
      return false;
    }
    const { line } = this;
    let [opening, gathered] = [RESULT, ""];
    this.open(OK);
    this.counts.sent++;
    const flow = new JsonFlow(this.options.server, this.options.output, tallied(outflow, this.tally), {
      get hasRoom(): boolean {
        return line.hasRoom;
      },
      write: (text, endsMessage) => {
        gathered += text;
        this.options.connection.answered(text.length);
        if (endsMessage || opening === "" || (gathered.length > WHOLE_CHARS_MAX && this.options.connection.isTight())) {
          line.write(`${opening}${gathered}${endsMessage ? "}" : ""}`, endsMessage);
          [opening, gathered] = [endsMessage ? RESULT : "", ""];
        }
      },
      end: (failure) => {
        this.flow = undefined;
        this.options.connection.poured();
        if (failure === undefined) {
          queueMicrotask(this.afterFlow ?? (() => this.drained())); // not at once: the handler may still be in `sendLong`
        } else if (opening === RESULT && !this.closed) {
          this.abort(failure); // no part of a message has left, so the client can read why
        } else {
          line.destroy();
        }
      },
    });
    this.flow = flow;
    this.options.connection.pours(() => flow.heldBytes + gathered.length);
    flow.resume();
    return true;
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
        this.line.write(JSON.stringify({ error }), true);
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
