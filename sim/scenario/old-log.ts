/** Makes a scenario begin on an old release, which is stopped amid its work. The cluster must then rise by itself (PROTOCOL §4.10). */
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import type { Fault } from "./faults.ts";
import { pick, range, shuffled } from "./random.ts";
import { type OldLog, RISE_MOMENTS, type Scenario, STRIKE_KINDS, type Strike } from "./scenario.ts";

/** "old log": this build follows the old release at once. "old level": 0.8.0 follows it, and is replaced one server at a time. */
export type OldLogKind = "old log" | "old level";

/** The chance that the old release runs until the healing, so that only the core takes part in the rise. */
const UNTIL_HEALING_CHANCE = 0.2;
const ROLLBACK_CHANCE = 0.25;
const STRIKES_MAX = 6;
/** A clean stop begins this long before all that still run are killed. */
const STOP_MS = 30;

/** `level` must have all commands of the scenario's clients. */
export function addOldLog(prng: Prng, scenario: Scenario, name: OldLogKind, level: number): Scenario {
  const { servers, spares, durationMs } = scenario;
  const machines = range(servers + spares);
  const isUntilHealing = name === "old log" && nextChance(prng, UNTIL_HEALING_CHANCE);
  const stopsAt = isUntilHealing ? durationMs : Math.ceil(durationMs * pick(prng, [0.2, 0.35, 0.5]));
  const switchesAt = machines.map(() => (name === "old log" ? [stopsAt] : drawSwitches(prng, stopsAt, durationMs)));
  const strikes = range(nextInt(prng, 0, STRIKES_MAX + 1)).map(() => drawStrike(prng));
  const oldLog: OldLog = { level, stopsAt, switchesAt, strikes };
  const added = [...unfinishedWork(prng, scenario, stopsAt), ...stops(prng, scenario, stopsAt)];
  const faults = [...scenario.faults, ...added.filter(({ at }) => at >= 0)].sort((a, b) => a.at - b.at);
  return { ...scenario, name: scenario.name === "swarm" ? name : scenario.name, faults, oldLog };
}

/** One upgrade, or an upgrade, a rollback and another upgrade. */
function drawSwitches(prng: Prng, from: number, end: number): readonly number[] {
  const count = nextChance(prng, ROLLBACK_CHANCE) ? 3 : 1;
  return range(count)
    .map(() => nextInt(prng, from, end + 1))
    .sort((a, b) => a - b);
}

function drawStrike(prng: Prng): Strike {
  const moment = pick(prng, RISE_MOMENTS);
  const after = nextChance(prng, 0.5);
  const forMs = pick(prng, [20, 300, 2000]);
  if (moment === "format") {
    const boundary = pick(prng, ["create", "rename", "syncDirectory"] as const);
    return { moment, kind: pick(prng, ["crash", "power"]), plan: { boundary, count: 1, after }, forMs };
  }
  return { moment, kind: pick(prng, STRIKE_KINDS), plan: { boundary: null, count: nextInt(prng, 1, 9), after }, forMs };
}

/** Faults just before the stop. They leave slots that are accepted and not decided, a member that lags, and a change under way. */
function unfinishedWork(prng: Prng, { servers, spares, durationMs }: Scenario, stopsAt: number): readonly Fault[] {
  const all = range(servers + spares);
  const lasting = (forMs: number) => ({ at: stopsAt - forMs, forMs });
  const moment = { at: stopsAt - pick(prng, [1, 5, 40, 150]), forMs: 0 };
  const faults: Fault[] = [
    { kind: "drop", ...lasting(200), links: { from: all, to: all }, chance: pick(prng, [0.5, 1]) },
    { kind: "cut", ...lasting(Math.ceil(durationMs / 10)), links: { from: all, to: [nextInt(prng, 0, servers)] } },
    { kind: pick(prng, ["remove", "tieBreak", "promote"]), ...moment, server: pick(prng, all), via: "coordinator" },
    ...all.slice(servers).map((server): Fault => ({ kind: "add", ...moment, server })),
  ];
  return faults.filter(() => nextChance(prng, 0.5));
}

/** Each founder goes down in its own way. In half of the runs, a minority comes back much later than the others. */
function stops(prng: Prng, { servers, durationMs }: Scenario, stopsAt: number): readonly Fault[] {
  const lateCount = nextChance(prng, 0.5) ? Math.ceil(servers / 2) - 1 : 0;
  return shuffled(prng, range(servers)).map((server, turn): Fault => {
    const kind = pick(prng, ["stop", "kill", "power"] as const);
    const at = stopsAt - (kind === "stop" ? STOP_MS : 1);
    const forMs = STOP_MS + (turn < lateCount ? Math.ceil(durationMs / 3) : nextInt(prng, 0, 500));
    return kind === "power" ? { kind, at, forMs, servers: [server] } : { kind, at, forMs, server };
  });
}
