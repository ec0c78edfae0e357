/**
 * Lets the large requests of one connection in a few at a time, in order. The others wait in their client, behind a closed window, so a
 * connection with many writes in flight neither fills the server's memory nor pushes other connections back. Small requests pass them.
 */
import { WINDOW_DEFAULT } from "./http2/frames.ts";
import type { SessionPort } from "./http2/session.ts";
import { SHARE_MS, type Share, type SharedIntake } from "./terms/shared-intake.ts";

/** A request up to this size is never held back. */
export const SMALL_REQUEST_BYTES = 2048;
/** No request waits longer for other connections, so that clients that stall on purpose cannot keep it out. */
export const SHARED_WAIT_MS_MAX = 5000;

type Waiting = { readonly bytes: number; readonly since: number; readonly letIn: () => void };

export class Intake {
  private readonly bytesMax: () => number;
  private readonly port: Pick<SessionPort, "now" | "defer" | "wakeAt">;
  private readonly shared: SharedIntake | undefined;
  /** The requests that were let in and are not answered, by stream. */
  private readonly shares = new Map<number, Share>();
  private readonly waiting = new Map<number, Waiting>();
  private bytes = 0;
  private enteredAt = 0;
  private isDue = false;

  constructor(bytesMax: () => number, port: Intake["port"], shared?: SharedIntake) {
    this.shared = shared;
    this.bytesMax = bytesMax;
    this.port = port;
  }

  /** Whether a request of `bytes` may come in now. If so, it has its share until `leave`. */
  enters(stream: number, bytes: number): boolean {
    return bytes <= SMALL_REQUEST_BYTES || (this.waiting.size === 0 && this.takeShare(stream, bytes));
  }

  /** Calls `letIn` when a request that did not enter has got its share. */
  wait(stream: number, bytes: number, letIn: () => void): void {
    this.waiting.set(stream, { bytes, since: this.port.now(), letIn });
    this.wakeLater();
  }

  /** Calls `letIn` when a request of `bytes` has its share: now, or later. */
  whenIn(stream: number, bytes: number, letIn: () => void): void {
    this.enters(stream, bytes) ? letIn() : this.wait(stream, bytes, letIn);
  }

  /** The call is over. */
  leave(stream: number): void {
    if (this.shares.size === 0 && this.waiting.size === 0) {
      return;
    }
    const { shared } = this;
    const share = this.shares.get(stream);
    if (share !== undefined) {
      this.bytes -= share.bytes;
      shared?.release(share);
    }
    this.shares.delete(stream);
    this.waiting.delete(stream);
    if ((this.waiting.size > 0 || shared?.hasWaiting === true) && !this.isDue) {
      this.isDue = true;
      // No handler runs in the middle of another's answer.
      this.port.defer(() => {
        this.isDue = false;
        shared?.serve();
        this.next();
      });
    }
  }

  onTimer(): void {
    if (this.waiting.size > 0 && this.port.now() >= this.enteredAt + SHARE_MS) {
      this.shares.clear();
      this.bytes = 0;
    }
    this.next();
  }

  private readonly next = (): void => {
    for (const [stream, { bytes, since, letIn }] of this.waiting) {
      if (!this.takeShare(stream, bytes, this.port.now() >= since + SHARED_WAIT_MS_MAX)) {
        this.wakeLater();
        return;
      }
      this.waiting.delete(stream);
      letIn();
    }
  };

  /** When our own shares run out, or else those of the other connections. */
  private wakeLater(): void {
    this.port.wakeAt((this.bytes > 0 ? this.enteredAt : this.port.now()) + SHARE_MS);
  }

  private takeShare(stream: number, bytes: number, isOverdue = false): boolean {
    if (this.bytes > 0 && this.bytes + bytes > this.bytesMax()) {
      return false;
    }
    const share = { bytes, at: this.port.now() };
    // A request within the first window comes whether or not we let it in.
    if (bytes > WINDOW_DEFAULT && this.shared?.take(share, this.next) === false && !isOverdue) {
      return false;
    }
    this.shares.set(stream, share);
    this.bytes += bytes;
    this.enteredAt = share.at;
    return true;
  }
}
