/**
 * An HTTP/2 stream whose request is not gRPC. It gathers the body under the limits of its connection, hands the whole request to the port's
 * HTTP handler, and carries the response.
 */

import { EMPTY_BYTES } from "../base/bytes.ts";
import { type CallPace, HTTP_ANSWERS } from "./call-pace.ts";
import { httpTimeoutMs } from "./deadlines.ts";
import { Gzipped } from "./gzipped.ts";
import type { HttpFlows } from "./http-flows.ts";
import { ERROR } from "./http2/frames.ts";
import { Gather } from "./http2/gather.ts";
import type { HeaderFields } from "./http2/hpack-decoder.ts";
import { SendQueue } from "./http2/sender.ts";
import { RECEIVE_STREAM_WINDOW } from "./http2/session.ts";
import { unpooled } from "./http2/unpooled.ts";
import type { Origins, RequestHead } from "./request.ts";
import type { End } from "./response-fields.ts";
import type { CallHost } from "./server-call.ts";
import type { Caller } from "./terms/caller.ts";
import { fieldOf } from "./terms/metadata.ts";
import type { GrpcServices } from "./terms/service.ts";
import { GRPC_STATUS } from "./terms/status.ts";

/** The memory charged for a request besides headers and body, and for its handler's objects. */
const REQUEST_BYTES = 1024;
const HANDLER_BYTES = 3072;

/** Serves the requests of a port that are not gRPC. */
export interface HttpHandler extends Origins {
  readonly bodyBytesMax: number;
  /** A request must be complete within this time. */
  readonly requestMsMax: number;
  /** See `GrpcServices.urgent`. */
  isUrgent?(target: string): boolean;
  /** `body` is null if it was too long. Must not throw. */
  onStream(stream: HttpStream, body: Buffer | null): void;
}

/** All that a port serves by HTTP/2. */
export interface PortServices extends GrpcServices {
  readonly http?: HttpHandler;
}

type HttpHost = CallHost & { readonly flows: HttpFlows; readonly pace: CallPace };

export class HttpStream {
  readonly stream: number;
  readonly head: RequestHead;
  readonly queue: SendQueue;
  /** Called once when the stream has ended in any way, never from within one of its methods. */
  onClose: (() => void) | undefined;
  /** Whether a long answer waits for its place. The callback of `onDrain` follows. */
  isHeldBack = false;
  hasResponded = false;
  /** What is left of its Grpc-Timeout, if it has waited for room. */
  remainingMs: number | undefined;
  readonly flows: HttpFlows;
  private readonly host: HttpHost;
  private readonly handler: HttpHandler;
  private readonly body = new Gather();
  private readonly bodyBytesMax: number;
  private readonly headBytes: number;
  /** `waiting`: for its turn. `ending`: the whole response is queued. */
  private state: "receiving" | "waiting" | "answering" | "ending" | "over" = "receiving";
  /** A body beyond the first window needs a share of the intake. */
  private share: "none" | "asked" | "given" = "none";
  /** The complete body, while it waits. */
  private whole: Buffer | null = null;
  private receiveWindow: number;
  private receivedBytes = 0;
  private countedBytes = 0;
  private isPaced = false;

  constructor(stream: number, head: RequestHead, host: HttpHost, handler: HttpHandler) {
    this.stream = stream;
    this.head = head;
    this.host = host;
    this.flows = host.flows;
    this.handler = handler;
    this.receiveWindow = host.streamWindow;
    this.queue = new SendQueue(stream, host.session.sender.streamWindow);
    this.headBytes = REQUEST_BYTES + head.fields.reduce((sum, text) => sum + text.length, 0);
    this.bodyBytesMax = Math.min(head.contentLength ?? handler.bodyBytesMax, handler.bodyBytesMax);
    this.body.expect(Math.min(this.bodyBytesMax, host.streamWindow));
    this.hold(0);
    host.deadlines.set(stream, host.now() + handler.requestMsMax);
    if (fieldOf(head.fields, "expect") !== undefined) {
      host.session.writer.headers(stream, [":status", "100"], false);
    }
  }

  // --- what the handler does --------------------------------------------------------------------------------------

  get caller(): Caller {
    return this.host.caller;
  }

  /** See `SessionPort.shareBytes`. */
  isTight(): boolean {
    return this.host.session.sender.isTight;
  }

  /** A long answer begins. */
  pour(heldBytes: () => number): void {
    if (this.state === "answering") {
      this.isHeldBack = true;
      this.flows.begin(this.stream, heldBytes, () => {
        this.isHeldBack = false;
        this.queue.onDrain?.();
      });
    }
  }

  /** Once, before `write` and `end`. */
  respond(fields: HeaderFields): void {
    if (this.state === "answering") {
      this.hasResponded = true;
      this.host.session.writer.headers(this.stream, fields, false);
    }
  }

  /** Keeps `bytes` without a copy. */
  write(bytes: Uint8Array): void {
    if (this.state === "answering") {
      this.host.session.sender.write(this.queue, bytes);
      this.queue.drainArmed = this.queue.bytes > 0;
    }
  }

  /** Calls back whenever bytes that had to wait have all left. */
  onDrain(callback: () => void): void {
    this.queue.onDrain = () => this.host.defer(callback);
  }

  /** END_STREAM rides on `last`: a client that has the whole content may otherwise reset the stream. */
  end(last: Uint8Array): void {
    if (this.state === "answering") {
      const { sender } = this.host.session;
      this.state = "ending";
      this.queue.endStream = true;
      last.length > 0 ? sender.write(this.queue, last) : sender.endWithData(this.queue);
      sender.afterLast(this.queue, () => this.finish());
    }
  }

  /** Lets the open streams of the connection finish, and takes no new ones. */
  drainConnection(): void {
    this.host.drain("draining");
  }

  /** Breaks the response off. Other streams of the connection go on. */
  destroy(): void {
    if (this.state !== "over") {
      this.host.session.writer.reset(this.stream, ERROR.INTERNAL_ERROR);
      this.finish();
    }
  }

  // --- what the connection reports --------------------------------------------------------------------------------

  onData(data: Buffer, flowBytes: number, endStream: boolean): void {
    if (this.state !== "receiving") {
      return this.violate(ERROR.STREAM_CLOSED);
    }
    if (flowBytes > this.receiveWindow) {
      return this.violate(ERROR.FLOW_CONTROL_ERROR);
    }
    this.receiveWindow -= flowBytes;
    this.receivedBytes += data.length;
    // A body that is too long is read to its end and dropped: proxies lose an answer that comes earlier.
    data.length <= this.body.missing ? this.body.append(data) : this.body.take();
    if (!this.hold(this.body.capacity)) {
      return this.refuse("429");
    }
    endStream ? this.onEndStream() : this.returnCredit();
  }

  onEndStream(): void {
    if (this.state !== "receiving") {
      return this.violate(ERROR.STREAM_CLOSED);
    }
    if ((this.head.contentLength ?? this.receivedBytes) !== this.receivedBytes) {
      return this.violate(ERROR.PROTOCOL_ERROR);
    }
    this.state = "waiting";
    const { capacity } = this.body;
    const body = this.body.take();
    const isLoose = body.length < capacity / 2;
    this.whole = body.length !== this.receivedBytes ? null : isLoose ? unpooled([body]) : body;
    this.hold(isLoose ? body.length : capacity);
    this.host.deadlines.delete(this.stream);
    this.isPaced = this.handler.isUrgent?.(fieldOf(this.head.fields, ":path") ?? "") !== true;
    if (!this.isPaced || this.host.pace.enters(this.stream, EMPTY_BYTES, HTTP_ANSWERS)) {
      this.enter();
    } else {
      this.awaitRoom();
    }
  }

  private awaitRoom(): void {
    const timeoutMs = httpTimeoutMs(fieldOf(this.head.fields, "grpc-timeout"));
    if (timeoutMs !== undefined) {
      this.host.deadlines.set(this.stream, this.host.now() + timeoutMs);
    }
  }

  /** The connection has room for the answer. */
  enter(): void {
    const { intake, backlog, deadlines } = this.host;
    this.remainingMs = this.host.deadlineMs(this.stream);
    deadlines.delete(this.stream);
    const queue = (): void => backlog.add(() => this.handle());
    if (this.whole !== null && fieldOf(this.head.fields, "content-encoding") === "gzip") {
      intake.leave(this.stream); // a share for the compressed bytes
      intake.whenIn(this.stream, Math.min(new Gzipped(this.whole).declaredBytes, this.handler.bodyBytesMax), queue);
    } else {
      queue();
    }
  }

  /** Refuses the request, unless the handler has seen it. */
  shed(): void {
    if (this.state === "receiving" || this.state === "waiting") {
      this.refuse("429");
    }
  }

  /** The request is late, or the server shuts down. */
  abort({ status }: End): void {
    if (this.state === "receiving" || this.state === "waiting") {
      this.refuse(status === GRPC_STATUS.DEADLINE_EXCEEDED ? (this.state === "waiting" ? "504" : "408") : "503");
    } else {
      this.destroy();
    }
  }

  violate(code: number): void {
    this.finish();
    this.host.reset(this.stream, code);
  }

  cancelled(): void {
    this.finish();
  }

  // --- inside -----------------------------------------------------------------------------------------------------

  private handle(): void {
    if (this.state === "waiting") {
      const body = this.whole;
      this.whole = null;
      this.state = "answering";
      this.hold(HANDLER_BYTES);
      this.handler.onStream(this, body);
    }
  }

  /** Sets the memory that is held for the body. False if its connection holds too much. */
  private hold(bytes: number): boolean {
    const difference = (this.state === "over" ? 0 : this.headBytes + bytes) - this.countedBytes;
    this.countedBytes += difference;
    return this.host.hold(difference);
  }

  private returnCredit(): void {
    const { intake, session, streamWindow } = this.host;
    if (this.state !== "receiving" || this.receiveWindow >= streamWindow / 2) {
      return;
    }
    if (this.share === "none") {
      this.share = "asked";
      intake.whenIn(this.stream, this.bodyBytesMax, () => {
        this.share = "given";
        this.body.expect(this.bodyBytesMax);
        this.returnCredit();
      });
    } else if (this.share === "given") {
      session.writer.grant(this.stream, RECEIVE_STREAM_WINDOW);
      this.receiveWindow += RECEIVE_STREAM_WINDOW;
    }
  }

  /** Answers a request that the handler has not seen. */
  private refuse(status: string): void {
    const { writer } = this.host.session;
    const isUnread = this.state === "receiving";
    writer.headers(this.stream, [":status", status], true);
    if (isUnread) {
      writer.reset(this.stream, ERROR.NO_ERROR);
    }
    this.finish(isUnread);
  }

  private finish(isUnread = false): void {
    this.state = "over";
    this.body.take();
    this.whole = null;
    this.hold(0);
    this.flows.end(this.stream);
    if (this.isPaced) {
      this.isPaced = false;
      this.host.pace.leave(this.stream, HTTP_ANSWERS);
    }
    this.host.session.sender.forget(this.queue);
    this.host.callOver(this, isUnread);
    if (this.onClose !== undefined) {
      queueMicrotask(this.onClose);
      this.onClose = undefined;
    }
  }
}
