/**
 * A server's stream to one peer. It mirrors the waits and rules of src/adapters/peer-link.ts, which needs Node: change both together. It
 * must never repeat or inspect a message.
 */
import type { Build } from "../../src/base/levels.js";
import { Pacer } from "../../src/links/pacer.js";
import { encodeEnvelope } from "../../src/paxos/codec/message-codec.js";
import type { Engine, Scheduled } from "../engine/engine.js";
import { MICROS_A_MILLI } from "../engine/engine.js";
import type { Host } from "../engine/host.js";
import type { Tally } from "../engine/tally.js";
import { Connection, type Dialler, type ReturnStream } from "./connection.js";
import type { Link } from "./link.js";

/** The wait before dialling again: from the first to the last, doubling. */
export const REDIAL_MS_FIRST = 20;
/** The longest wait before dialling again. */
export const REDIAL_MS_LAST = 500;
/** The shortest silence after which a peer's stream is replaced, and the shortest time from dialling to an answer. */
export const SILENCE_MS_MIN = 2000;
/** The same limit, as a multiple of `suspectMs`. */
export const SUSPECTS_SILENT = 3;
/** The greatest factor on that limit. */
export const PATIENCE_MAX = 32;
/** The same while the peer's machine does not answer at all. */
export const PATIENCE_UNREACHED = 2;
/** The factor is halved after this many checks in a row have heard the peer. */
export const CALM_CHECKS = 8;
/** The number of checks within that limit. */
export const SILENCE_CHECKS = 4;
/** After this many silent checks, a new stream from the peer means that ours is dead. */
export const DEAF_CHECKS = 2;

/** The stream's process, its link and its callbacks. */
export type PeerStreamOptions = {
  readonly engine: Engine;
  readonly host: Host;
  readonly link: Link;
  readonly tally: Tally;
  /** How long a server may be silent before the protocol suspects it. Milliseconds. */
  readonly suspectMs: number;
  readonly onConnected: () => void;
  readonly onGone: () => void;
  readonly onTransfer: () => void;
};

/** Keeps one connection open, and redials when it breaks or falls silent. */
export class PeerStream implements Dialler, ReturnStream {
  readonly host: Host;
  /** Of the open connection. */
  pacer: Pacer | null = null;
  private readonly options: PeerStreamOptions;
  private patience = 1;
  private calmChecks = 0;
  /** Dialled or open. */
  private connection: Connection | null = null;
  private isOpen = false;
  private helloSent = false;
  private stopped = false;
  private wasConnected = false;
  private wasEverConnected = false;
  private redialMs = REDIAL_MS_FIRST;
  /** The wait before dialling again, or for an answer. */
  private timer: Scheduled | null = null;
  private watch: Scheduled | null = null;
  /** Checks since the peer was last heard. Counting them keeps our own pause from looking like the peer's silence. */
  private silentChecks = 0;

  constructor(options: PeerStreamOptions) {
    this.options = options;
    this.host = options.host;
  }

  private get timeoutMs(): number {
    return this.patience * Math.max(SILENCE_MS_MIN, SUSPECTS_SILENT * this.options.suspectMs);
  }

  dial(): void {
    if (this.stopped || this.connection !== null) {
      return;
    }
    const connection = new Connection(this);
    this.connection = connection;
    this.wait(this.timeoutMs, () => this.leave(connection));
    this.options.link.dial(connection);
  }

  /** A message of the peer came, on its own stream. */
  heard(): void {
    this.silentChecks = 0;
  }

  /** The peer said Hello. `isNewStream`: on a stream that it has just dialled. */
  greeted(isNewStream: boolean): void {
    if (this.connection === null) {
      this.redialMs = REDIAL_MS_FIRST;
      this.dial();
    } else if (isNewStream && this.silentChecks >= DEAF_CHECKS) {
      this.beMorePatient(PATIENCE_MAX);
      this.giveUp(this.connection);
    } else if (isNewStream && !this.isOpen && this.patience > PATIENCE_UNREACHED) {
      this.giveUp(this.connection);
    }
  }

  /** Whether a message would be sent now: there is a stream, and a Hello went first. */
  takes(isHello: boolean): boolean {
    return this.isOpen && (this.helloSent || isHello);
  }

  /** Only while it `takes`. */
  send(bytes: Uint8Array, build?: Build): void {
    if (this.connection !== null) {
      this.connection.build ??= build;
      this.helloSent = true;
      this.options.link.send(this.connection, bytes);
    }
  }

  /** Closes the stream after the messages under way. */
  stop(): void {
    this.stopped = true;
    const { connection } = this;
    this.forget();
    if (connection !== null) {
      this.options.link.close(connection);
    }
  }

  /** The link: the peer took the connection. */
  onOpen(connection: Connection): void {
    if (this.connection !== connection || this.isOpen) {
      return;
    }
    this.stopTimer();
    this.isOpen = true;
    this.pacer = this.pacerFor(connection);
    this.wasConnected = true;
    this.redialMs = REDIAL_MS_FIRST;
    this.helloSent = false;
    this.checkSilence(0);
    if (this.wasEverConnected) {
      this.options.tally.add("net redialled");
    }
    this.wasEverConnected = true;
    this.options.onConnected();
  }

  private pacerFor(connection: Connection): Pacer {
    const { engine, host, link, tally, onTransfer } = this.options;
    const pacer: Pacer = new Pacer({
      clock: { nowMicros: () => engine.now },
      bytesMax: link.queueBytesMax,
      encode: (header, message) => {
        tally.add("net paced");
        const bytes = encodeEnvelope(header, message);
        const send = (from: number, end: number): void => {
          link.sendPiece(connection, end - from);
          if (end === bytes.length) {
            link.send(connection, bytes, 0);
          }
        };
        return { length: bytes.length, send };
      },
      askReceipt: () => link.askReceipt(connection, () => this.pacer === pacer && pacer.onReceipt()),
      whenWritten: (then) => host.after(MICROS_A_MILLI, then),
      onTransfer,
      onDropped: () => tally.add("net full"),
    });
    return pacer;
  }

  /** The link: nobody listens there. */
  onRefused(connection: Connection): void {
    if (this.connection === connection) {
      this.onLost(true);
    }
  }

  /** The link: the connection ended. */
  onClosed(connection: Connection): void {
    if (this.connection === connection) {
      this.onLost(false);
    }
  }

  /** No answer came in time. */
  private leave(connection: Connection): void {
    this.beMorePatient(connection.hasReached ? PATIENCE_MAX : PATIENCE_UNREACHED);
    this.options.link.abort(connection);
    this.onLost(false);
  }

  /** Drops a connection whose peer is silent, and dials again at once. */
  private giveUp(connection: Connection): void {
    this.options.tally.add("net given up");
    this.options.link.abort(connection);
    this.redialMs = REDIAL_MS_FIRST;
    this.onLost(false);
  }

  private beMorePatient(max: number): void {
    this.patience = Math.min(2 * this.patience, max);
    this.calmChecks = 0;
  }

  private checkSilence(silentChecks: number): void {
    this.silentChecks = silentChecks;
    const watch = this.host.after((this.timeoutMs / SILENCE_CHECKS) * MICROS_A_MILLI, () => {
      if (this.watch !== watch || this.connection === null) {
        return;
      }
      this.calmChecks = this.silentChecks === 0 ? this.calmChecks + 1 : 0;
      if (this.calmChecks >= CALM_CHECKS) {
        this.calmChecks = 0;
        this.patience = Math.max(1, this.patience / 2);
      }
      if (this.silentChecks >= SILENCE_CHECKS) {
        this.beMorePatient(PATIENCE_MAX);
        this.giveUp(this.connection);
      } else {
        this.checkSilence(this.silentChecks + 1);
      }
    });
    this.watch = watch;
  }

  private onLost(refused: boolean): void {
    this.forget();
    if (this.stopped) {
      return;
    }
    if (refused && this.wasConnected) {
      this.wasConnected = false; // once per loss
      this.options.tally.add("net gone");
      this.options.onGone();
    }
    // A stream that just broke is dialled at once: whether that is refused tells a dead process from a broken connection.
    const waitMs = this.wasConnected && !refused && this.redialMs === REDIAL_MS_FIRST ? 0 : this.redialMs;
    this.redialMs = Math.min(REDIAL_MS_LAST, this.redialMs * 2);
    this.wait(waitMs, () => this.dial());
  }

  private forget(): void {
    this.connection = null;
    this.isOpen = false;
    this.pacer = null;
    this.silentChecks = 0;
    this.stopTimer();
    this.watch?.cancel();
    this.watch = null;
  }

  /** A callback that was held by a pause may come after its cancellation: it must not run then. */
  private wait(ms: number, then: () => void): void {
    this.stopTimer();
    const timer = this.host.after(ms * MICROS_A_MILLI, () => {
      if (this.timer === timer) {
        this.timer = null;
        then();
      }
    });
    this.timer = timer;
  }

  private stopTimer(): void {
    this.timer?.cancel();
    this.timer = null;
  }
}
