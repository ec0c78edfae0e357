/**
 * One HTTP/2 connection of the load generator: unary gRPC calls written from templates, their answers checked in place. It does only what a
 * benchmark needs of a client, and does it cheaply, since it shares the machine with the servers. Never dials again and never retries.
 */
import type { Socket } from "node:net";
import { FrameReader, type FrameSink, frameFlags, frameStream, frameType } from "../../../src/grpc/http2/frame-reader.ts";
import {
  encodeFrame,
  encodeSettings,
  FLAG,
  FRAME,
  FRAME_BYTES_DEFAULT,
  FRAME_HEADER_BYTES,
  PREFACE,
  readU31,
  readU32,
  SETTING,
  WINDOW_DEFAULT,
  WINDOW_MAX,
  writeFrameHeader,
  writeU32,
} from "../../../src/grpc/http2/frames.ts";
import { HpackDecoder } from "../../../src/grpc/http2/hpack-decoder.ts";
import { HpackEncoder, RepeatedBlock } from "../../../src/grpc/http2/hpack-encoder.ts";
import { readSettings } from "../../../src/grpc/http2/peer-settings.ts";
import type { Call } from "./call.ts";
import { Deadlines } from "./deadlines.ts";
import type { Job } from "./job.ts";
import { GRPC_PREFIX_BYTES } from "./protobuf.ts";
import { StatusReader } from "./status-reader.ts";

const OUTPUT_BYTES = 64 * 1024;
/** The connection's window is topped up when half of it is used. */
const TOP_UP_BYTES = 2 ** 30;

export type ConnectionEvents = {
  /** `call.fault` is null where the server did what it was asked. */
  readonly onDone: (connection: Connection, call: Call) => void;
  /** The connection is lost, and none of its calls will finish. */
  readonly onLost: (connection: Connection, reason: string) => void;
};

export class Connection implements FrameSink {
  reading = true;
  readonly ready: Promise<void>;
  private readonly socket: Socket;
  private readonly events: ConnectionEvents;
  private readonly deadlines: Deadlines | null;
  private readonly reader = new FrameReader(this, FRAME_BYTES_DEFAULT);
  private readonly encoder = new HpackEncoder();
  private readonly status = new StatusReader(new HpackDecoder(WINDOW_DEFAULT));
  /** The headers of a call, by its path. */
  private readonly heads = new Map<string, RepeatedBlock>();
  private readonly calls = new Map<number, Call>();
  private readonly blocked = new Map<number, Call>();
  private nextStream = 1;
  private window = WINDOW_DEFAULT;
  private streamWindow = WINDOW_DEFAULT;
  private received = 0;
  private output = Buffer.allocUnsafeSlow(OUTPUT_BYTES);
  private used = 0;
  private onReady: () => void = () => {};

  /** `open` returns a socket that passes incoming bytes to its argument. The bytes are valid only during that call. */
  constructor(
    open: (onBytes: (bytes: Buffer) => void) => Socket,
    events: ConnectionEvents,
    { hasDeadlines = false }: Pick<Job, "hasDeadlines"> = {},
  ) {
    this.events = events;
    this.deadlines = hasDeadlines ? new Deadlines(this.encoder) : null;
    this.ready = new Promise((resolve) => {
      this.onReady = resolve;
    });
    this.socket = open((bytes) => {
      this.reader.push(bytes);
      this.flush();
    });
    this.socket.on("error", (error) => this.lose(error.message));
    this.socket.on("close", () => this.lose("the server closed the connection"));
    this.append(PREFACE);
    this.append(encodeFrame(FRAME.SETTINGS, 0, 0, encodeSettings([[SETTING.INITIAL_WINDOW_SIZE, WINDOW_MAX]])));
    this.grant(WINDOW_MAX - WINDOW_DEFAULT);
    this.flush();
  }

  /** Calls that are not done. */
  get open(): number {
    return this.calls.size;
  }

  /** Queues a call for the next `flush`. The flush is automatic if the call is made while an answer is handled. */
  send(call: Call): void {
    const stream = this.nextStream;
    this.nextStream += 2;
    call.window = this.streamWindow;
    call.answered = false;
    call.fault = null;
    this.calls.set(stream, call);
    const { method } = call;
    const head = this.headOf(method.path).encodeBy(this.encoder);
    this.frame(FRAME.HEADERS, FLAG.END_HEADERS, stream, this.deadlines?.appendTo(head) ?? head);
    call.rest = this.sendBody(stream, call, method.body(call));
    if (call.rest !== null) {
      call.rest = Buffer.from(call.rest); // the template is about to change
      this.blocked.set(stream, call);
    }
  }

  flush(): void {
    const { used } = this;
    this.used = 0;
    if (used === 0 || !this.reading) {
      return;
    }
    this.socket.write(this.output.subarray(0, used));
    if (this.socket.writableLength > 0) {
      // The socket still needs those bytes, with TLS always. A new buffer for each call would put our collector into the latencies.
      const rest = this.output.subarray(used);
      this.output = rest.length >= OUTPUT_BYTES / 2 ? rest : Buffer.allocUnsafeSlow(OUTPUT_BYTES);
    }
  }

  close(): void {
    this.reading = false;
    this.socket.destroy();
  }

  takeAhead(): number {
    return 0;
  }

  onOversizedFrame(length: number): void {
    this.lose(`a frame of ${length} bytes`);
  }

  onFrame(bytes: Buffer, at: number, length: number): void {
    const from = at + FRAME_HEADER_BYTES;
    const flags = frameFlags(bytes, at);
    const stream = frameStream(bytes, at);
    switch (frameType(bytes, at)) {
      case FRAME.DATA:
        this.onData(this.calls.get(stream), bytes, from, from + length);
        break;
      case FRAME.HEADERS:
        this.onHeaders(stream, flags, bytes, from, from + length);
        break;
      case FRAME.WINDOW_UPDATE:
        this.onWindow(stream, readU31(bytes, from));
        break;
      case FRAME.SETTINGS:
        if ((flags & FLAG.ACK) === 0) {
          this.onSettings(bytes.subarray(from, from + length));
        }
        break;
      case FRAME.PING:
        if ((flags & FLAG.ACK) === 0) {
          this.frame(FRAME.PING, FLAG.ACK, 0, bytes.subarray(from, from + length));
        }
        break;
      case FRAME.RST_STREAM:
        this.finish(stream, `the server reset the call, code ${readU32(bytes, from)}`);
        break;
      case FRAME.GOAWAY:
        this.lose(`the server said goodbye, code ${readU32(bytes, from + 4)}`);
        break;
      default:
        this.lose(`a frame of type ${frameType(bytes, at)}`);
    }
  }

  private headOf(path: string): RepeatedBlock {
    let head = this.heads.get(path);
    if (head === undefined) {
      const fields = [":method", "POST", ":scheme", "http", ":path", path, ":authority", "bench"];
      head = new RepeatedBlock([...fields, "content-type", "application/grpc", "te", "trailers"]);
      this.heads.set(path, head);
    }
    return head;
  }

  private onData(call: Call | undefined, bytes: Buffer, from: number, end: number): void {
    this.received += end - from;
    if (this.received >= TOP_UP_BYTES) {
      this.grant(this.received);
      this.received = 0;
    }
    if (call === undefined || from === end) {
      return;
    }
    if (call.answerBytes === 0) {
      const total = end - from < GRPC_PREFIX_BYTES ? 0 : GRPC_PREFIX_BYTES + readU32(bytes, from + 1);
      if (total === end - from) {
        this.check(call, bytes, from, end);
        return;
      }
      call.answer = call.answer?.length === total ? call.answer : Buffer.allocUnsafeSlow(total);
    }
    const answer = call.answer as Buffer;
    if (call.answerBytes + end - from > answer.length) {
      call.fault = "the answer exceeds its declared length";
      return;
    }
    bytes.copy(answer, call.answerBytes, from, end);
    call.answerBytes += end - from;
    if (call.answerBytes === answer.length) {
      call.answerBytes = 0;
      this.check(call, answer, 0, answer.length);
    }
  }

  private check(call: Call, bytes: Buffer, from: number, end: number): void {
    call.fault = call.answered ? "a second answer" : call.method.fault(call, bytes, from + GRPC_PREFIX_BYTES, end);
    call.answered = true;
  }

  private onHeaders(stream: number, flags: number, bytes: Buffer, from: number, end: number): void {
    if ((flags & (FLAG.END_HEADERS | FLAG.PADDED | FLAG.PRIORITY)) !== FLAG.END_HEADERS) {
      this.lose("response headers of a form that the generator does not read");
      return;
    }
    const isEnd = (flags & FLAG.END_STREAM) !== 0;
    const fault = this.status.fault(bytes, from, end, isEnd);
    if (isEnd) {
      this.finish(stream, fault);
    }
  }

  private finish(stream: number, fault: string | null): void {
    const call = this.calls.get(stream);
    if (call === undefined) {
      return;
    }
    this.calls.delete(stream);
    if (call.rest !== null) {
      this.blocked.delete(stream);
      call.rest = null;
    }
    call.answerBytes = 0;
    call.fault = fault ?? call.fault ?? (call.answered ? null : "OK without an answer");
    this.events.onDone(this, call);
  }

  private onSettings(payload: Buffer): void {
    readSettings(payload, (setting, value) => {
      if (setting === SETTING.INITIAL_WINDOW_SIZE) {
        for (const call of this.calls.values()) {
          call.window += value - this.streamWindow;
        }
        this.streamWindow = value;
      } else if (setting === SETTING.HEADER_TABLE_SIZE) {
        this.encoder.setTableBytesMax(value);
      }
    });
    this.frame(FRAME.SETTINGS, FLAG.ACK, 0, new Uint8Array(0));
    this.sendBlocked();
    this.onReady();
  }

  private onWindow(stream: number, increment: number): void {
    if (stream === 0) {
      this.window += increment;
      this.sendBlocked();
      return;
    }
    const call = this.calls.get(stream);
    if (call !== undefined) {
      call.window += increment;
      this.sendBlocked();
    }
  }

  private sendBlocked(): void {
    for (const [stream, call] of this.blocked) {
      call.rest = this.sendBody(stream, call, call.rest as Buffer);
      if (call.rest === null) {
        this.blocked.delete(stream);
      }
    }
  }

  /** Writes as much as the windows allow. Returns the rest, or null. */
  private sendBody(stream: number, call: Call, body: Buffer): Buffer | null {
    let from = 0;
    while (from < body.length) {
      const count = Math.min(FRAME_BYTES_DEFAULT, this.window, call.window, body.length - from);
      if (count <= 0) {
        return body.subarray(from);
      }
      const end = from + count;
      this.frame(FRAME.DATA, end === body.length ? FLAG.END_STREAM : 0, stream, count === body.length ? body : body.subarray(from, end));
      this.window -= count;
      call.window -= count;
      from = end;
    }
    return null;
  }

  private grant(increment: number): void {
    const payload = new Uint8Array(4);
    writeU32(payload, 0, increment);
    this.frame(FRAME.WINDOW_UPDATE, 0, 0, payload);
  }

  private frame(type: number, flags: number, stream: number, payload: Uint8Array): void {
    const { length } = payload;
    this.reserve(FRAME_HEADER_BYTES + length);
    writeFrameHeader(this.output, this.used, { length, type, flags, stream });
    this.output.set(payload, this.used + FRAME_HEADER_BYTES);
    this.used += FRAME_HEADER_BYTES + length;
  }

  private append(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.output.set(bytes, this.used);
    this.used += bytes.length;
  }

  private reserve(count: number): void {
    if (this.used + count > this.output.length) {
      this.flush();
    }
  }

  private lose(reason: string): void {
    if (this.reading) {
      this.close();
      this.onReady();
      this.events.onLost(this, reason);
    }
  }
}
