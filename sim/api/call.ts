/**
 * One gRPC call between a simulated client and one life of a server: both directions with their latency, the server's `ServerStream`, and
 * flow control. A unary call is a stream with one message each way. Nothing that a dead process sends may reach the client.
 */
import { concatBytes, EMPTY_BYTES } from "../../src/base/bytes.ts";
import type { Clock } from "../../src/core/ports/clock.ts";
import type { Caller } from "../../src/grpc/terms/caller.ts";
import type { Metadata } from "../../src/grpc/terms/metadata.ts";
import type { CancelReason, Outflow, ServerStream } from "../../src/grpc/terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../src/grpc/terms/status.ts";
import { type Engine, MICROS_A_MILLI } from "../engine/engine.ts";
import type { Host } from "../engine/host.ts";

/** One way between a client and a server. */
export const LATENCY_MICROS = 50;
/** A flag and a length stand before each message of an outflow. */
const PREFIX_BYTES = 5;

/** The process that serves a call. `fail` is told what handlers and clients throw. */
export type Life = {
  readonly engine: Engine;
  readonly host: Host;
  readonly clock: Pick<Clock, "nowMicros">;
  readonly fail: (error: unknown) => void;
};

/** How a call ended. */
export type Ending = { readonly status: GrpcStatus; readonly text: string; readonly trailers: Metadata };

/** The client's side of a call. */
export type CallOptions = {
  readonly caller: Caller;
  readonly metadata: Metadata;
  /** What the server is told. The client itself must cancel the call at its deadline. */
  readonly deadlineMs: number | undefined;
  /** The server may send no more while the client has this many bytes unread. */
  readonly windowBytes: number;
  readonly onMessage: (message: Uint8Array) => void;
  /** Called once, unless the client cancels. */
  readonly onEnd: (ending: Ending) => void;
};

/** One direction of a call. It delivers in order, and what is sent in one instant arrives in one event. */
class Direction {
  private readonly life: Life;
  private readonly timers: Pick<Engine | Host, "after">;
  private readonly queue: (() => void)[] = [];
  private readonly sentAt: number[] = [];
  private isPaused = false;

  constructor(life: Life, receiver: Engine | Host) {
    this.life = life;
    this.timers = receiver;
  }

  send(arrive: () => void): void {
    const { now } = this.life.engine;
    if (this.sentAt.at(-1) !== now) {
      this.timers.after(LATENCY_MICROS, this.deliver);
    }
    this.queue.push(arrive);
    this.sentAt.push(now);
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    if (this.isPaused) {
      this.isPaused = false;
      this.timers.after(0, this.deliver);
    }
  }

  private readonly deliver = (): void => {
    const { engine, fail } = this.life;
    engine.stir();
    try {
      while (!this.isPaused && (this.sentAt[0] ?? engine.now) + LATENCY_MICROS <= engine.now) {
        this.sentAt.shift();
        this.queue.shift()?.();
      }
    } catch (error) {
      fail(error);
    }
  };
}

const nothing = (): void => {};

export class Call implements ServerStream {
  readonly metadata: Metadata;
  readonly caller: Caller;
  private readonly life: Life;
  private readonly options: CallOptions;
  /** The server's `pause` holds requests back, but not what controls the call. */
  private readonly requests: Direction;
  private readonly controls: Direction;
  private readonly responses: Direction;
  private readonly listeners = {
    message: nothing as (message: Uint8Array) => void,
    cancel: nothing as (reason: CancelReason) => void,
    halfClose: nothing,
    drain: nothing,
  };
  /** On the server's clock. */
  private deadlineMicros: number | undefined;
  private unreadBytes = 0;
  private awaitsDrain = false;
  private outflow: Outflow | null = null;
  /** What the server ended the call with, while that waits behind an outflow. */
  private lateEnding: Ending | null = null;
  private isEndedAtServer = false;
  private isEndedAtClient = false;

  /** `serve` runs in the server's process when the call arrives. */
  constructor(life: Life, options: CallOptions, serve: (call: Call) => void) {
    const { engine, host, clock } = life;
    this.life = life;
    this.options = options;
    this.metadata = options.metadata;
    this.caller = options.caller;
    this.requests = new Direction(life, host);
    this.controls = new Direction(life, host);
    this.responses = new Direction(life, engine);
    this.requests.send(() => {
      this.deadlineMicros = options.deadlineMs === undefined ? undefined : clock.nowMicros() + options.deadlineMs * MICROS_A_MILLI;
      if (!this.closed) {
        serve(this);
      }
    });
  }

  // The client's side.

  request(message: Uint8Array): void {
    this.requests.send(() => this.closed || this.listeners.message(message));
  }

  halfClose(): void {
    this.requests.send(() => this.closed || this.listeners.halfClose());
  }

  cancel(reason: CancelReason): void {
    this.isEndedAtClient = true;
    this.controls.send(() => {
      const wasOpen = !this.closed;
      this.isEndedAtServer = true;
      this.dropOutflow();
      if (wasOpen) {
        this.listeners.cancel(reason);
      }
    });
  }

  stopReading(): void {
    this.responses.pause();
  }

  readOn(): void {
    this.responses.resume();
  }

  /** The server's process is gone. The client hears of it after what was sent before. */
  disconnect(): void {
    this.isEndedAtServer = true;
    this.responses.send(() => this.tellEnd({ status: GRPC_STATUS.UNAVAILABLE, text: "connection lost", trailers: [] }));
  }

  // The server's side.

  get closed(): boolean {
    return this.isEndedAtServer || !this.life.host.alive;
  }

  get writable(): boolean {
    return !this.closed && this.outflow === null && this.unreadBytes < this.options.windowBytes;
  }

  deadlineMs(): number | undefined {
    const { deadlineMicros } = this;
    return deadlineMicros === undefined ? undefined : Math.max(0, deadlineMicros - this.life.clock.nowMicros()) / MICROS_A_MILLI;
  }

  sendHeaders(): void {}

  send(message: Uint8Array, rest?: Uint8Array): boolean {
    if (!this.takesMore()) {
      return false;
    }
    this.respond(rest === undefined ? message : concatBytes([message, rest]));
    return true;
  }

  sendLong(outflow: Outflow): boolean {
    if (!this.takesMore()) {
      return false;
    }
    let begun: Uint8Array = EMPTY_BYTES;
    this.outflow = outflow;
    this.awaitsDrain = true;
    outflow.begin({
      take: (piece, isLast) => {
        begun = this.respondWhole(concatBytes([begun, piece]));
        isLast ? this.endOutflow() : this.pullLater(outflow);
      },
      fail: (status, text, trailers) => {
        const wasOpen = !this.closed;
        this.outflow = null;
        this.finish({ status, text, trailers });
        if (wasOpen) {
          this.listeners.cancel("cancelled");
        }
      },
    });
    this.pullLater(outflow);
    return true;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.listeners.message = callback;
  }

  onHalfClose(callback: () => void): void {
    this.listeners.halfClose = callback;
  }

  onCancel(callback: (reason: CancelReason) => void): void {
    this.listeners.cancel = callback;
  }

  onDrain(callback: () => void): void {
    this.listeners.drain = callback;
  }

  pause(): void {
    this.requests.pause();
  }

  resume(): void {
    this.requests.resume();
  }

  end(status: GrpcStatus = GRPC_STATUS.OK, text = "", trailers: Metadata = []): void {
    if (this.closed) {
      return;
    }
    this.isEndedAtServer = true;
    if (this.outflow === null) {
      this.finish({ status, text, trailers });
    } else {
      this.lateEnding = { status, text, trailers };
    }
  }

  private takesMore(): boolean {
    const { writable } = this;
    this.awaitsDrain ||= !writable;
    return writable;
  }

  private respond(message: Uint8Array): void {
    this.unreadBytes += message.length;
    this.toClient(() => {
      this.unreadBytes -= message.length;
      this.drainLater();
      if (!this.isEndedAtClient) {
        this.options.onMessage(message);
      }
    });
  }

  /** Sends the complete messages of an outflow's bytes, and returns the rest. */
  private respondWhole(bytes: Uint8Array): Uint8Array {
    let rest = bytes;
    while (rest.length >= PREFIX_BYTES) {
      const end = PREFIX_BYTES + new DataView(rest.buffer, rest.byteOffset).getUint32(1);
      if (end > rest.length) {
        break;
      }
      this.respond(rest.subarray(PREFIX_BYTES, end));
      rest = rest.subarray(end);
    }
    return rest;
  }

  /** Asks for the next piece once the client has read what was sent. */
  private pullLater(outflow: Outflow): void {
    this.toClient(() => this.controls.send(() => this.outflow === outflow && outflow.pull()));
  }

  private endOutflow(): void {
    this.outflow = null;
    this.lateEnding === null ? this.toClient(() => this.drainLater()) : this.finish(this.lateEnding);
  }

  private dropOutflow(): void {
    this.outflow?.close();
    this.outflow = null;
  }

  private drainLater(): void {
    if (this.awaitsDrain && this.outflow === null && this.unreadBytes <= this.options.windowBytes / 2) {
      this.awaitsDrain = false;
      this.controls.send(() => this.closed || this.listeners.drain());
    }
  }

  private finish(ending: Ending): void {
    this.isEndedAtServer = true;
    this.toClient(() => this.tellEnd(ending));
  }

  private toClient(arrive: () => void): void {
    if (this.life.host.alive) {
      this.responses.send(arrive);
    }
  }

  private tellEnd(ending: Ending): void {
    if (!this.isEndedAtClient) {
      this.isEndedAtClient = true;
      this.options.onEnd(ending);
    }
  }
}
