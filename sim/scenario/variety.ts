/** Gives some seeds tiny limits, rarer clients, one prevailing shape of request, or users beside the operator. */
import { nextChance, nextU32, type Prng } from "../../src/base/prng.ts";
import { pick, range } from "./random.ts";
import type { Scenario, TinyLimits } from "./scenario.ts";

/** The other scenarios are scripts, which count on their load and timing. */
export const UNSCRIPTED: readonly string[] = ["swarm", "storm", "rolling upgrade", "old log", "old level"];
const CHANCE = { limits: 0.35, memory: 0.4, shape: 0.25, kubernetes: 0.3, explorer: 0.3, operatorUsers: 0.5 } as const;
/** Each loop of the rarer clients takes about this many steps, however long the run is. */
const STEPS = 120;
const PROGRESS_NOTICES = 60;
/** The smallest holds 28 KiB of data, and has 64 KiB for buffers. */
const MEMORIES_KIB = [512, 512, 1024, 4096];

export function addVariety(prng: Prng, scenario: Scenario): Scenario {
  const { operator, settings, workload, users, durationMs } = scenario;
  if (operator !== undefined && nextChance(prng, CHANCE.operatorUsers)) {
    return { ...scenario, users: { withPassword: range(scenario.servers), isSigned: nextChance(prng, 0.5), tokenTtlMs: 300_000 } };
  }
  if (!UNSCRIPTED.includes(scenario.name)) {
    return scenario;
  }
  const shape = nextChance(prng, CHANCE.shape) && { shape: nextU32(prng) };
  const pauseMs = Math.ceil(durationMs / STEPS);
  return {
    ...scenario,
    settings: { ...settings, watchProgressMs: Math.ceil(durationMs / PROGRESS_NOTICES) },
    workload: {
      ...workload,
      ...shape,
      ...(nextChance(prng, CHANCE.kubernetes) && { kubernetesPauseMs: pauseMs }),
      ...(nextChance(prng, CHANCE.explorer) && { explorerPauseMs: pauseMs }),
    },
    ...(users && { users: { ...users, ...shape } }),
    ...(nextChance(prng, CHANCE.limits) && { limits: drawLimits(prng, scenario.servers) }),
  };
}

function drawLimits(prng: Prng, servers: number): TinyLimits {
  return {
    server: { waitingBytesMax: pick(prng, [100, 400, 8000]), turnUnits: pick(prng, [3, 10, 100]), sliceUnits: pick(prng, [1, 1, 4]) },
    fragmentBytesMax: pick(prng, [100, 1000]),
    turnMs: pick(prng, [1, 4]),
    ...(nextChance(prng, CHANCE.memory) && { memoryBytes: range(servers).map(() => pick(prng, MEMORIES_KIB) * 1024) }),
  };
}
