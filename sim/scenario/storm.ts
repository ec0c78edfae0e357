/**
 * The storm mode: a few seconds with several faults in each, on a network that is bad throughout. An ordinary seed lets the cluster
 * recover between faults; a storm hits elections, catch-up and membership changes while they are under way.
 */
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { drawFault } from "./draw-fault.ts";
import type { Fault, FaultKind } from "./faults.ts";
import type { Frame } from "./frame.ts";
import { pick, range } from "./random.ts";
import type { Scenario } from "./scenario.ts";

/** The faults that come again and again. */
const STRIKES: readonly FaultKind[] = [
  ...(["kill", "power", "crashAt", "suspend", "rate", "handover", "nominate"] as const),
  ...(["split", "star", "cut", "reset", "refuse", "unnoticed", "stall", "full"] as const),
  ...(["add", "promote", "remove", "tieBreak", "wipe", "rejoin"] as const),
];
/** The longest time that a message is late, and that a strike lasts. */
const LATE_MS = 3000;
const STRIKE_MS_MAX = 1500;
/** Most storms wait this long, so that the cluster is founded first. */
const FOUNDING_MS = 1000;

/** Replaces the faults of `base` with a storm of some of `kinds`. */
export function drawStorm(prng: Prng, base: Scenario, kinds: readonly FaultKind[]): Scenario {
  const { servers, spares, durationMs, settings, workload } = base;
  const all = range(servers + spares);
  // Any disk may be wiped: the census refuses a loss that the cluster could not survive.
  const frame: Frame = { servers, spares, durationMs, isLong: false, pingMs: settings.pingMs, sacrificed: all };
  const from = nextChance(prng, 0.8) ? Math.min(FOUNDING_MS, durationMs - 1) : 0;
  const faults: Fault[] = [];
  for (const kind of kinds.filter(() => nextChance(prng, 0.5))) {
    const weather = { at: from, forMs: durationMs - from, links: { from: all, to: all }, chance: pick(prng, [0.02, 0.1, 0.3]) };
    if (kind === "drop" || kind === "duplicate") {
      faults.push({ kind, ...weather });
    } else if (kind === "reorder" || kind === "replay") {
      faults.push({ kind, ...weather, byMs: pick(prng, [20, LATE_MS, LATE_MS]) });
    } else if (STRIKES.includes(kind)) {
      faults.push(...drawStrikes(prng, kind, frame, from));
    }
  }
  return {
    ...base,
    name: "storm",
    settings: { ...settings, keepSlots: pick(prng, [0, 1, 4, 1000]), snapshotEverySlots: pick(prng, [5, 20, 1000]) },
    speeds: { ...base.speeds, diskMin: 20, diskMax: pick(prng, [100, 2000]) },
    workload: { ...workload, clients: Math.min(workload.clients, 8), pauseMs: 20, timeoutMs: 300, valueBytes: 8 },
    faults: faults.sort((a, b) => a.at - b.at),
  };
}

function drawStrikes(prng: Prng, kind: FaultKind, frame: Frame, from: number): readonly Fault[] {
  const count = Math.ceil((pick(prng, [0.2, 0.5, 2]) * frame.durationMs) / 1000);
  return range(count).flatMap(() => {
    const fault = drawFault(prng, kind, frame);
    const forMs = nextInt(prng, 1, pick(prng, [50, 300, STRIKE_MS_MAX]));
    return fault === null ? [] : { ...fault, at: nextInt(prng, from, frame.durationMs), forMs: Math.min(fault.forMs, forMs) };
  });
}
