/**
 * Lets the largest requests of all connections in a few at a time. Each is gathered in memory as a whole, so many connections that send one
 * each would fill it, although each keeps within its own intake (intake.ts).
 */

/** Calls that take longer give up their share: a client may stall, or wait for a lock that a call behind it would release. */
export const SHARE_MS = 1000;

/** The bytes of a request that was let in, and when it was. */
export type Share = { readonly bytes: number; readonly at: number };

export class SharedIntake {
  private readonly bytesMax: number;
  /** Oldest first. */
  private readonly shares = new Set<Share>();
  /** The connections that wait for room, in order. */
  private readonly waiting = new Set<() => void>();
  private bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get hasWaiting(): boolean {
    return this.waiting.size > 0;
  }

  /** Whether the request may come in. The one that crosses the bound does. Otherwise `retry` is called when there is room. */
  take(share: Share, retry: () => void): boolean {
    for (const old of this.shares) {
      if (old.at + SHARE_MS > share.at) {
        break;
      }
      this.release(old);
    }
    if (this.bytes >= this.bytesMax) {
      this.waiting.add(retry);
      return false;
    }
    this.shares.add(share);
    this.bytes += share.bytes;
    return true;
  }

  release(share: Share): void {
    this.bytes -= this.shares.delete(share) ? share.bytes : 0;
  }

  /** Gives the room that was released to those that wait. */
  serve(): void {
    for (const retry of this.waiting) {
      if (this.bytes >= this.bytesMax) {
        return;
      }
      this.waiting.delete(retry);
      retry();
    }
  }
}
