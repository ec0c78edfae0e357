/** A hook for watching the steps of a replica. Transcripts, tests and live views read the same plain values. */
import type { Effect, Event } from "../../paxos/terms/effect.ts";

/** Called after each step. An implementation must not change its arguments. A server without a trace pays nothing for it. */
export interface Trace {
  step(event: Event, effects: readonly Effect[]): void;
}
