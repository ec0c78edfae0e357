/** How much a run's lasting slowness may cost. Every time limit of a slow run grows by a multiple of it. */
import type { Scenario, Slowness } from "./scenario.js";

/** How often a write meets each kind: one sync, a round trip, and four processes on its way through a follower and back. */
const MET: Readonly<Record<Slowness["kind"], number>> = { sync: 1, link: 2, pause: 4 };

/** The time that slowness adds to one step of the protocol: a message, a sync and the answer. Milliseconds; 0 if nothing is slow. */
export function stepMs({ slowness = [] }: Pick<Scenario, "slowness">): number {
  return slowness.reduce((sum, { kind, ms }) => sum + MET[kind] * ms, 0);
}
