/** Gives some seeds quotas of prefixes. */
import { nextChance, seedPrng } from "../../src/base/prng.ts";
import type { Scenario } from "./scenario.ts";
import { UNSCRIPTED } from "./variety.ts";

const CHANCE = 0.35;
/** Rare planted bugs are recorded with these seeds as they run without quotas (sim/mutants/MUTANTS.md). */
const SEEDS_WITHOUT: readonly number[] = [23, 827];
/** The client makes about this many calls, however long the run is. */
const CALLS = 200;

export function addQuotas(scenario: Scenario): Scenario {
  const { seed, name, operator, workload, durationMs } = scenario;
  const hasQuotas = (UNSCRIPTED.includes(name) || operator !== undefined) && nextChance(seedPrng(seed ^ 0xd64329), CHANCE);
  const quotasPauseMs = Math.ceil(durationMs / CALLS);
  return hasQuotas && !SEEDS_WITHOUT.includes(seed) ? { ...scenario, workload: { ...workload, quotasPauseMs } } : scenario;
}
