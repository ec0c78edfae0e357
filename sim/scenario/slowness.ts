/** How much a run's lasting slowness may cost. Every time limit of a slow run grows by a multiple of it. */
import type { Scenario, Slowness } from "./scenario.ts";

/**
 * How often a write meets each kind: one sync, a round trip, its own and three other large values, and half a pause at each of its four
 * stops on the way through a follower.
 */
const MET: Readonly<Record<Slowness["kind"], number>> = { sync: 1, link: 2, thin: 4, pause: 2 };

/** The time that slowness adds to one step of the protocol: a message, a sync and the answer. Milliseconds; 0 if nothing is slow. */
export function stepMs({ slowness = [] }: Pick<Scenario, "slowness">): number {
  return slowness.reduce((sum, { kind, ms }) => sum + MET[kind] * ms, 0);
}
