/**
 * The long HTTP answers of one connection. Each holds pieces of its text while it runs, and a proxy may ask for thousands at once, so only
 * a few run at a time. One whose reader stalls gives up its place, as in the intake.
 */
import type { SessionPort } from "./http2/session.ts";
import { Intake } from "./intake.ts";

/** About what a running answer holds while memory is tight. */
const FLOW_BYTES = 32 * 1024;
const RUNNING_MAX = 16;
/** While memory is tight. With two, one that stalls holds up no other. */
const TIGHT_RUNNING_MAX = 2;

export class HttpFlows {
  private readonly port: SessionPort;
  private readonly places: Intake;
  /** The memory of each answer, running or waiting, by stream. */
  private readonly flows = new Map<number, () => number>();
  private readonly running = new Set<number>();

  constructor(port: SessionPort) {
    this.port = port;
    this.places = new Intake(() => FLOW_BYTES * (Number.isFinite(port.shareBytes?.()) ? TIGHT_RUNNING_MAX : RUNNING_MAX), port);
  }

  get held(): number {
    return [...this.flows.values()].reduce((sum, heldBytes) => sum + heldBytes(), 0);
  }

  /** The answers that wait for a place. */
  get waitingCount(): number {
    return this.flows.size - this.running.size;
  }

  /** See `Holder.expected`. Thousands can begin before the first has printed anything. */
  get expected(): number {
    return Math.max(0, this.running.size - TIGHT_RUNNING_MAX) * FLOW_BYTES;
  }

  /** Calls `start` when the answer may run: now, or later. */
  begin(stream: number, heldBytes: () => number, start: () => void): void {
    this.flows.set(stream, heldBytes);
    this.grew(heldBytes());
    this.places.whenIn(stream, FLOW_BYTES, () => {
      this.running.add(stream);
      this.grew(FLOW_BYTES);
      start();
    });
  }

  grew(bytes: number): void {
    this.port.grew(bytes);
  }

  end(stream: number): void {
    this.flows.delete(stream);
    this.running.delete(stream);
    this.places.leave(stream);
  }

  onTimer(): void {
    this.places.onTimer();
  }
}
