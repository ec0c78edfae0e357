/**
 * Binds a session to a socket: bytes in, one gathered write out per connection and turn of the event loop, a timer, the end.
 * Works the same over TCP and TLS. Must never write while a write is under way.
 */
import type { Socket } from "node:net";
import type { Session, SessionPort } from "./session.ts";
import { readChunks } from "./socket-reads.ts";

/** The kernel checks whether a silent peer's machine is still there after this long. */
const KEEP_ALIVE_MS = 30_000;
/** How long a connection that we ended may take to be read to its end and closed by the peer. */
export const LINGER_MS = 2000;

/** Reads and timers of the session that a link serves. */
export interface LinkEvents {
  readonly session: Session;
  onTimer(): void;
}

/** The callbacks that enforce the limits over all connections; see `SessionPort`. */
export type LinkWatcher = Required<Pick<SessionPort, "grew" | "flooded" | "shareBytes">>;
const UNWATCHED: LinkWatcher = { grew: () => {}, flooded: () => {}, shareBytes: () => Number.POSITIVE_INFINITY };

export class SocketLink implements SessionPort {
  readonly socket: Socket;
  private readonly watcher: LinkWatcher;
  private events: LinkEvents | undefined;
  private flushWanted = false;
  private flushing = false;
  private writing = false;
  private finishing = false;
  private timer: NodeJS.Timeout | undefined;
  private timerAt = Number.POSITIVE_INFINITY;

  constructor(socket: Socket, watcher: LinkWatcher = UNWATCHED) {
    this.socket = socket;
    this.watcher = watcher;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
  }

  /** Connects the session's end; from now on the socket's bytes go to it. */
  attach(events: LinkEvents): void {
    this.events = events;
    let failure = "closed by the other side";
    readChunks(this.socket, (chunk) => this.onData(chunk));
    this.socket.on("error", (error: NodeJS.ErrnoException) => {
      failure = error.message || `${error.code}`; // an error for several failed addresses has no message
    });
    this.socket.on("close", () => {
      clearTimeout(this.timer);
      events.session.disconnected(failure);
    });
  }

  now(): number {
    return performance.now();
  }

  wantFlush(): void {
    if (this.flushWanted) {
      return;
    }
    this.flushWanted = true;
    if (this.flushing) {
      // Output that a flush made room for waits for the next turn, so that a fast reader cannot starve the others.
      setImmediate(this.flush);
    } else {
      // After the callback of the event loop that is running now, and so after everything it answers.
      queueMicrotask(this.flush);
    }
  }

  grew(bytes: number): void {
    this.watcher.grew(bytes);
  }

  flooded(reason: string): void {
    this.watcher.flooded(reason);
  }

  shareBytes(): number {
    return this.watcher.shareBytes();
  }

  readOn(): void {
    if (this.socket.isPaused() && this.events?.session.congested === false) {
      this.socket.resume();
    }
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }

  finish(): void {
    this.finishing = true;
    // A peer that reads nothing more would otherwise keep the socket, and all that waits for it, for as long as its machine is up.
    this.socket.setTimeout(LINGER_MS, () => this.socket.destroy());
    this.wantFlush();
  }

  wakeAt(at: number): void {
    if (at < this.timerAt) {
      clearTimeout(this.timer);
      this.timerAt = at;
      // The timer stays armed after its calls have ended, so it must not keep the process alive. The socket does that.
      this.timer = setTimeout(() => this.onTimer(), Math.max(1, Math.ceil(at - this.now()))).unref();
    }
  }

  /** Bytes that came before the session was attached. */
  onData(chunk: Buffer): void {
    const session = this.events?.session;
    if (session === undefined) {
      return;
    }
    session.receive(chunk);
    if (session.congested) {
      this.socket.pause();
    }
  }

  private onTimer(): void {
    this.timerAt = Number.POSITIVE_INFINITY;
    this.events?.onTimer();
  }

  private readonly flush = (): void => {
    this.flushWanted = false;
    const session = this.events?.session;
    if (this.writing || session === undefined || this.socket.destroyed) {
      return;
    }
    if (session.output.size > 0) {
      this.flushing = true;
      this.write(session.output.take());
      if (!this.writing) {
        this.written(session);
      }
      this.flushing = false;
    }
    if (this.finishing && !this.writing && session.output.size === 0) {
      this.endSocket();
    }
  };

  private write(parts: readonly Uint8Array[]): void {
    const socket = this.socket;
    const last = parts.length - 1;
    if (last > 0) {
      socket.cork();
    }
    for (let i = 0; i <= last; i++) {
      socket.write(parts[i] as Uint8Array, i === last ? this.onWriteDone : undefined);
    }
    if (last > 0) {
      socket.uncork();
    }
    // The kernel usually takes all at once; then nothing is left in the stream, and the buffer is free.
    this.writing = socket.writableLength > 0;
  }

  private readonly onWriteDone = (): void => {
    const session = this.events?.session;
    if (this.writing && session !== undefined && this.socket.writableLength === 0) {
      this.writing = false;
      this.flushing = true;
      this.written(session);
      this.flushing = false;
      if (session.output.size > 0 || this.finishing) {
        this.wantFlush();
      }
    }
  };

  private written(session: Session): void {
    session.output.giveBack();
    session.sender.onWritten();
    this.readOn();
  }

  private endSocket(): void {
    if (!this.socket.writableEnded) {
      this.socket.end();
      // Keep reading and dropping input, or the kernel would answer it with a reset that overtakes our last bytes.
      this.socket.resume();
      setTimeout(() => this.socket.destroy(), LINGER_MS).unref();
    }
  }
}
