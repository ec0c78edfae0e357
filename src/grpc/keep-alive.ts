/** Pings a client that has been silent, so that proxies keep its connection and a dead one is noticed. */
import type { Session } from "./http2/session.ts";
import type { GrpcLimits } from "./terms/limits.ts";

export class KeepAlive {
  private readonly session: Session;
  private readonly limits: GrpcLimits;
  private chunks = 0;
  /** Since the last read, or else since the ping. It is counted in ticks, so a stall of this process is not held against the client. */
  private silentMs = 0;
  private hasPinged = false;

  constructor(session: Session, limits: GrpcLimits) {
    this.session = session;
    this.limits = limits;
  }

  /** To be called every `tickMs`. False: the client has sent nothing since the ping, and its time is up. */
  tick(tickMs: number): boolean {
    const { keepAliveIntervalMs, keepAliveTimeoutMs } = this.limits;
    if (keepAliveIntervalMs === 0 || !this.session.reading) {
      return true;
    }
    if (this.session.chunks !== this.chunks) {
      this.chunks = this.session.chunks;
      this.silentMs = 0;
      this.hasPinged = false;
    }
    this.silentMs += tickMs;
    if (this.hasPinged) {
      return this.silentMs <= Math.max(keepAliveTimeoutMs, tickMs);
    }
    if (this.silentMs >= keepAliveIntervalMs) {
      this.session.writer.ping();
      this.silentMs = 0;
      this.hasPinged = true;
    }
    return true;
  }
}
