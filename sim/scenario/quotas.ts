/** Gives some seeds quotas of prefixes. */
import { nextChance, seedPrng } from "../../src/base/prng.ts";
import type { Scenario } from "./scenario.ts";
import { UNSCRIPTED } from "./variety.ts";

const CHANCE = 0.35;
/** The client makes about this many calls, however long the run is. */
const CALLS = 200;

export function addQuotas(scenario: Scenario): Scenario {
  const { seed, name, operator, workload, durationMs } = scenario;
  const hasQuotas = (UNSCRIPTED.includes(name) || operator !== undefined) && nextChance(seedPrng(seed ^ 0xd64329), CHANCE);
  return hasQuotas ? { ...scenario, workload: { ...workload, quotasPauseMs: Math.ceil(durationMs / CALLS) } } : scenario;
}
