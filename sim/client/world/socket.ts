/** One end of a TCP connection, beneath a production HTTP/2 session. Bytes arrive in order, or not at all. */
import type { Timer } from "../../../src/client/runtime.ts";
import type { SessionPort } from "../../../src/grpc/http2/session.ts";
import type { LinkEvents } from "../../../src/grpc/http2/socket-link.ts";
import type { Side } from "./process.ts";

export class Socket implements SessionPort {
  peer: Socket | undefined;
  owner: LinkEvents | undefined;
  /** The first bytes that arrive and are not for the session. */
  skipBytes = 0;
  isClosed = false;
  private readonly side: Side;
  private readonly delayMs: () => number;
  /** What is on its way here; null ends the connection. */
  private readonly inbox: Array<{ readonly bytes: Buffer | null; hasArrived: boolean }> = [];
  private isFinishing = false;
  private wakeUp: { readonly at: number; readonly timer: Timer } | undefined;

  /** `delayMs`: how long bytes take that are sent now; infinite if they are lost. */
  constructor(side: Side, delayMs: () => number) {
    this.side = side;
    this.delayMs = delayMs;
  }

  now(): number {
    return this.side.steadyMs();
  }

  defer(callback: () => void): void {
    this.side.after(0, callback);
  }

  wantFlush(): void {
    this.defer(() => this.flush());
  }

  finish(): void {
    this.isFinishing = true;
    this.wantFlush();
  }

  wakeAt(at: number): void {
    if (at < (this.wakeUp?.at ?? Number.POSITIVE_INFINITY)) {
      this.wakeUp?.timer.cancel();
      const timer = this.side.timerAt(at, () => {
        this.wakeUp = undefined;
        this.owner?.onTimer();
      });
      this.wakeUp = { at, timer };
    }
  }

  grew(): void {}

  flooded(reason: string): void {
    throw new Error(`a connection counts as a flood: ${reason}`);
  }

  /** Ends this side now. The peer learns of it after all that was sent before. */
  close(): void {
    this.send(null);
    this.isClosed = true;
    this.defer(() => this.owner?.session.disconnected("connection reset"));
  }

  private flush(): void {
    const session = this.owner?.session;
    while (session !== undefined && session.output.size > 0) {
      this.send(Buffer.concat(session.output.take()));
      session.output.giveBack();
      session.sender.onWritten();
    }
    if (this.isFinishing) {
      this.close();
    }
  }

  private send(bytes: Buffer | null): void {
    const [{ peer }, ms] = [this, this.delayMs()];
    if (peer !== undefined && !this.isClosed && Number.isFinite(ms)) {
      const packet = { bytes, hasArrived: false };
      peer.inbox.push(packet);
      peer.side.after(ms, () => {
        packet.hasArrived = true;
        peer.read();
      });
    }
  }

  private read(): void {
    while (this.inbox[0]?.hasArrived === true && !this.isClosed) {
      const bytes = this.inbox.shift()?.bytes;
      if (bytes == null) {
        return this.close();
      }
      this.owner?.session.receive(bytes.subarray(this.skipBytes));
      this.skipBytes = 0;
    }
  }
}
