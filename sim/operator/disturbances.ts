/** When a run has faults, by its scenario alone. Some promises of the manual hold only without them, and no server is asked about that. */
import { MICROS_A_MILLI } from "../engine/engine.ts";
import type { Fault } from "../scenario/faults.ts";

/** Servers have restarted and reconnected this long after a fault. */
const AFTERMATH_MS = 3000;

/** All times are microseconds of true time. */
export class Disturbances {
  private readonly spans: { readonly from: number; readonly end: number }[] = [];

  constructor(faults: readonly Fault[]) {
    for (const fault of faults) {
      this.add(fault);
    }
  }

  add(fault: Fault): void {
    const endMs = fault.at + fault.forMs + (fault.kind === "crashAt" ? fault.downMs : 0) + AFTERMATH_MS;
    this.spans.push({ from: fault.at * MICROS_A_MILLI, end: endMs * MICROS_A_MILLI });
  }

  /** When the last one is over. */
  get end(): number {
    return Math.max(0, ...this.spans.map(({ end }) => end));
  }

  isCalm(from: number, end: number): boolean {
    return this.spans.every((span) => span.end <= from || span.from > end);
  }
}
