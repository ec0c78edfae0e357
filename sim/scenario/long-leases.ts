/** Adds holders of long leases to a scenario, and many changes of coordinator (PROTOCOL §5.3, rules L7 to L9). */
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import type { LeaseTiming } from "../../src/core/kv/leases/beats.ts";
import type { Fault } from "./faults.ts";
import { addOldLog } from "./old-log.ts";
import { range } from "./random.ts";
import type { Scenario } from "./scenario.ts";

/** A beat is much longer than the margin of rule L5, so that one beat too many ends a lease early. */
const SCALED_TIMING: LeaseTiming = { longSeconds: 6, beatSeconds: 3 };
const HOLDERS = 3;
/** Handovers come in one stretch, so that long runs keep their calm times. */
const STRETCH_MS = 240_000;
const HANDOVER_EVERY_MS = 4000;
/** The chance that the cluster begins at a level without beats. */
const OLD_LOG_CHANCE = 0.25;

export function addLongLeases(prng: Prng, base: Scenario): Scenario {
  const scenario = nextChance(prng, OLD_LOG_CHANCE) ? addOldLog(prng, base, "old log", 10) : base;
  const { durationMs, servers, workload } = scenario;
  const stretchMs = Math.min(durationMs, STRETCH_MS);
  const from = nextInt(prng, 0, durationMs - stretchMs + 1);
  const handovers = range(Math.floor(stretchMs / HANDOVER_EVERY_MS)).map(
    (): Fault => ({ kind: "handover", at: from + nextInt(prng, 0, stretchMs), forMs: 0, successor: nextInt(prng, 0, servers) }),
  );
  return {
    ...scenario,
    leaseTiming: SCALED_TIMING,
    workload: { ...workload, holders: HOLDERS },
    faults: [...scenario.faults, ...handovers].sort((a, b) => a.at - b.at),
  };
}
