/**
 * The long HTTP answers of one connection. Each holds pieces of its text while it runs, and a proxy may ask for thousands at once, so only
 * a few run at a time. One whose reader stalls gives up its place, as in the intake.
 */
import type { SessionPort } from "./http2/session.js";
import { Intake } from "./intake.js";

/** About what a running answer holds. */
const FLOW_BYTES = 256 * 1024;
const RUNNING_MAX = 16;
/** The same while memory is tight. Then no more run than fit into the connection's share. */
const TIGHT_FLOW_BYTES = 32 * 1024;

export class HttpFlows {
  private readonly port: SessionPort;
  private readonly places: Intake;
  /** The memory of each answer, running or waiting, by stream. */
  private readonly flows = new Map<number, () => number>();

  constructor(port: SessionPort) {
    this.port = port;
    this.places = new Intake(RUNNING_MAX * FLOW_BYTES, port);
  }

  get held(): number {
    return [...this.flows.values()].reduce((sum, heldBytes) => sum + heldBytes(), 0);
  }

  /** Calls `start` when the answer may run: now, or later. */
  begin(stream: number, heldBytes: () => number, start: () => void): void {
    this.flows.set(stream, heldBytes);
    this.grew(heldBytes());
    const running = Math.min(RUNNING_MAX, (this.port.shareBytes?.() ?? Number.POSITIVE_INFINITY) / TIGHT_FLOW_BYTES);
    this.places.whenIn(stream, Math.floor((RUNNING_MAX * FLOW_BYTES) / Math.max(1, running)), start);
  }

  grew(bytes: number): void {
    this.port.grew(bytes);
  }

  end(stream: number): void {
    this.flows.delete(stream);
    this.places.leave(stream);
  }

  onTimer(): void {
    this.places.onTimer();
  }
}
