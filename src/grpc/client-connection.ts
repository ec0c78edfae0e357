/**
 * The streams of one connection at the client: opening calls, their deadlines, and the server's goodbye. Must never throw on what a server
 * sent, and must never retry: whether a call may be made again is its owner's to know.
 */
import { assert } from "../base/assert.ts";
import type { CallOptions, CallStatus, ClientStream, ClientStreamEvents, UnaryReply } from "./channel.ts";
import { ClientCall, type ClientCallHost, localEnd } from "./client-call.ts";
import { Deadlines, TIMEOUT_MS_MAX } from "./deadlines.ts";
import { ERROR, PREFACE, SETTING, STREAM_ID_MAX } from "./http2/frames.ts";
import type { HeaderFields } from "./http2/hpack-decoder.ts";
import { RecentStreams } from "./http2/recent-streams.ts";
import type { SendQueue } from "./http2/sender.ts";
import { Session, type SessionPort, type SessionRole } from "./http2/session.ts";
import { appendMetadata } from "./terms/metadata.ts";
import { GRPC_STATUS } from "./terms/status.ts";
import { formatTimeout } from "./timeout.ts";

/** Response headers of one call (name + value + 32 each). */
export const RESPONSE_HEADER_LIST_BYTES_MAX = 16 * 1024;

/** A server that sends nothing at all for so long after a PING is gone, or the way to it is. Milliseconds. */
export const SILENCE_MS = 2000;

/** Receives the events of a connection, possibly from inside its methods. */
export interface ClientOwner {
  /** The server's first SETTINGS came. */
  connected(): void;
  /** The server said goodbye, or takes another number of calls at once. */
  changed(): void;
  /** Calls are open now, or none any more; the latter only once connected. */
  busy(isBusy: boolean): void;
  /** The connection is over; called once. */
  over(reason: string): void;
}

export interface ClientConnectionOptions {
  /** `host:port`, as the requests name it. */
  readonly authority: string;
  /** Whether the connection has TLS. Default: false. */
  readonly isEncrypted?: boolean;
  readonly messageBytesMax: number;
  readonly streamQueueBytesMax: number;
}

export class ClientConnection implements SessionRole, ClientCallHost {
  readonly session: Session;
  readonly messageBytesMax: number;
  readonly streamQueueBytesMax: number;
  private readonly port: SessionPort;
  private readonly owner: ClientOwner;
  private readonly authority: string;
  private readonly scheme: "http" | "https";
  private readonly calls = new Map<number, ClientCall>();
  private readonly recent = new RecentStreams();
  private readonly deadlines: Deadlines;
  private nextStream = 1;
  private connected = false;
  /** The last PING: when it was sent, and how much had come by then. */
  private lastPing = { at: 0, chunks: 0 };
  /** The server's goodbye, for people; undefined before it. */
  private goodbye: string | undefined;

  constructor(options: ClientConnectionOptions, port: SessionPort, owner: ClientOwner) {
    this.port = port;
    this.owner = owner;
    this.authority = options.authority;
    this.scheme = options.isEncrypted === true ? "https" : "http";
    this.messageBytesMax = options.messageBytesMax;
    this.streamQueueBytesMax = options.streamQueueBytesMax;
    this.deadlines = new Deadlines((at) => port.wakeAt(at));
    this.session = new Session(this, port, RESPONSE_HEADER_LIST_BYTES_MAX);
    this.session.output.append(PREFACE);
    this.session.start([
      [SETTING.ENABLE_PUSH, 0],
      [SETTING.MAX_HEADER_LIST_SIZE, RESPONSE_HEADER_LIST_BYTES_MAX],
    ]);
  }

  get usable(): boolean {
    return this.session.reading && this.goodbye === undefined;
  }

  get openCalls(): number {
    return this.calls.size;
  }

  get hasRoom(): boolean {
    return this.calls.size < this.session.peerStreamsMax;
  }

  /** `message` must not change until the call ends. */
  unary(path: string, message: Uint8Array, options: CallOptions): Promise<UnaryReply> {
    return new Promise((resolve) => {
      let reply: Uint8Array | undefined;
      let replies = 0;
      const events: ClientStreamEvents = {
        onMessage: (received) => {
          reply = received;
          replies++;
        },
        onEnd: (end) => {
          const wrong = end.status === GRPC_STATUS.OK && replies !== 1;
          const last = wrong ? localEnd(GRPC_STATUS.INTERNAL, `${replies} messages answer a unary call`) : end;
          resolve({ ...last, message: last.status === GRPC_STATUS.OK ? reply : undefined });
        },
      };
      this.begin(path, events, options)?.sendLast(message);
    });
  }

  open(path: string, events: ClientStreamEvents, options: CallOptions): ClientStream {
    return this.begin(path, events, options) ?? CLOSED_STREAM;
  }

  /** See `Channel.retire`. */
  retire(reason: string): void {
    this.goodbye ??= reason;
    this.leaveIfIdle();
  }

  /** Ends all calls with CANCELLED, says goodbye and ends the connection. */
  close(): void {
    for (const call of [...this.calls.values()]) {
      call.cancel();
    }
    this.session.close(ERROR.NO_ERROR, "");
  }

  /** A deadline may have come. */
  onTimer(): void {
    const late = this.deadlines.expire(this.port.now());
    for (const stream of late) {
      const end = localEnd(GRPC_STATUS.DEADLINE_EXCEEDED, "the call's deadline has passed");
      this.calls.get(stream)?.giveUp(end, ERROR.CANCEL, false);
    }
    if (late.length > 0 && this.connected) {
      this.doubt();
    }
  }

  takeAhead(): number {
    return 0;
  }

  onHeaders(stream: number, fields: HeaderFields | undefined, endStream: boolean): void {
    const call = this.calls.get(stream);
    if (call !== undefined) {
      this.session.controlGuard.earn();
      call.onHeaders(fields, endStream);
    } else if (!this.recent.has(stream)) {
      this.session.close(ERROR.PROTOCOL_ERROR, `HEADERS on stream ${stream}, which is not open`);
    }
  }

  onData(stream: number, data: Buffer, flowBytes: number, endStream: boolean): void {
    const call = this.calls.get(stream);
    if (call !== undefined) {
      call.onData(data, flowBytes, endStream);
    } else if (!this.recent.has(stream)) {
      this.session.close(ERROR.STREAM_CLOSED, `DATA on stream ${stream}, which is over`);
    }
  }

  onReset(stream: number, code: number): void {
    this.calls.get(stream)?.onReset(code);
    if (!this.session.controlGuard.spend(1)) {
      this.session.close(ERROR.ENHANCE_YOUR_CALM, "too many RST_STREAM frames");
    }
  }

  onStreamCredit(stream: number, increment: number): void {
    const call = this.calls.get(stream);
    if (call === undefined) {
      return; // over: an update may cross our last frame
    }
    if (increment === 0 || !this.session.sender.credit(call.queue, increment)) {
      const code = increment === 0 ? ERROR.PROTOCOL_ERROR : ERROR.FLOW_CONTROL_ERROR;
      call.giveUp(localEnd(GRPC_STATUS.INTERNAL, "the server sent a wrong WINDOW_UPDATE"), code, false);
    }
  }

  sendQueues(): readonly SendQueue[] {
    return [...this.calls.values()].map(({ queue }) => queue);
  }

  onSettings(): void {
    if (!this.connected) {
      this.connected = true;
      this.owner.connected();
      this.restIfIdle();
    } else {
      this.owner.changed();
    }
  }

  onPingAnswer(): void {}

  onGoaway(lastStream: number, _code: number, text: string): void {
    this.goodbye = text === "" ? (this.goodbye ?? "the server sent GOAWAY") : `the server sent GOAWAY: ${text}`;
    for (const call of [...this.calls.values()]) {
      if (call.stream > lastStream) {
        call.lost("the server takes no more calls", "untouched");
      }
    }
    this.owner.changed();
    this.leaveIfIdle();
  }

  isIdle(stream: number): boolean {
    return stream % 2 === 0 || stream >= this.nextStream;
  }

  onOver(reason: string): void {
    this.deadlines.clear();
    for (const call of [...this.calls.values()]) {
      call.lost(this.goodbye === undefined ? reason : `${reason}; ${this.goodbye}`, "lost");
    }
    this.owner.over(reason);
  }

  callOver(call: ClientCall, unread: boolean): void {
    this.calls.delete(call.stream);
    this.deadlines.delete(call.stream);
    if (unread) {
      this.recent.add(call.stream);
    }
    this.restIfIdle();
    this.leaveIfIdle();
  }

  defer(callback: () => void): void {
    this.port.defer(callback);
  }

  /** Opens a stream and sends its headers. Undefined, and `onEnd` soon, where no call can be made. */
  private begin(path: string, events: ClientStreamEvents, options: CallOptions): ClientCall | undefined {
    assert(/^\/[\x21-\x7e]+\/[\x21-\x7e]+$/.test(path), "a path is /package.Service/Method");
    const refusal = this.refusal(options.signal);
    if (refusal !== undefined) {
      this.port.defer(() => events.onEnd(refusal));
      return undefined;
    }
    const call = new ClientCall(this.nextStream, this, events, options);
    this.nextStream += 2;
    if (this.nextStream > STREAM_ID_MAX) {
      this.goodbye = "the numbers of its calls are used up";
    }
    this.calls.set(call.stream, call);
    if (this.calls.size === 1) {
      this.owner.busy(true);
    }
    const fields = [":method", "POST", ":scheme", this.scheme, ":path", path, ":authority", this.authority];
    fields.push("te", "trailers", "content-type", "application/grpc", "user-agent", "synod");
    if (options.timeoutMs !== undefined && options.timeoutMs <= TIMEOUT_MS_MAX) {
      fields.push("grpc-timeout", formatTimeout(options.timeoutMs));
      this.deadlines.set(call.stream, this.port.now() + options.timeoutMs);
    }
    appendMetadata(fields, options.metadata ?? []);
    this.session.writer.headers(call.stream, fields, false);
    return call;
  }

  private refusal(signal: AbortSignal | undefined): CallStatus | undefined {
    if (signal?.aborted === true) {
      return localEnd(GRPC_STATUS.CANCELLED, "cancelled by the caller", "untouched");
    }
    const unavailable = (text: string): CallStatus => localEnd(GRPC_STATUS.UNAVAILABLE, text, "untouched");
    if (!this.session.reading) {
      return unavailable("the connection is closed");
    }
    if (!this.usable) {
      return unavailable("the server takes no more calls on this connection");
    }
    return this.hasRoom ? undefined : unavailable(`${this.calls.size} calls are open, the server's limit`);
  }

  /**
   * A call was late: its server is slow, or gone without a word. Then TCP would try on for a quarter of an hour, and all calls of that time
   * would be late; so a connection that stays silent after a PING ends with the next late call.
   */
  private doubt(): void {
    const { chunks, writer } = this.session;
    const now = this.port.now();
    if (chunks !== this.lastPing.chunks) {
      this.lastPing = { at: now, chunks };
      writer.ping();
    } else if (now - this.lastPing.at >= SILENCE_MS) {
      this.session.leave("the server has gone silent");
    }
  }

  private restIfIdle(): void {
    if (this.connected && this.calls.size === 0) {
      this.owner.busy(false);
    }
  }

  private leaveIfIdle(): void {
    if (this.goodbye !== undefined && this.calls.size === 0) {
      this.session.leave(this.goodbye);
    }
  }
}

/** A stream that was never opened. */
const CLOSED_STREAM: ClientStream = {
  closed: true,
  queuedBytes: 0,
  partialBytes: 0,
  send: () => false,
  halfClose: () => {},
  cancel: () => {},
  pause: () => {},
  resume: () => {},
};
