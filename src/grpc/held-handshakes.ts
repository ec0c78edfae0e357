/**
 * Delays the HTTP/2 handshakes of a server that is not ready. A balancing client sends no call over a connection until the server's
 * SETTINGS have come, so it uses its other servers meanwhile.
 */
import type { Socket } from "node:net";
import { encodeSettings, SETTING } from "./http2/frames.ts";
import { RECEIVE_FRAME_BYTES_MAX } from "./http2/session.ts";
import type { Caller } from "./terms/caller.ts";

/** gRPC probes and rescue reads look like any other client until they call, and Kubernetes gives a probe one second. */
const HOLD_MS = 500;
const CHECK_INTERVAL_MS = 10;

/** Every release of Synod's client sends this unusual setting with its preface. */
const OWN_SETTING = Buffer.from(encodeSettings([[SETTING.MAX_FRAME_SIZE, RECEIVE_FRAME_BYTES_MAX]]));

export class HeldHandshakes {
  private readonly isReady: () => boolean;
  /** The oldest first. */
  private readonly held = new Map<Socket, { readonly until: number; readonly begin: () => void }>();
  private timer: NodeJS.Timeout | undefined;

  constructor(isReady: () => boolean) {
    this.isReady = isReady;
  }

  /**
   * Calls `begin` when the server is ready, or after HOLD_MS. Synod's client asks one server at a time, and probes and browsers want this
   * one, so they are never held.
   */
  admit(socket: Socket, { offersHttp1 }: Caller, firstBytes: Buffer, begin: () => void): void {
    if (this.isReady() || offersHttp1 === true || firstBytes.includes(OWN_SETTING)) {
      begin();
      return;
    }
    socket.pause();
    socket.once("close", () => this.held.delete(socket));
    this.held.set(socket, { until: performance.now() + HOLD_MS, begin });
    this.timer ??= setInterval(() => this.release(), CHECK_INTERVAL_MS).unref();
  }

  private release(): void {
    for (const [socket, { until, begin }] of this.held) {
      if (until > performance.now() && !this.isReady()) {
        return;
      }
      this.held.delete(socket);
      if (!socket.destroyed) {
        socket.resume(); // data flows from the next tick on
        begin();
      }
    }
    clearInterval(this.timer);
    this.timer = undefined;
  }
}
