/**
 * One HTTP/2 connection, either end: settings, header blocks, windows, PING, GOAWAY and the rules of RFC 9113 that concern the whole
 * connection. Its role (server or client) handles the streams. Reads bytes and writes bytes; must never touch a socket, a clock or a timer
 * but through its port, and must never throw on what a peer sent: a violation ends the connection with the error code of the RFC.
 */

import { CONTROL_BUDGET, DISTRUSTED_SHARE, FloodGuard, OVERSIZED_HEADERS_COST, RESET_BUDGET, SETTINGS_COST } from "./flood-guard.ts";
import { FrameReader, type FrameSink, frameFlags, frameStream, frameType } from "./frame-reader.ts";
import { FrameWriter, PING_BYTES } from "./frame-writer.ts";
import { ERROR, encodeSettings, FLAG, FRAME, FRAME_HEADER_BYTES, readU31, readU32, SETTING, WINDOW_DEFAULT, WINDOW_MAX } from "./frames.ts";
import { type HeaderFields, HpackDecoder, HpackError } from "./hpack-decoder.ts";
import { Output, type OutputOwner } from "./output.ts";
import { readSettings } from "./peer-settings.ts";
import { Sender, type SendQueue } from "./sender.ts";
import { unpooled } from "./unpooled.ts";

const NOT_HTTP2 = "it does not speak HTTP/2: it is not Synod or etcd, or it needs TLS";

/** The largest frame we take: a batch of 1 MiB with its envelope is one frame. */
export const RECEIVE_FRAME_BYTES_MAX = 1024 * 1024 + 64 * 1024;
/** The window of each stream that we receive: several batches. */
export const RECEIVE_STREAM_WINDOW = 4 * 1024 * 1024;
/** Our receive window for the connection. It never limits in practice: memory is bounded by counting the bytes held. */
export const RECEIVE_CONNECTION_WINDOW = 1024 * 1024 * 1024;
/** A header block on the wire, all CONTINUATION frames included. */
export const HEADER_BLOCK_BYTES_MAX = 64 * 1024;
/** CONTINUATION frames of one block: empty ones would otherwise never reach the bytes' bound. */
export const CONTINUATIONS_MAX = 32;
/** Reading pauses while this much output is pending, which bounds the replies to control frames. The sender alone stays below it. */
export const OUTPUT_BYTES_PAUSE = 4 * 1024 * 1024;

const PRIORITY_BYTES = 5;

/** The session's interface to its socket, clock and timers. */
export interface SessionPort extends OutputOwner {
  /** Monotonic milliseconds. */
  now(): number;
  /** Nothing more will be read: write what waits, then end the connection. */
  finish(): void;
  /** The peer flooded, and its connection ends. */
  flooded(reason: string): void;
  /** The bytes of answers that this connection may hold. While that is finite, memory is tight, and the sender queues as little as it can. */
  shareBytes?(): number;
  /** The session may no longer be congested. */
  readOn?(): void;
  /** Runs `callback` soon, in a turn of the event loop of its own. */
  defer(callback: () => void): void;
  /** Requests a call of `onTimer` no later than `at`, on the clock of `now`. */
  wakeAt(at: number): void;
}

/** The owner of a session's streams. */
export interface SessionRole {
  /** Whether so much of what was read waits for its turn that reading should rest. */
  readonly isSwamped?: boolean;
  /** Offered at each HEADERS and DATA frame that lies whole in a chunk; see `FrameSink.takeAhead`. */
  takeAhead(bytes: Buffer, at: number): number;
  /** A decoded header block; undefined fields stand for a list above the limit. */
  onHeaders(stream: number, fields: HeaderFields | undefined, endStream: boolean): void;
  /** `data` is valid only during the call: see `Session.keep`. `flowBytes` counts against the stream's window, padding included. */
  onData(stream: number, data: Buffer, flowBytes: number, endStream: boolean): void;
  onReset(stream: number, code: number): void;
  onStreamCredit(stream: number, increment: number): void;
  /** The queues of all open streams. */
  sendQueues(): readonly SendQueue[];
  /** The peer's SETTINGS were applied. */
  onSettings(): void;
  onPingAnswer(): void;
  /** Streams above `lastStream` were not and will not be processed. */
  onGoaway(lastStream: number, code: number, text: string): void;
  /** Whether a stream was never opened: most frames on it are violations. */
  isIdle(stream: number): boolean;
  /** We are about to end the connection with `code`. Frames may still be written. */
  onClosing?(code: number, text: string): void;
  /** The connection is over, by either side; called once. */
  onOver(reason: string): void;
}

/** A header block whose CONTINUATION frames are under way. */
interface OpenBlock {
  readonly stream: number;
  readonly endStream: boolean;
  readonly parts: Buffer[];
  bytes: number;
}

export class Session implements FrameSink {
  readonly output: Output;
  readonly sender: Sender;
  readonly writer: FrameWriter;
  readonly decoder: HpackDecoder;
  readonly controlGuard: FloodGuard;
  private readonly resetGuard: FloodGuard;
  /** The most concurrent streams that the peer's settings allow us. */
  peerStreamsMax = Number.POSITIVE_INFINITY;
  /** The number of chunks received, as a sign of life. */
  chunks = 0;
  /** The highest stream of the peer that we processed, as reported in GOAWAY. */
  lastProcessed = 0;
  /** The same before the current read. The peer cannot have waited for a later stream. */
  processedBefore = 0;
  private readonly role: SessionRole;
  private readonly port: SessionPort;
  private readonly frames: FrameReader;
  private receiveWindow = WINDOW_DEFAULT;
  private block: OpenBlock | undefined;
  /** Bytes of a frame or header block under way, as last reported to the port. */
  private partialBytes = 0;
  private settingsSeen = false;
  private over = false;

  constructor(role: SessionRole, port: SessionPort, headerListBytesMax: number) {
    this.role = role;
    this.port = port;
    this.output = new Output(port);
    this.controlGuard = new FloodGuard(CONTROL_BUDGET, () => port.now());
    this.resetGuard = new FloodGuard(RESET_BUDGET, () => port.now());
    this.sender = new Sender(this.output, port, () => this.controlGuard.earn());
    this.writer = new FrameWriter(this.output, this.sender);
    this.decoder = new HpackDecoder(headerListBytesMax);
    this.frames = new FrameReader(this, RECEIVE_FRAME_BYTES_MAX);
  }

  get reading(): boolean {
    return !this.over;
  }

  /** Whether reading should rest until the output was written, or the role has caught up. */
  get congested(): boolean {
    return this.output.size >= OUTPUT_BYTES_PAUSE || this.role.isSwamped === true;
  }

  /** Memory held for what is under way, in both directions. */
  get held(): number {
    return this.partialBytes + this.unsent;
  }

  /** The part of `held` that is to be sent. */
  get unsent(): number {
    return this.output.size + this.sender.held;
  }

  /** Announces our settings (`extra` and the windows above) and grants the connection's window. */
  start(extra: ReadonlyArray<readonly [setting: number, value: number]>, streamWindow = RECEIVE_STREAM_WINDOW): void {
    this.writer.frame(
      FRAME.SETTINGS,
      0,
      0,
      encodeSettings([[SETTING.INITIAL_WINDOW_SIZE, streamWindow], [SETTING.MAX_FRAME_SIZE, RECEIVE_FRAME_BYTES_MAX], ...extra]),
    );
    this.refillWindow();
  }

  /** Reads what the socket brought; any split of the bytes gives the same result. */
  receive(chunk: Buffer): void {
    if (!this.over) {
      this.chunks++;
      this.processedBefore = this.lastProcessed;
      this.frames.push(chunk);
      const partialBytes = this.over ? 0 : this.frames.held + (this.block?.bytes ?? 0);
      if (partialBytes > this.partialBytes) {
        this.port.grew(partialBytes - this.partialBytes);
      }
      this.partialBytes = partialBytes;
    }
  }

  /** See `FrameReader.keep`. */
  keep(data: Buffer): Buffer {
    return this.frames.keep(data);
  }

  /** The socket is gone. */
  disconnected(reason: string): void {
    this.end(reason);
  }

  /** Says goodbye with `code` and ends the connection: what waits is written, nothing is read any more. */
  close(code: number, text: string): void {
    if (!this.over) {
      this.role.onClosing?.(code, text);
      this.writer.goaway(code, text, this.lastProcessed);
      this.end(text);
      this.port.finish();
    }
  }

  /** Ends the connection after the pending output is written. GOAWAY was already exchanged. */
  leave(reason: string): void {
    if (!this.over) {
      this.end(reason);
      this.port.finish();
    }
  }

  /** Counts DATA against the connection's window. No frame can overrun that, because it is refilled when half is left. */
  countData(flowBytes: number): void {
    this.receiveWindow -= flowBytes;
    if (this.receiveWindow < RECEIVE_CONNECTION_WINDOW / 2) {
      this.refillWindow();
    }
  }

  /**
   * Decodes a block; undefined where the list is too large. On a broken block, and after too many large ones, the connection is over:
   * ask `reading` afterwards.
   */
  decode(bytes: Buffer, from: number, end: number): HeaderFields | undefined {
    try {
      const fields = this.decoder.decode(bytes, from, end);
      if (fields === undefined) {
        this.spendControl(OVERSIZED_HEADERS_COST);
      }
      return fields;
    } catch (error) {
      if (!(error instanceof HpackError)) {
        throw error;
      }
      this.close(ERROR.COMPRESSION_ERROR, error.message);
      return undefined;
    }
  }

  /** Counts what costs us work and carries no call; too much of it ends the connection. */
  spendControl(cost: number): void {
    if (!this.controlGuard.spend(cost)) {
      this.cutOff("too many control frames");
    }
  }

  /** Counts a stream that the peer reset, or made us reset. Both waste the work that we started (CVE-2025-8671). */
  spendReset(cost = 1): void {
    if (!this.resetGuard.spend(cost)) {
      this.cutOff("too many calls cancelled, broken or above the limit");
    }
  }

  /** Withholds the initial budgets, because the peer's origin has just flooded us and may simply have reconnected. */
  distrust(): void {
    this.resetGuard.reduceTo(0);
    this.controlGuard.reduceTo(DISTRUSTED_SHARE);
  }

  takeAhead(bytes: Buffer, at: number): number {
    const type = frameType(bytes, at);
    const usual = (type === FRAME.HEADERS || type === FRAME.DATA) && this.block === undefined && this.settingsSeen;
    return usual ? this.role.takeAhead(bytes, at) : 0;
  }

  onOversizedFrame(length: number): void {
    // The first bytes of any other protocol read as such a length.
    const text = this.settingsSeen ? `frame of ${length} bytes is above ${RECEIVE_FRAME_BYTES_MAX}` : NOT_HTTP2;
    this.close(ERROR.FRAME_SIZE_ERROR, text);
  }

  onFrame(bytes: Buffer, at: number, length: number): void {
    const type = frameType(bytes, at);
    const flags = frameFlags(bytes, at);
    const stream = frameStream(bytes, at);
    const payload = bytes.subarray(at + FRAME_HEADER_BYTES, at + FRAME_HEADER_BYTES + length);
    if (this.block !== undefined && (type !== FRAME.CONTINUATION || stream !== this.block.stream)) {
      this.close(ERROR.PROTOCOL_ERROR, "a header block was interrupted");
    } else if (!this.settingsSeen && (type !== FRAME.SETTINGS || (flags & FLAG.ACK) !== 0)) {
      this.close(ERROR.PROTOCOL_ERROR, "the first frame must be SETTINGS");
    } else if (stream === 0) {
      this.onConnectionFrame(type, flags, payload);
    } else {
      this.onStreamFrame(type, flags, stream, payload);
    }
  }

  private cutOff(text: string): void {
    if (!this.over) {
      this.port.flooded(text);
      this.close(ERROR.ENHANCE_YOUR_CALM, text);
    }
  }

  private onConnectionFrame(type: number, flags: number, payload: Buffer): void {
    switch (type) {
      case FRAME.SETTINGS:
        return this.onSettings(flags, payload);
      case FRAME.PING:
        return this.onPing(flags, payload);
      case FRAME.GOAWAY:
        if (payload.length < 8) {
          return this.close(ERROR.FRAME_SIZE_ERROR, "GOAWAY is too short");
        }
        return this.role.onGoaway(readU31(payload, 0), readU32(payload, 4), payload.toString("latin1", 8, 264));
      case FRAME.WINDOW_UPDATE:
        return this.onConnectionCredit(payload);
      case FRAME.DATA:
      case FRAME.HEADERS:
      case FRAME.PRIORITY:
      case FRAME.RST_STREAM:
      case FRAME.PUSH_PROMISE:
      case FRAME.CONTINUATION:
        return this.close(ERROR.PROTOCOL_ERROR, `frame of type ${type} without a stream`);
      default:
        this.spendControl(1);
    }
  }

  private onStreamFrame(type: number, flags: number, stream: number, payload: Buffer): void {
    switch (type) {
      case FRAME.DATA:
        return this.onData(flags, stream, payload);
      case FRAME.HEADERS:
        return this.onHeaders(flags, stream, payload);
      case FRAME.CONTINUATION:
        return this.onContinuation(flags, stream, payload);
      case FRAME.RST_STREAM:
        if (payload.length !== 4 || this.role.isIdle(stream)) {
          const code = payload.length !== 4 ? ERROR.FRAME_SIZE_ERROR : ERROR.PROTOCOL_ERROR;
          return this.close(code, "RST_STREAM of a wrong length or stream");
        }
        return this.role.onReset(stream, readU32(payload, 0));
      case FRAME.WINDOW_UPDATE:
        return this.onStreamCredit(stream, payload);
      case FRAME.PRIORITY:
        if (payload.length !== PRIORITY_BYTES) {
          return this.close(ERROR.FRAME_SIZE_ERROR, "PRIORITY of a wrong length");
        }
        return this.spendControl(1);
      case FRAME.SETTINGS:
      case FRAME.PING:
      case FRAME.GOAWAY:
      case FRAME.PUSH_PROMISE:
        return this.close(ERROR.PROTOCOL_ERROR, `frame of type ${type} on stream ${stream}`);
      default:
        this.spendControl(1);
    }
  }

  private onData(flags: number, stream: number, payload: Buffer): void {
    const data = this.unpad(flags, payload, 0);
    if (data === undefined) {
      return;
    }
    if (this.role.isIdle(stream)) {
      return this.close(ERROR.PROTOCOL_ERROR, `DATA on stream ${stream}, which was never opened`);
    }
    this.countData(payload.length);
    const endStream = (flags & FLAG.END_STREAM) !== 0;
    if (data.length > 0) {
      this.controlGuard.earn();
    } else if (!endStream) {
      this.spendControl(1);
    }
    this.role.onData(stream, data, payload.length, endStream);
  }

  private onHeaders(flags: number, stream: number, payload: Buffer): void {
    const fragment = this.unpad(flags, payload, (flags & FLAG.PRIORITY) !== 0 ? PRIORITY_BYTES : 0);
    if (fragment === undefined) {
      return;
    }
    const endStream = (flags & FLAG.END_STREAM) !== 0;
    if ((flags & FLAG.END_HEADERS) === 0) {
      // A copy: the chunk may be the socket's, and the block ends in a later one.
      this.block = { stream, endStream, parts: [unpooled([fragment])], bytes: fragment.length };
      return this.boundBlock(this.block);
    }
    this.onBlock(stream, fragment, endStream);
  }

  private onContinuation(flags: number, stream: number, payload: Buffer): void {
    const block = this.block;
    if (block === undefined) {
      return this.close(ERROR.PROTOCOL_ERROR, "CONTINUATION without HEADERS");
    }
    block.parts.push(unpooled([payload]));
    block.bytes += payload.length;
    this.boundBlock(block);
    if (!this.over && (flags & FLAG.END_HEADERS) !== 0) {
      this.block = undefined;
      this.onBlock(stream, Buffer.concat(block.parts), block.endStream);
    }
  }

  private boundBlock(block: OpenBlock): void {
    if (block.bytes > HEADER_BLOCK_BYTES_MAX || block.parts.length > CONTINUATIONS_MAX + 1) {
      this.close(
        ERROR.ENHANCE_YOUR_CALM,
        `header block of over ${HEADER_BLOCK_BYTES_MAX} bytes or ${CONTINUATIONS_MAX} CONTINUATION frames`,
      );
    }
  }

  private onBlock(stream: number, block: Buffer, endStream: boolean): void {
    if (block.length > HEADER_BLOCK_BYTES_MAX) {
      return this.close(ERROR.ENHANCE_YOUR_CALM, `header block of over ${HEADER_BLOCK_BYTES_MAX} bytes`);
    }
    const fields = this.decode(block, 0, block.length);
    if (!this.over) {
      this.role.onHeaders(stream, fields, endStream);
    }
  }

  private onSettings(flags: number, payload: Buffer): void {
    if ((flags & FLAG.ACK) !== 0) {
      if (payload.length > 0) {
        this.close(ERROR.FRAME_SIZE_ERROR, "SETTINGS acknowledgement with a payload");
      } else {
        this.spendControl(1);
      }
      return;
    }
    const windowBefore = this.sender.streamWindow;
    const fault = readSettings(payload, (setting, value) => this.applySetting(setting, value));
    if (fault !== undefined) {
      return this.close(fault.code, fault.text);
    }
    this.settingsSeen = true;
    this.spendControl(SETTINGS_COST);
    if (this.over) {
      return;
    }
    // Peers count a setting from its acknowledgement on (RFC 9113 §6.5.3), so no DATA may use it before that.
    this.writer.frame(FRAME.SETTINGS, FLAG.ACK, 0, new Uint8Array(0));
    const difference = this.sender.streamWindow - windowBefore;
    if (difference !== 0 && !this.sender.creditAll(this.role.sendQueues(), difference)) {
      return this.close(ERROR.FLOW_CONTROL_ERROR, `a stream's window would exceed ${WINDOW_MAX}`);
    }
    this.role.onSettings();
  }

  private applySetting(setting: number, value: number): void {
    switch (setting) {
      case SETTING.HEADER_TABLE_SIZE:
        return this.writer.encoder.setTableBytesMax(value);
      case SETTING.MAX_CONCURRENT_STREAMS:
        this.peerStreamsMax = value;
        return;
      case SETTING.INITIAL_WINDOW_SIZE:
        this.sender.streamWindow = value;
        return;
      case SETTING.MAX_FRAME_SIZE:
        this.sender.frameBytesMax = value;
        return;
      default:
      // ENABLE_PUSH and MAX_HEADER_LIST_SIZE change nothing that we do; unknown settings are ignored (RFC 9113 §6.5.2).
    }
  }

  private onPing(flags: number, payload: Buffer): void {
    if (payload.length !== PING_BYTES) {
      return this.close(ERROR.FRAME_SIZE_ERROR, "PING of a wrong length");
    }
    this.spendControl(1);
    if (this.over) {
      return;
    }
    if ((flags & FLAG.ACK) !== 0) {
      this.role.onPingAnswer();
    } else {
      this.writer.frame(FRAME.PING, FLAG.ACK, 0, payload);
    }
  }

  private onConnectionCredit(payload: Buffer): void {
    if (payload.length !== 4) {
      return this.close(ERROR.FRAME_SIZE_ERROR, "WINDOW_UPDATE of a wrong length");
    }
    const increment = readU31(payload, 0);
    if (increment === 0) {
      return this.close(ERROR.PROTOCOL_ERROR, "WINDOW_UPDATE of zero");
    }
    this.spendControl(1);
    if (!this.over && !this.sender.creditConnection(increment)) {
      this.close(ERROR.FLOW_CONTROL_ERROR, `the connection's window would exceed ${WINDOW_MAX}`);
    }
  }

  private onStreamCredit(stream: number, payload: Buffer): void {
    if (payload.length !== 4) {
      return this.close(ERROR.FRAME_SIZE_ERROR, "WINDOW_UPDATE of a wrong length");
    }
    if (this.role.isIdle(stream)) {
      return this.close(ERROR.PROTOCOL_ERROR, `WINDOW_UPDATE on stream ${stream}, which was never opened`);
    }
    this.spendControl(1);
    if (!this.over) {
      this.role.onStreamCredit(stream, readU31(payload, 0));
    }
  }

  /** The payload without padding and the `skip` bytes before it; undefined, and the connection over, where that is not possible. */
  private unpad(flags: number, payload: Buffer, skip: number): Buffer | undefined {
    const padded = (flags & FLAG.PADDED) !== 0;
    const from = (padded ? 1 : 0) + skip;
    const padding = padded ? (payload[0] ?? 0) : 0;
    if (from + padding > payload.length) {
      // Padding that fills the payload is named by RFC 9113 §6.1; a payload too short for its fixed fields by RFC 9113 §4.2.
      const tooShort = from > payload.length;
      this.close(tooShort ? ERROR.FRAME_SIZE_ERROR : ERROR.PROTOCOL_ERROR, "padding or priority exceeds the frame");
      return undefined;
    }
    return from === 0 ? payload : payload.subarray(from, payload.length - padding);
  }

  private refillWindow(): void {
    this.writer.grant(0, RECEIVE_CONNECTION_WINDOW - this.receiveWindow);
    this.receiveWindow = RECEIVE_CONNECTION_WINDOW;
  }

  private end(reason: string): void {
    if (!this.over) {
      this.over = true;
      this.block = undefined;
      this.partialBytes = 0;
      this.sender.stop();
      this.role.onOver(reason);
    }
  }
}
