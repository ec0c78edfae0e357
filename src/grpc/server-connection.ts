/**
 * The streams of one client's connection at the server. A unary call whose request is one DATA frame has no object
 * of its own: its place in `awaited`, then `calls`, is a number and the shared meaning of its header block. Every other call is a `ServerCall`,
 * and a request that is not gRPC is an `HttpStream`. Must never throw on what a client sent, nor let one call's end touch another's.
 */

import { assert } from "../base/assert.ts";
import { MESSAGE_PREFIX_BYTES } from "../base/message-prefix.ts";
import { Backlog } from "./backlog.ts";
import { CallPace, HTTP_ANSWERS } from "./call-pace.ts";
import { Deadlines, TIMEOUT_MS_MAX } from "./deadlines.ts";
import { HttpFlows } from "./http-flows.ts";
import { HttpStream, type PortServices } from "./http-stream.ts";
import { LATER_CANCEL_COST } from "./http2/flood-guard.ts";
import { frameFlags, frameStream, frameType } from "./http2/frame-reader.ts";
import { ERROR, FLAG, FRAME, FRAME_HEADER_BYTES, readU24, readU32, SETTING, STREAM_ID_MAX, WINDOW_DEFAULT } from "./http2/frames.ts";
import type { HeaderFields } from "./http2/hpack-decoder.ts";
import { RecentStreams } from "./http2/recent-streams.ts";
import type { SendQueue } from "./http2/sender.ts";
import { RECEIVE_FRAME_BYTES_MAX, RECEIVE_STREAM_WINDOW, Session, type SessionPort, type SessionRole } from "./http2/session.ts";
import { Intake } from "./intake.ts";
import { KeepAlive } from "./keep-alive.ts";
import { OpenCalls } from "./open-calls.ts";
import { checkTrailers, type RequestHead, readRequest } from "./request.ts";
import { RequestCache } from "./request-cache.ts";
import type { End } from "./response-fields.ts";
import { type CallHost, ServerCall } from "./server-call.ts";
import type { Caller } from "./terms/caller.ts";
import type { GrpcLimits } from "./terms/limits.ts";
import { EMPTY_METADATA, type Metadata } from "./terms/metadata.ts";
import type { CancelReason, Outflow, Rejection, Responder, Tally, Unhandled } from "./terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "./terms/status.ts";
import { tallied } from "./terms/tallied.ts";
import { UnaryReplies } from "./unary-replies.ts";

/** HEADERS flags of the fast path: nothing but the priority that some clients send. */
const PRIORITY_HEADERS = FLAG.END_HEADERS | FLAG.PRIORITY;
const PRIORITY_BYTES = 5;
/** Longer header blocks get a `ServerCall`, which counts them. */
const SHORT_BLOCK_BYTES_MAX = 1024;
/** The memory charged for a call without an object of its own, including its headers. */
const SMALL_CALL_BYTES = 256;
const OVERLOADED: Rejection = { status: GRPC_STATUS.RESOURCE_EXHAUSTED, message: "too many requests are arriving at once" };
const CROWDED = "It has as many open calls as max_concurrent_streams allows, so it holds further ones back.";

/** Whether a whole DATA frame of `stream` lies at `at`. Most clients send it together with the headers. */
function isDataOf(stream: number, bytes: Buffer, at: number): boolean {
  const left = bytes.length - at - FRAME_HEADER_BYTES;
  return (
    left >= 0 &&
    frameType(bytes, at) === FRAME.DATA &&
    frameStream(bytes, at) === stream &&
    readU24(bytes, at) <= Math.min(left, RECEIVE_FRAME_BYTES_MAX)
  );
}

type Stream = ServerCall | HttpStream;

export class ServerConnection implements Responder, SessionRole, CallHost {
  readonly session: Session;
  readonly caller: Caller;
  readonly messageBytesMax: number;
  readonly unhandled: Unhandled | undefined;
  readonly intake: Intake;
  readonly backlog: Backlog;
  readonly deadlines: Deadlines;
  readonly flows: HttpFlows;
  readonly pace: CallPace;
  readonly keepAlive: KeepAlive;
  readonly streamWindow: number;
  private readonly services: PortServices;
  private readonly limits: GrpcLimits;
  private readonly port: SessionPort;
  private readonly cache: RequestCache;
  private readonly replies: UnaryReplies;
  /** Unary calls of which nothing but the headers has come. */
  private readonly awaited = new Map<number, RequestHead>();
  private readonly calls: OpenCalls;
  private readonly streams = new Map<number, Stream>();
  /** Ended by us before the client had sent all. */
  private readonly recent = new RecentStreams();
  private heldBytes = 0;
  /** Streaming calls and HTTP requests that are not over. */
  private streaming = 0;
  /** "announced": the client knows that no new calls will be taken, but some may be under way to us. */
  private leaving: "no" | "announced" | "now" = "no";
  /** Its client has to dial again. The next check tells it: clients dial at once after a GOAWAY, so each call would cost a handshake. */
  private isBarred = false;

  constructor(services: PortServices, limits: GrpcLimits, port: SessionPort, caller: Caller) {
    this.services = services;
    this.unhandled = services.unhandled;
    this.limits = limits;
    this.port = port;
    this.caller = caller;
    this.messageBytesMax = limits.messageBytesMax;
    this.session = new Session(this, port, limits.headerListBytesMax);
    this.cache = new RequestCache(this.session.decoder);
    this.pace = new CallPace(port, this);
    this.replies = new UnaryReplies(this, () => {
      this.pace.wake();
      this.leaveIfIdle();
    });
    this.deadlines = new Deadlines((at) => port.wakeAt(at));
    this.intake = new Intake(() => limits.intakeBytesMax, port, services.intake);
    this.backlog = new Backlog(port);
    this.flows = new HttpFlows(port);
    this.keepAlive = new KeepAlive(this.session, limits);
    this.calls = new OpenCalls(this.deadlines, this.intake, this.pace);
    this.streamWindow = Number.isFinite(limits.intakeBytesMax) ? WINDOW_DEFAULT : (limits.streamWindowBytes ?? RECEIVE_STREAM_WINDOW);
    this.session.start(
      [
        [SETTING.MAX_CONCURRENT_STREAMS, limits.concurrentStreamsMax],
        [SETTING.MAX_HEADER_LIST_SIZE, limits.headerListBytesMax],
      ],
      this.streamWindow,
    );
  }

  get closed(): boolean {
    return !this.session.reading;
  }

  /** Whether the client is waiting for us: a unary call is with its handler, a reply is on its way, or a stream is open. */
  get busy(): boolean {
    return this.calls.size > 0 || this.streaming > 0 || this.replies.size > 0;
  }

  /** Memory held for this client: requests under way, and answers that it has not taken. */
  get held(): number {
    return this.session.held + this.requestBytes + this.flows.held + this.recent.bytes + this.replies.size * SMALL_CALL_BYTES;
  }

  private get requestBytes(): number {
    return this.heldBytes + this.pace.held + (this.awaited.size + this.calls.size) * SMALL_CALL_BYTES;
  }

  get unsent(): number {
    return this.session.unsent + this.flows.held + this.replies.size * SMALL_CALL_BYTES;
  }

  get expected(): number {
    return this.pace.expected + this.flows.expected;
  }

  get unsentReplies(): number {
    return this.replies.size + this.flows.waitingCount * HTTP_ANSWERS;
  }

  get awaitsClient(): boolean {
    return this.session.sender.awaitsPeer;
  }

  get isBehind(): boolean {
    const { sender } = this.session;
    return sender.isTight || sender.queued > this.limits.streamQueueBytesMax;
  }

  get isSwamped(): boolean {
    return this.backlog.isLong;
  }

  get lastCall(): number {
    return this.session.lastProcessed;
  }

  /** Calls that are not over. */
  get openCalls(): number {
    return this.awaited.size + this.calls.size + this.streams.size + this.replies.size;
  }

  get awaitsCalls(): boolean {
    const awaitsHttp = [...this.streams.values()].some((call) => call instanceof HttpStream && !call.hasResponded);
    return !this.closed && (this.leaving === "announced" || awaitsHttp || this.openCalls > this.streaming + this.replies.size);
  }

  // --- what handlers do -------------------------------------------------------------------------------------------

  reply(stream: number, message: Uint8Array): void {
    if (this.calls.end(stream, GRPC_STATUS.OK, message.length)) {
      this.replies.reply(stream, message);
      this.leaveIfIdle();
    }
  }

  replyLong(stream: number, outflow: Outflow): void {
    const tally = this.calls.tallyOf(stream);
    if (this.calls.end(stream, GRPC_STATUS.OK)) {
      this.replies.replyLong(stream, tallied(outflow, tally));
    } else {
      outflow.close();
    }
  }

  fail(stream: number, status: GrpcStatus, message: string, trailers: Metadata = EMPTY_METADATA): void {
    assert(status !== GRPC_STATUS.OK, "a call fails with a status other than OK");
    if (this.calls.end(stream, status)) {
      this.replies.fail(stream, { status, message, trailers });
      this.failed({ status, message, trailers });
      this.leaveIfIdle();
    }
  }

  charge(stream: number, tally: Tally): void {
    this.calls.charge(stream, tally);
  }

  get tally(): Tally | undefined {
    return this.calls.lastTally;
  }

  metadata(stream: number): Metadata {
    return this.calls.metadata(stream);
  }

  deadlineMs(stream: number): number | undefined {
    const at = this.deadlines.get(stream);
    return at === undefined ? undefined : Math.max(0, at - this.port.now());
  }

  isOpen(stream: number): boolean {
    return this.calls.has(stream);
  }

  onCancel(stream: number, callback: (reason: CancelReason) => void): void {
    this.calls.onCancel(stream, callback);
  }

  // --- what the owner does ----------------------------------------------------------------------------------------

  /** A deadline may have come. */
  onTimer(): void {
    for (const stream of this.deadlines.expire(this.port.now())) {
      const end: End = { status: GRPC_STATUS.DEADLINE_EXCEEDED, message: "the call's deadline has passed", trailers: EMPTY_METADATA };
      this.endCall(stream, end, "deadline");
    }
    this.intake.onTimer();
    this.flows.onTimer();
  }

  check(): void {
    this.pace.check();
    if (this.isBarred) {
      this.drain();
    }
  }

  handle(stream: number, request: Uint8Array): void {
    const call = this.streams.get(stream);
    call instanceof HttpStream ? call.enter() : this.calls.headOf(stream)?.unary?.(request, this, stream);
  }

  /** Takes no new calls, finishes those that are open, then leaves. */
  drain(why = "draining"): void {
    if (this.leaving === "no" && !this.closed) {
      this.leaving = "announced";
      // Calls already under way to us arrive before the answer to the PING does (RFC 9113 §6.8).
      this.session.writer.goaway(ERROR.NO_ERROR, why, STREAM_ID_MAX);
      this.session.writer.ping();
    }
  }

  /** Ends every open call with UNAVAILABLE, and the connection. `message` tells the callers why. */
  shutDown(message = "the server is shutting down"): void {
    const end: End = { status: GRPC_STATUS.UNAVAILABLE, message, trailers: EMPTY_METADATA };
    for (const stream of [...this.awaited.keys(), ...this.calls.streams(), ...this.streams.keys()]) {
      this.endCall(stream, end, "cancelled");
    }
    this.session.close(ERROR.NO_ERROR, message);
  }

  /** Refuses the newest unary calls and HTTP requests that no handler has seen, until `bytes` are free. */
  shed(bytes: number): void {
    const end: End = { trailers: EMPTY_METADATA, ...(this.unhandled?.overloaded ?? OVERLOADED) };
    const heldBytesMax = this.requestBytes - bytes;
    for (const stream of new Set([...[...this.streams.keys()].reverse(), ...this.pace.streams()])) {
      const call = this.streams.get(stream);
      if (this.requestBytes <= heldBytesMax) {
        break;
      } else if (call === undefined) {
        this.fail(stream, end.status, end.message, end.trailers);
      } else if (call instanceof HttpStream) {
        call.shed();
      } else if (call.head.unary !== undefined) {
        call.abort(end);
      }
    }
  }

  close(code: number, text: string): void {
    this.session.close(code, text);
  }

  distrust(): void {
    this.session.distrust();
  }

  // --- what the session reports -----------------------------------------------------------------------------------

  takeAhead(bytes: Buffer, at: number): number {
    return frameType(bytes, at) === FRAME.HEADERS
      ? this.takeHeaders(bytes, at)
      : this.takeWholeMessage(bytes, at, this.awaited.get(frameStream(bytes, at)));
  }

  onHeaders(stream: number, fields: HeaderFields | undefined, endStream: boolean): void {
    const call = this.callOf(stream);
    if (call !== undefined) {
      this.onTrailers(call, fields, endStream);
    } else if (this.recent.has(stream)) {
      this.session.spendControl(1);
    } else if (stream % 2 === 0 || stream <= this.session.lastProcessed) {
      const code = stream % 2 === 0 ? ERROR.PROTOCOL_ERROR : ERROR.STREAM_CLOSED;
      this.session.close(code, `HEADERS on stream ${stream}, which cannot be opened`);
    } else if (this.admits(stream)) {
      this.open(stream, this.read(fields), endStream);
    } else {
      this.session.lastProcessed = stream;
      this.reset(stream, ERROR.REFUSED_STREAM);
    }
  }

  onData(stream: number, data: Buffer, flowBytes: number, endStream: boolean): void {
    const call = this.callOf(stream);
    if (call !== undefined) {
      call.onData(data, flowBytes, endStream);
    } else if (!this.recent.has(stream)) {
      this.violate(stream, ERROR.STREAM_CLOSED); // over or half closed (RFC 9113 §5.1)
    }
  }

  onReset(stream: number, _code: number): void {
    const call = this.callOf(stream);
    const open = call !== undefined || this.calls.has(stream) || this.replies.has(stream);
    if (!open) {
      return this.session.spendControl(1);
    }
    const wasAnswered = call === undefined ? !this.calls.has(stream) : call.hasResponded;
    this.cancelCall(stream, call, "cancelled");
    this.session.spendReset(stream > this.session.processedBefore ? 1 : wasAnswered ? 0 : LATER_CANCEL_COST);
    this.leaveIfIdle();
  }

  onStreamCredit(stream: number, increment: number): void {
    const call = this.callOf(stream);
    if (call === undefined && !this.calls.has(stream) && !this.replies.has(stream)) {
      return; // over: an update may cross our last frame
    }
    const allowed =
      increment > 0 && (call === undefined ? this.replies.credit(stream, increment) : this.session.sender.credit(call.queue, increment));
    if (!allowed) {
      this.violate(stream, increment > 0 ? ERROR.FLOW_CONTROL_ERROR : ERROR.PROTOCOL_ERROR);
    }
  }

  sendQueues(): readonly SendQueue[] {
    return [...this.replies.queues, ...[...this.streams.values()].map(({ queue }) => queue)];
  }

  onSettings(): void {}

  onPingAnswer(): void {
    if (this.leaving === "announced") {
      this.leaving = "now";
      this.session.writer.goaway(ERROR.NO_ERROR, "draining", this.session.lastProcessed);
      this.leaveIfIdle();
    }
  }

  onGoaway(): void {
    // The client opens no new calls, and open ones continue.
    this.leaving = "now";
    this.leaveIfIdle();
  }

  isIdle(stream: number): boolean {
    return stream % 2 === 0 || stream > this.session.lastProcessed;
  }

  /** Some clients report the calls of a connection that ends with ENHANCE_YOUR_CALM as refused. Those that have run are ended first. */
  onClosing(code: number, text: string): void {
    if (code === ERROR.ENHANCE_YOUR_CALM) {
      const end: End = { status: GRPC_STATUS.UNAVAILABLE, message: text, trailers: EMPTY_METADATA };
      for (const stream of this.calls.streams()) {
        this.replies.fail(stream, end);
      }
      this.replies.breakOff(end);
    }
  }

  onOver(_reason: string): void {
    const streams = [...this.streams.values()];
    const cancels = this.calls.clear();
    this.awaited.clear();
    this.deadlines.clear();
    this.replies.clear();
    this.recent.clear();
    for (const call of streams) {
      call.cancelled("disconnected");
    }
    for (const callback of cancels) {
      callback("disconnected");
    }
  }

  // --- what calls report ------------------------------------------------------------------------------------------

  failed({ status, message, trailers }: End): void {
    if (status === GRPC_STATUS.RESOURCE_EXHAUSTED) {
      this.services.onLimit?.(this.caller.address, message, trailers);
    }
  }

  queueBytesMax(): number {
    return this.session.sender.isTight ? 0 : this.limits.streamQueueBytesMax;
  }

  now(): number {
    return this.port.now();
  }

  defer(callback: () => void): void {
    this.port.defer(callback);
  }

  hold(difference: number): boolean {
    this.heldBytes += difference;
    if (difference > 0) {
      this.port.grew(difference);
    }
    return difference <= 0 || this.heldBytes <= this.limits.receiveHeldBytesMax + this.messageBytesMax;
  }

  reset(stream: number, code: number): void {
    this.session.writer.reset(stream, code);
    this.recent.add(stream);
    this.session.spendReset();
  }

  unaryComplete(call: ServerCall, message: Uint8Array): void {
    const { stream, head } = call;
    this.streams.delete(stream);
    const begins = this.calls.begin(stream, head, message);
    const extra = call.queue.window - this.session.sender.streamWindow;
    if (extra !== 0) {
      this.replies.credit(stream, extra);
    }
    if (begins) {
      head.unary?.(message, this, stream);
    }
  }

  callOver(call: Pick<Stream, "stream" | "head">, unread: boolean): void {
    if (this.streams.delete(call.stream) && (call.head.streaming !== undefined || call.head.isHttp)) {
      this.streaming--;
    }
    this.deadlines.delete(call.stream);
    this.intake.leave(call.stream);
    if (unread) {
      this.recent.add(call.stream);
    }
    this.leaveIfIdle();
  }

  // --- inside -----------------------------------------------------------------------------------------------------

  /** HEADERS that open a call in the usual form, without an object for a unary one. The position after them, or 0 for the slow path. */
  private takeHeaders(bytes: Buffer, at: number): number {
    const flags = frameFlags(bytes, at);
    const stream = frameStream(bytes, at);
    const end = at + FRAME_HEADER_BYTES + readU24(bytes, at);
    const from = at + FRAME_HEADER_BYTES + (flags === PRIORITY_HEADERS ? PRIORITY_BYTES : 0);
    const usual = (flags === FLAG.END_HEADERS || flags === PRIORITY_HEADERS) && from <= end && end - from <= SHORT_BLOCK_BYTES_MAX;
    if (!usual || !this.admits(stream)) {
      return 0;
    }
    const head = this.cache.find(bytes, from, end) ?? this.decodeHead(bytes, from, end);
    if (this.closed) {
      return bytes.length;
    }
    if (head.unary === undefined) {
      this.open(stream, head, false);
    } else {
      this.begin(stream, head);
      const after = isDataOf(stream, bytes, end) ? this.takeWholeMessage(bytes, end, head) : 0;
      if (after > 0 || this.closed) {
        return after > 0 ? after : bytes.length;
      }
      this.awaited.set(stream, head);
    }
    return end;
  }

  /** The one DATA frame of a unary call that holds its whole request. The position after it, or 0 for the slow path. */
  private takeWholeMessage(bytes: Buffer, at: number, head: RequestHead | undefined): number {
    const stream = frameStream(bytes, at);
    const length = readU24(bytes, at);
    const from = at + FRAME_HEADER_BYTES;
    const whole =
      frameFlags(bytes, at) === FLAG.END_STREAM &&
      length >= MESSAGE_PREFIX_BYTES &&
      length <= this.messageBytesMax &&
      bytes[from] === 0 &&
      readU32(bytes, from + 1) === length - MESSAGE_PREFIX_BYTES;
    if (head?.unary === undefined || !whole || (head.contentLength ?? length) !== length) {
      return 0;
    }
    if (length > this.streamWindow || !this.intake.enters(stream, length)) {
      return 0;
    }
    this.session.countData(length);
    this.session.controlGuard.earn();
    if (this.awaited.size > 0) {
      this.awaited.delete(stream);
    }
    const request = new Uint8Array(bytes.buffer, bytes.byteOffset + from + MESSAGE_PREFIX_BYTES, length - MESSAGE_PREFIX_BYTES);
    if (this.calls.begin(stream, head, request)) {
      head.unary(request, this, stream);
    }
    return from + length;
  }

  /** The call object of a stream whose request is under way; a unary call gets one here, when something unusual happens to it. */
  private callOf(stream: number): Stream | undefined {
    const head = this.awaited.get(stream);
    if (head === undefined) {
      return this.streams.get(stream);
    }
    const call = new ServerCall(stream, head, this);
    this.awaited.delete(stream);
    this.streams.set(stream, call);
    return call;
  }

  /** Whether a new call may begin on `stream`. */
  private admits(stream: number): boolean {
    return (
      stream % 2 === 1 && stream > this.session.lastProcessed && this.leaving !== "now" && this.openCalls < this.limits.concurrentStreamsMax
    );
  }

  private decodeHead(bytes: Buffer, from: number, end: number): RequestHead {
    const version = this.session.decoder.table.version;
    const fields = this.session.decode(bytes, from, end);
    let head = fields && this.cache.findTimed(fields);
    if (head === undefined) {
      head = this.read(fields);
      this.cache.rememberTimed(end - from, head);
    }
    this.cache.remember(bytes.subarray(from, end), head, version);
    return head;
  }

  private read(fields: HeaderFields | undefined): RequestHead {
    const { services, caller, limits } = this;
    return readRequest(fields, { services, caller, listBytesMax: limits.headerListBytesMax });
  }

  /** Takes the stream up and sets its deadline. */
  private begin(stream: number, head: RequestHead): void {
    this.session.lastProcessed = stream;
    if (this.openCalls + 1 === this.limits.concurrentStreamsMax) {
      this.services.onLimit?.(this.caller.address, CROWDED);
    }
    if (head.timeoutMs !== undefined && head.timeoutMs <= TIMEOUT_MS_MAX) {
      this.deadlines.set(stream, this.port.now() + head.timeoutMs);
    }
  }

  private open(stream: number, head: RequestHead, endStream: boolean): void {
    this.begin(stream, head);
    this.session.controlGuard.earn();
    if (head.malformed !== undefined) {
      this.violate(stream, ERROR.PROTOCOL_ERROR);
      return;
    }
    const http = head.isHttp ? this.services.http : undefined;
    const call = http === undefined ? new ServerCall(stream, head, this) : new HttpStream(stream, head, this, http);
    this.streams.set(stream, call);
    if (call instanceof HttpStream) {
      this.streaming++;
    } else if (head.streaming !== undefined) {
      this.streaming++;
      call.begunAt = head.counts.begin();
      head.streaming(call);
    }
    if (endStream && this.streams.get(stream) === call) {
      call.onEndStream();
    }
    if (head.refusal !== undefined && this.streams.get(stream) === call) {
      const { status, message, trailers = EMPTY_METADATA, httpStatus, endsConnection } = head.refusal;
      this.isBarred ||= endsConnection === true;
      call.abort({ status, message, trailers }, undefined, httpStatus);
    }
  }

  private onTrailers(call: Stream, fields: HeaderFields | undefined, endStream: boolean): void {
    if (!endStream || fields === undefined || checkTrailers(fields) !== undefined) {
      call.violate(ERROR.PROTOCOL_ERROR);
    } else {
      call.onEndStream();
    }
  }

  /** Ends a stream, open or not, with an error code. */
  private violate(stream: number, code: number): void {
    const call = this.callOf(stream);
    if (call !== undefined) {
      call.violate(code);
      return;
    }
    this.cancelCall(stream, undefined, "cancelled");
    this.reset(stream, code);
  }

  private endCall(stream: number, end: End, reason: CancelReason): void {
    const call = this.callOf(stream);
    if (call !== undefined) {
      call.abort(end, reason);
      return;
    }
    const callback = this.calls.cancelOf(stream);
    this.fail(stream, end.status, end.message, this.pace.isWaiting(stream) ? this.unhandled?.trailers : undefined);
    callback?.(reason);
  }

  /** The stream is gone without an answer of ours. */
  private cancelCall(stream: number, call: Stream | undefined, reason: CancelReason): void {
    if (call !== undefined) {
      call.cancelled(reason);
      return;
    }
    const callback = this.calls.cancelOf(stream);
    this.calls.end(stream, GRPC_STATUS.CANCELLED);
    this.replies.forget(stream);
    callback?.(reason);
  }

  private leaveIfIdle(): void {
    if (this.leaving === "now" && this.openCalls === 0) {
      this.session.leave("drained");
    }
  }
}
