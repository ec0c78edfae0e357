/**
 * The open connections of one server, and what all of them together may take: so many connections, so much memory. At a bound an idle
 * one of the address that has most is ended, or the one that holds most; never the newcomer, and never another server of the cluster.
 */
import type { Socket } from "node:net";
import { ERROR } from "../http2/frames.js";
import type { LinkWatcher } from "../http2/socket-link.js";
import { type Caller, originOf } from "./caller.js";
import type { GrpcLimits } from "./limits.js";

/** The talk on one connection, as far as the bounds of all need to know it: by HTTP/2 a ServerConnection, by HTTP/1 that of a hook. */
export interface Conversation {
  readonly caller: Caller;
  /** Whether the client waits for us. */
  readonly busy: boolean;
  /** Differs after each call. */
  readonly lastCall: number;
  /** Memory held for this client, without what its socket holds. */
  readonly held: number;
  /** Takes no new calls, finishes those that are open, then closes the connection. */
  drain(why?: string): void;
  /** Ends every open call, and the connection. */
  shutDown(): void;
  /** Says goodbye as its protocol does, with a code of HTTP/2. The socket is destroyed right after. */
  close(code: number, text: string): void;
  /** The caller comes from where somebody has just flooded. */
  distrust(): void;
}

/** What was done at a bound since the last such report. */
export type Pressure = {
  /** Idle connections that made room for new ones. */
  readonly idleEnded: number;
  /** New connections that were closed, because none was idle. */
  readonly refused: number;
  /** Connections that held most when the memory was used up. */
  readonly heaviestEnded: number;
};

export type ConnectionsOptions = {
  readonly limits: GrpcLimits;
  /** Whether a caller is another server of this cluster, and so neither counted nor ended. */
  readonly isPeer: (caller: Caller) => boolean;
  readonly onPressure: (pressure: Pressure) => void;
};

/** How often idle times and memory are looked at. */
const CHECK_INTERVAL_MS = 1000;
/** How long a client may take to answer that it has heard the goodbye. */
const GOODBYE_MS = 5000;
const IDLE = "idle for too long";
/** So long after a flood, connections from the same origin begin with hardly any budget for another. */
const DISTRUST_MS = 60_000;
/** Reports are at least so far apart. */
const REPORT_MS = 60_000;
/** Room is made for so many newcomers at once: this share of all connections. Looking for the idlest costs a walk over all. */
const ROOM_SHARE = 1 / 64;
/** The least growth between two looks at the memory, as a share of what is allowed; it may be exceeded by as much. */
const GROWTH_SHARE = 1 / 16;

/**
 * What a TLS handshake counts as, bytes. OpenSSL makes room for a message as soon as its length has come: 9 bytes of a caller that says no
 * more cost 128 KiB.
 */
const HANDSHAKE_BYTES = 128 * 1024;

type Entry = {
  readonly origin: string;
  /** Its weight until its protocol is known, bytes. */
  entryBytes: number;
  /** Nothing while it has not said what it speaks. */
  state: { readonly socket: Socket; readonly connection: Conversation } | undefined;
  /** Its newest call when it was looked at last. */
  call: number;
  /** Monotonic milliseconds. */
  idleSince: number;
};

export class Connections {
  private readonly options: ConnectionsOptions;
  private readonly entries = new Map<Socket, Entry>();
  private readonly timer: NodeJS.Timeout;
  /** Bytes by which memory may grow before it is looked at. */
  private growthLeft: number;
  private looking = false;
  /** The origins whose connections were cut off for a flood, and when. */
  private readonly flooders = new Map<string, number>();
  private pressure: Pressure = NO_PRESSURE;
  private reportedAt = Number.NEGATIVE_INFINITY;

  constructor(options: ConnectionsOptions) {
    this.options = options;
    this.growthLeft = options.limits.heldBytesMax;
    this.timer = setInterval(() => this.check(), CHECK_INTERVAL_MS).unref();
  }

  get size(): number {
    return this.entries.size;
  }

  /** The sockets as they came in, with their conversations where these have begun. */
  *all(): Iterable<readonly [socket: Socket, connection: Conversation | undefined]> {
    for (const [socket, { state }] of this.entries) {
      yield [socket, state?.connection];
    }
  }

  /** A new connection, for which idle ones make room. False: none is idle, and there is no place. */
  add(socket: Socket): boolean {
    const { connectionsMax } = this.options.limits;
    if (this.entries.size >= connectionsMax) {
      this.makeRoom();
    }
    if (this.entries.size >= connectionsMax) {
      this.pressure = { ...this.pressure, refused: this.pressure.refused + 1 };
      return false;
    }
    this.entries.set(socket, { origin: originOf(socket), entryBytes: 0, state: undefined, call: 0, idleSince: performance.now() });
    return true;
  }

  /** What the link of a connection that was added tells. */
  watch(socket: Socket): LinkWatcher {
    const origin = originOf(socket);
    return { grew: this.grew, flooded: () => this.flooders.set(origin, performance.now()) };
  }

  /** `socket`, which was added, begins a TLS handshake. */
  shakeHands(socket: Socket): void {
    const entry = this.entries.get(socket);
    if (entry !== undefined) {
      entry.entryBytes = HANDSHAKE_BYTES;
      this.grew(HANDSHAKE_BYTES);
    }
  }

  /** A conversation begins on `wire`, which was added; `socket` is the connection as it is read. */
  attach(wire: Socket, socket: Socket, connection: Conversation): void {
    const entry = this.entries.get(wire);
    if (entry !== undefined) {
      entry.state = { socket, connection };
    }
    if (this.flooders.has(originOf(wire))) {
      connection.distrust();
    }
  }

  delete(socket: Socket): void {
    this.entries.delete(socket);
  }

  /** A connection makes us hold so many more bytes. What is let go is not told: it is found when this growth has used up what is allowed. */
  private readonly grew = (bytes: number): void => {
    this.growthLeft -= bytes;
    if (this.growthLeft < 0 && !this.looking) {
      this.looking = true;
      // Not in the middle of a call: ending a connection runs handlers.
      queueMicrotask(() => this.boundMemory());
    }
  };

  close(): void {
    clearInterval(this.timer);
  }

  private check(): void {
    const now = performance.now();
    const { idleMsMax } = this.options.limits;
    for (const [socket, entry] of this.entries) {
      this.noteCalls(entry, now);
      const late = idleMsMax === 0 || this.isPeer(entry) ? -1 : now - entry.idleSince - idleMsMax;
      if (late >= GOODBYE_MS) {
        this.end(socket, entry, ERROR.NO_ERROR, IDLE);
      } else if (late >= 0) {
        entry.state?.connection.drain(IDLE); // a call that is under way to us is still taken
      }
    }
    for (const [origin, at] of this.flooders) {
      if (now - at >= DISTRUST_MS) {
        this.flooders.delete(origin);
      }
    }
    this.boundMemory();
    if (this.pressure !== NO_PRESSURE && now - this.reportedAt >= REPORT_MS) {
      this.reportedAt = now;
      this.options.onPressure(this.pressure);
      this.pressure = NO_PRESSURE;
    }
  }

  private noteCalls(entry: Entry, now: number): void {
    const connection = entry.state?.connection;
    if (connection !== undefined && (connection.busy || connection.lastCall !== entry.call)) {
      entry.call = connection.lastCall;
      entry.idleSince = now;
    }
  }

  private isPeer({ state }: Entry): boolean {
    return state !== undefined && this.options.isPeer(state.connection.caller);
  }

  /**
   * Ends idle connections: of the address that has most of them, those that were idle longest. Somebody who opens connections without end
   * pays with those, and leaves others the time that a handshake takes.
   */
  private makeRoom(): void {
    const now = performance.now();
    const idle: (readonly [Socket, Entry])[] = [];
    const counts = new Map<string, number>();
    const countOf = ({ origin }: Entry): number => counts.get(origin) ?? 0;
    for (const [socket, entry] of this.entries) {
      this.noteCalls(entry, now);
      if (entry.state?.connection.busy !== true && !this.isPeer(entry)) {
        idle.push([socket, entry]);
        counts.set(entry.origin, countOf(entry) + 1);
      }
    }
    idle.sort(([, one], [, other]) => countOf(other) - countOf(one) || one.idleSince - other.idleSince);
    const ended = idle.slice(0, Math.ceil(this.options.limits.connectionsMax * ROOM_SHARE));
    for (const [socket, entry] of ended) {
      this.end(socket, entry, ERROR.NO_ERROR, "idle, and others need the place");
    }
    this.pressure = { ...this.pressure, idleEnded: this.pressure.idleEnded + ended.length };
  }

  /** Adds up what all connections hold, and ends the heaviest until it is allowed. */
  private boundMemory(): void {
    this.looking = false;
    const { heldBytesMax } = this.options.limits;
    const weights = [...this.entries].flatMap(([socket, entry]) => {
      const bytes = this.isPeer(entry) ? 0 : weightOf(entry);
      return bytes > 0 ? [{ socket, entry, bytes }] : [];
    });
    let total = weights.reduce((sum, { bytes }) => sum + bytes, 0);
    if (total > heldBytesMax) {
      weights.sort((one, other) => other.bytes - one.bytes);
      for (const { socket, entry, bytes } of weights) {
        if (total <= heldBytesMax) {
          break;
        }
        total -= bytes;
        this.end(socket, entry, ERROR.ENHANCE_YOUR_CALM, `${bytes} bytes wait for this connection, more than for any other`);
        this.pressure = { ...this.pressure, heaviestEnded: this.pressure.heaviestEnded + 1 };
      }
    }
    this.growthLeft = Math.max(heldBytesMax - total, heldBytesMax * GROWTH_SHARE);
  }

  /** Says goodbye and closes at once: its place and its memory are needed now. */
  private end(socket: Socket, { state }: Entry, code: number, text: string): void {
    this.entries.delete(socket);
    if (state === undefined) {
      socket.destroy();
      return;
    }
    state.connection.close(code, text);
    queueMicrotask(() => state.socket.destroy()); // after the flush, which was asked for first
  }
}

const NO_PRESSURE: Pressure = { idleEnded: 0, refused: 0, heaviestEnded: 0 };

function weightOf({ state, entryBytes }: Entry): number {
  return state === undefined ? entryBytes : state.connection.held + state.socket.writableLength;
}
