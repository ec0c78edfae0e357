/**
 * Limits the number of a server's connections, and puts them under the bound on memory.
 * At the connection limit it closes an idle connection of the address that has the most. If all are busy, a port with places for guests
 * takes one from an address that has more than its share, or else lets the newcomer in as a guest.
 * It never evicts the newcomer or another server of the cluster.
 */

import type { Socket } from "node:net";
import { ConnectionHolder, type Holding } from "./connection-holder.ts";
import { ConnectionMemory } from "./connection-memory.ts";
import { ERROR } from "./http2/frames.ts";
import type { LinkWatcher } from "./http2/socket-link.ts";
import type { KeepAlive } from "./keep-alive.ts";
import { pollEvery } from "./polls.ts";
import { type Caller, callerOf, originOf } from "./terms/caller.ts";
import type { GrpcLimits } from "./terms/limits.ts";

/** One connection's protocol state, as the limits see it: a ServerConnection for HTTP/2, or the hook's object for HTTP/1. */
export interface Conversation extends Holding {
  readonly caller: Caller;
  /** Whether the client waits for us. */
  readonly busy: boolean;
  /** Changes with each call. */
  readonly lastCall: number;
  /** HTTP/1 has no pings. */
  readonly keepAlive?: KeepAlive;
  /** After `drain`: whether a unary call is unanswered, or may still be on its way here. */
  readonly awaitsCalls?: boolean;
  /** Takes no new calls, finishes those that are open, then closes the connection. */
  drain(why?: string): void;
  /** Ends every open call, and the connection. */
  shutDown(why?: string): void;
  /** Once a second. */
  check?(): void;
  /** Says goodbye as its protocol does, with a code of HTTP/2. The socket is destroyed right after. */
  close(code: number, text: string): void;
  /** Reduces the flood budgets, because the caller's origin has recently flooded us. */
  distrust(): void;
}

export type ConnectionsOptions = {
  readonly limits: GrpcLimits;
  /** Whether a caller is another server of this cluster, and so neither counted nor ended. */
  readonly isPeer: (caller: Caller) => boolean;
  /** See `GrpcServices.onLimit`. */
  readonly onLimit: (address: string, reason: string) => void;
};

/** How often idle times and memory are checked. */
const CHECK_INTERVAL_MS = 1000;
/** How long a client may take to acknowledge a GOAWAY. */
const GOODBYE_MS = 5000;
const IDLE = "idle for too long";
const FULL = "max_connections is reached";
/** After this long a guest is asked to leave, so that its client dials again for a regular place. Calls that are open go on. */
const GUEST_MS = 1000;
/** For this long after a flood, new connections from the same origin start with almost no flood budget. */
const DISTRUST_MS = 60_000;
/** The share of all connections that is evicted at once, because finding the idlest takes a walk over all of them. */
const ROOM_SHARE = 1 / 64;

/**
 * The memory charged for a TLS handshake.
 * OpenSSL allocates a message as soon as it knows its length, so 9 bytes from a caller can cost 128 KiB.
 */
const HANDSHAKE_BYTES = 128 * 1024;

type Entry = {
  readonly origin: string;
  /** When it came as a guest; undefined in a regular place. */
  readonly guestSince: number | undefined;
  readonly holder: ConnectionHolder<Conversation>;
  /** Its newest call at the last check. */
  call: number;
  /** Monotonic milliseconds. */
  idleSince: number;
};

export class Connections {
  private readonly options: ConnectionsOptions;
  private readonly entries = new Map<Socket, Entry>();
  private readonly guests = new Set<Socket>();
  private readonly stopChecks: () => void;
  private readonly memory: ConnectionMemory;
  /** The origins whose connections were cut off for a flood, and when. */
  private readonly flooders = new Map<string, number>();

  constructor(options: ConnectionsOptions) {
    this.options = options;
    this.memory = new ConnectionMemory(options.limits, () => this.holders());
    this.stopChecks = pollEvery(CHECK_INTERVAL_MS, () => this.check());
  }

  get size(): number {
    return this.entries.size;
  }

  /** The sockets as they came in, with their conversations where these have begun. */
  *all(): Iterable<readonly [socket: Socket, connection: Conversation | undefined]> {
    for (const [socket, { holder }] of this.entries) {
      yield [socket, holder.state?.connection];
    }
  }

  /** Adds a connection, evicting others if necessary. Returns the place that it got, or null if there is none. */
  add(socket: Socket): "regular" | "guest" | null {
    const { connectionsMax, guestsMax } = this.options.limits;
    const isFull = (): boolean => this.entries.size - this.guests.size >= connectionsMax;
    const origin = originOf(socket);
    if (isFull()) {
      this.makeRoom();
    }
    if (isFull() && guestsMax > 0) {
      this.shareWith(origin);
    }
    const now = performance.now();
    const guestSince = isFull() ? now : undefined;
    if (guestSince !== undefined) {
      const place = guestsMax === 0 ? "was refused" : "serves only probes and operators";
      this.options.onLimit(callerOf(socket).address, `Its new connection ${place}: ${FULL}, and all others are busy.`);
      if (guestsMax === 0) {
        return null;
      }
      this.addGuest(socket);
    }
    const holder = new ConnectionHolder<Conversation>(socket, (why) => this.end(socket, entry, ERROR.ENHANCE_YOUR_CALM, why));
    const entry: Entry = { origin, guestSince, holder, call: 0, idleSince: now };
    this.entries.set(socket, entry);
    return guestSince === undefined ? "regular" : "guest";
  }

  /** The callbacks through which an added connection reports growth and floods. */
  watch(socket: Socket): LinkWatcher & Pick<ConnectionMemory, "hasSpare"> {
    const origin = originOf(socket);
    const entry = this.entries.get(socket);
    const { memory } = this;
    return {
      grew: memory.grew,
      hasSpare: memory.hasSpare,
      flooded: (reason) => {
        this.flooders.set(origin, performance.now());
        this.options.onLimit(callerOf(socket).address, `Its connection was ended as a flood: ${reason}.`);
      },
      shareBytes: () =>
        Number.isFinite(memory.shareBytes) && entry !== undefined && !this.isPeer(entry) ? memory.shareBytes : Number.POSITIVE_INFINITY,
    };
  }

  /** `socket`, which was added, begins a TLS handshake. */
  shakeHands(socket: Socket): void {
    const entry = this.entries.get(socket);
    if (entry !== undefined) {
      entry.holder.entryBytes = HANDSHAKE_BYTES;
      this.memory.grew(HANDSHAKE_BYTES);
    }
  }

  /** A conversation begins on `wire`, which was added; `socket` is the connection as it is read. */
  attach(wire: Socket, socket: Socket, connection: Conversation): void {
    const entry = this.entries.get(wire);
    if (entry !== undefined) {
      entry.holder.state = { socket, connection };
    }
    if (this.flooders.has(originOf(wire))) {
      connection.distrust();
    }
  }

  delete(socket: Socket): void {
    this.guests.delete(socket);
    this.entries.delete(socket);
  }

  close(): void {
    this.stopChecks();
  }

  private check(): void {
    const now = performance.now();
    const { idleMsMax } = this.options.limits;
    for (const [socket, entry] of this.entries) {
      this.noteCalls(entry, now);
      entry.holder.check();
      entry.holder.state?.connection.check?.();
      const late = idleMsMax === 0 || this.isPeer(entry) ? -1 : now - entry.idleSince - idleMsMax;
      if (entry.holder.state?.connection.keepAlive?.tick(CHECK_INTERVAL_MS) === false) {
        this.end(socket, entry, ERROR.NO_ERROR, "no answer to a keep-alive ping");
      } else if (late >= GOODBYE_MS) {
        this.end(socket, entry, ERROR.NO_ERROR, IDLE);
      } else if (late >= 0) {
        entry.holder.state?.connection.drain(IDLE); // a call that is under way to us is still taken
      } else if (now - (entry.guestSince ?? now) >= GUEST_MS) {
        entry.holder.state?.connection.drain(FULL);
      }
    }
    for (const [origin, at] of this.flooders) {
      if (now - at >= DISTRUST_MS) {
        this.flooders.delete(origin);
      }
    }
    this.memory.check();
  }

  private *holders(): Iterable<ConnectionHolder> {
    for (const entry of this.entries.values()) {
      if (!this.isPeer(entry)) {
        yield entry.holder;
      }
    }
  }

  private noteCalls(entry: Entry, now: number): void {
    const connection = entry.holder.state?.connection;
    if (connection !== undefined && (connection.busy || connection.lastCall !== entry.call)) {
      entry.call = connection.lastCall;
      entry.idleSince = now;
    }
  }

  private isPeer({ holder: { state } }: Entry): boolean {
    return state !== undefined && this.options.isPeer(state.connection.caller);
  }

  /**
   * Closes the longest-idle connections of the address that has the most.
   * A client that opens connections endlessly thus evicts its own, and others get time for their handshakes.
   */
  private makeRoom(): void {
    const now = performance.now();
    for (const entry of this.entries.values()) {
      this.noteCalls(entry, now);
    }
    const idle = greediestFirst(this.regulars().filter(([, entry]) => !isBusy(entry)));
    for (const [socket, entry] of idle.slice(0, Math.ceil(this.options.limits.connectionsMax * ROOM_SHARE))) {
      this.end(socket, entry, ERROR.NO_ERROR, "idle, and others need the place");
    }
  }

  /** Ends a connection of the address that has the most, unless the newcomer's would then have more. */
  private shareWith(origin: string): void {
    const regulars = this.regulars();
    const counts = countByOrigin(regulars);
    const most = [...counts.values()].reduce((max, count) => Math.max(max, count), 0);
    const victim = most > (counts.get(origin) ?? 0) + 1 ? regulars.findLast(([, entry]) => counts.get(entry.origin) === most) : undefined;
    if (victim !== undefined) {
      this.end(...victim, ERROR.NO_ERROR, `${FULL}, and this address has the most`);
    }
  }

  /** Guests make room for each other, so that none can keep the reserved places. */
  private addGuest(socket: Socket): void {
    if (this.guests.size >= this.options.limits.guestsMax) {
      const guests = [...this.entries].filter(([, { guestSince }]) => guestSince !== undefined);
      const idle = guests.filter(([, entry]) => !isBusy(entry));
      const [victim] = greediestFirst(idle.length > 0 ? idle : guests);
      if (victim !== undefined) {
        this.end(...victim, ERROR.NO_ERROR, FULL);
      }
    }
    this.guests.add(socket);
  }

  /** The connections in regular places that may be ended. */
  private regulars(): readonly Placed[] {
    return [...this.entries].filter(([, entry]) => entry.guestSince === undefined && !this.isPeer(entry));
  }

  /** Says goodbye and closes at once: its place and its memory are needed now. */
  private end(socket: Socket, { holder: { state } }: Entry, code: number, text: string): void {
    this.delete(socket);
    if (text !== IDLE) {
      this.options.onLimit(callerOf(socket).address, `Its connection was ended: ${text}.`);
    }
    if (state === undefined) {
      socket.destroy();
      return;
    }
    state.connection.close(code, text);
    queueMicrotask(() => state.socket.destroy()); // after the flush, which was asked for first
  }
}

type Placed = readonly [Socket, Entry];

const isBusy = ({ holder }: Entry): boolean => holder.state?.connection.busy === true;

function countByOrigin(placed: readonly Placed[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const [, { origin }] of placed) {
    counts.set(origin, (counts.get(origin) ?? 0) + 1);
  }
  return counts;
}

/** Those of the address that has the most come first, and among them the one that was idle longest. */
function greediestFirst(placed: readonly Placed[]): readonly Placed[] {
  const counts = countByOrigin(placed);
  const countOf = ({ origin }: Entry): number => counts.get(origin) ?? 0;
  return [...placed].sort(([, one], [, other]) => countOf(other) - countOf(one) || one.idleSince - other.idleSince);
}
