/** Draws what an operator does in a run: a few runbooks of the manual, in any order, amid the faults of a swarm. */
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { SESSIONS_MAX } from "../../src/core/kv/limits.ts";
import type { Fault, FaultKind } from "./faults.ts";
import { modeOf, only } from "./policies.ts";
import { pick, range, shuffled } from "./random.ts";
import { RUNBOOKS, type Scenario } from "./scenario.ts";

/** The faults that lose no disk, and end with their window. Disks are the operator's to lose. */
export const OPERATOR_FAULTS: readonly FaultKind[] = [
  ...(["drop", "duplicate", "reorder", "delay", "flap", "clog", "cut", "reset", "refuse", "split", "star", "chain", "ring"] as const),
  ...(["stall", "slow", "kill", "pause", "stop", "power", "crashAt", "crashLoop", "handover", "nominate", "jump"] as const),
];

/** The members of the grown cluster, and the machines that there are. */
export const OPERATOR_MEMBERS = 3;
const MACHINES = 5;
const RUNBOOK_CHANCE = 0.45;
/** The fence comes last, and brings crashes of its own. */
const IN_ANY_ORDER = RUNBOOKS.filter((runbook) => runbook !== "fence");
const QUOTA_BYTES = 1024 * 1024 * 1024;
/** The chance that one machine stalls again and again before anything else happens; when that begins, and its longest duration. */
const STALLS = { chance: 0.5, fromMs: 4000, forMs: 40_000 } as const;

/** `swarm` has OPERATOR_MEMBERS servers, and only OPERATOR_FAULTS. Half of the clusters begin with one server instead. */
export function addOperator(prng: Prng, swarm: Scenario): Scenario {
  const { settings } = swarm;
  const servers = pick(prng, [1, OPERATOR_MEMBERS]);
  const runbooks = shuffled(prng, IN_ANY_ORDER).filter((_, i) => i === 0 || nextChance(prng, RUNBOOK_CHANCE));
  const stalls = servers > 1 && nextChance(prng, STALLS.chance) ? drawStalls(prng, settings.grantMs) : [];
  const beginMs = Math.max(0, ...stalls.map(({ at, forMs }) => at + forMs));
  const probe = pick(prng, ["/readyz", "/health"] as const);
  return {
    ...swarm,
    name: "operator",
    servers,
    spares: MACHINES - servers,
    durationMs: beginMs + swarm.durationMs,
    settings: {
      ...settings,
      ...{ failRate: 0, quotaBytes: QUOTA_BYTES, sessionsMax: SESSIONS_MAX },
      ...{ removeAfterMs: settings.removeAfterMs || 3 * settings.grantMs, minVoters: settings.minVoters > 1 ? OPERATOR_MEMBERS : 1 },
    },
    workload: { ...swarm.workload, holders: 0 },
    faults: [...stalls, ...swarm.faults.map((fault) => ({ ...fault, at: beginMs + fault.at }))],
    core: range(servers),
    left: [],
    policies: only(modeOf(swarm) === "shrinking" ? "shrinking" : "majority"),
    operator: { runbooks: nextChance(prng, RUNBOOK_CHANCE) ? [...runbooks, "fence"] : runbooks, beginMs, probe },
  };
}

/** Pauses of one process, each longer or shorter than the one before by the same factor. */
function drawStalls(prng: Prng, grantMs: number): readonly Fault[] {
  const server = nextInt(prng, 0, OPERATOR_MEMBERS);
  const factor = pick(prng, [0.8, 1.3, 1.5, 1.7]);
  const stalls: Fault[] = [];
  let forMs = Math.round(grantMs * pick(prng, [0.5, 0.7, 2]));
  for (let at: number = STALLS.fromMs; at + forMs < STALLS.forMs && forMs > grantMs / 4; forMs = Math.round(forMs * factor)) {
    stalls.push({ kind: "pause", at, forMs, server });
    at += forMs + nextInt(prng, grantMs, 2 * grantMs);
  }
  return stalls;
}
