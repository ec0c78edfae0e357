/**
 * Lets the large requests of one connection in a few at a time, in order. The others wait in their client, behind a closed window, so a
 * connection with many writes in flight neither fills the server's memory nor pushes other connections back. Small requests pass them.
 */
import type { SessionPort } from "../http2/session.js";

/** A request up to this size is never held back. */
export const SMALL_REQUEST_BYTES = 2048;
/** Calls that take longer give up their share: they may wait for a lock that a call behind them would release. */
const SHARE_MS = 1000;

type Waiting = { readonly bytes: number; readonly letIn: () => void };

export class Intake {
  private readonly bytesMax: number;
  private readonly port: Pick<SessionPort, "now" | "defer" | "wakeAt">;
  /** The bytes of requests that were let in and are not answered, by stream. */
  private readonly shares = new Map<number, number>();
  private readonly waiting = new Map<number, Waiting>();
  private bytes = 0;
  private enteredAt = 0;
  private isDue = false;

  constructor(bytesMax: number, port: Intake["port"]) {
    this.bytesMax = bytesMax;
    this.port = port;
  }

  /** Whether a request of `bytes` may come in now. If so, it has its share until `leave`. */
  enters(stream: number, bytes: number): boolean {
    return bytes <= SMALL_REQUEST_BYTES || (this.waiting.size === 0 && this.takeShare(stream, bytes));
  }

  /** Calls `letIn` when a request that did not enter has got its share. */
  wait(stream: number, bytes: number, letIn: () => void): void {
    this.waiting.set(stream, { bytes, letIn });
    this.port.wakeAt(this.enteredAt + SHARE_MS);
  }

  /** The call is over. */
  leave(stream: number): void {
    if (this.shares.size === 0 && this.waiting.size === 0) {
      return;
    }
    this.bytes -= this.shares.get(stream) ?? 0;
    this.shares.delete(stream);
    this.waiting.delete(stream);
    if (this.waiting.size > 0 && !this.isDue) {
      this.isDue = true;
      this.port.defer(() => this.next()); // no handler runs in the middle of another's answer
    }
  }

  onTimer(): void {
    if (this.waiting.size > 0 && this.port.now() >= this.enteredAt + SHARE_MS) {
      this.shares.clear();
      this.bytes = 0;
    }
    this.next();
  }

  private next(): void {
    this.isDue = false;
    for (const [stream, { bytes, letIn }] of this.waiting) {
      if (!this.takeShare(stream, bytes)) {
        this.port.wakeAt(this.enteredAt + SHARE_MS);
        return;
      }
      this.waiting.delete(stream);
      letIn();
    }
  }

  private takeShare(stream: number, bytes: number): boolean {
    if (this.bytes > 0 && this.bytes + bytes > this.bytesMax) {
      return false;
    }
    this.shares.set(stream, bytes);
    this.bytes += bytes;
    this.enteredAt = this.port.now();
    return true;
  }
}
