/** Gives servers a `coordinator_priority`: in any scenario, or in a calm cluster whose preferred server is sick. */
import { nextInt, type Prng } from "../../src/base/prng.ts";
import { ordinary } from "./bad-days.ts";
import type { Fault } from "./faults.ts";
import { only } from "./policies.ts";
import { pick, range, shuffled } from "./random.ts";
import type { Scenario } from "./scenario.ts";

export const SICK_NAME = "a sick preferred server";
const SICK_MS = 70_000;

/** Equal priorities and the default one are frequent. */
export function addPriorities(prng: Prng, scenario: Scenario): Scenario {
  return { ...scenario, priorities: { byMachine: range(scenario.servers + scenario.spares).map(() => pick(prng, [0, 0, 1, 1, 2, 3])) } };
}

/** The server with the highest priority is sick until the healing, and nothing else fails. Another one may be second best. */
export function withSickPreferred(prng: Prng, base: Scenario): Scenario {
  const servers = pick(prng, [3, 3, 4, 5]);
  const [server = 0, second = 0, ...rest] = shuffled(prng, range(servers));
  const others = [second, ...rest];
  const at = pick(prng, [2000, 9000]);
  const window = { at, forMs: SICK_MS };
  const every = (ms: number, kind: "stop" | "pause"): Fault[] =>
    range(Math.floor(SICK_MS / ms)).map((turn) => ({ kind, at: at + turn * ms, forMs: 1500, server }));
  const cut = (from: readonly number[], to: readonly number[]): Fault => ({ kind: "cut", ...window, links: { from, to } });
  const neverFit: Fault[][] = [
    [{ kind: "crashLoop", ...window, server, everyMs: nextInt(prng, 500, 2500) }],
    [{ kind: "stall", ...window, server }],
    [{ kind: "pause", ...window, server }],
    [cut([server], others)],
    [cut(others, [server])],
    [cut([server], rest)],
    [cut(rest, [server])],
    // It answers Pings, and gets no values. The restart takes the office from it, in case it won the first election.
    [
      { kind: "large", ...window, at: 0, forMs: at + SICK_MS, links: { from: others, to: [server] }, bytes: 1000 },
      { kind: "kill", at, forMs: 1500, server },
    ],
  ];
  const sometimesFit: Fault[][] = [
    [{ kind: "crashLoop", ...window, server, everyMs: nextInt(prng, 4500, 6000) }],
    [{ kind: "slow", ...window, server, byMs: pick(prng, [700, 3000]) }],
    every(6000, "stop"),
    every(6000, "pause"),
    [{ kind: "full", ...window, server }], // it works until a file has to grow
  ];
  const isNeverFit = pick(prng, [true, true, false]);
  const plan = ordinary(base, servers);
  const byMachine = range(servers).map((index): number => (index === server ? 2 : 0));
  return {
    ...base,
    ...plan,
    name: SICK_NAME,
    spares: 0,
    durationMs: at + SICK_MS,
    policies: only(pick(prng, ["majority", "shrinking"])),
    settings: { ...plan.settings, windowSlots: 4, batchMaxCommands: 1000 },
    workload: {
      ...plan.workload,
      ...{ clients: 3, pauseMs: 400, timeoutMs: 1000, retries: 0, loyalty: 0, valueBytes: 3000, holders: 0 },
      weights: { get: 1, put: 3, delete: 0, cas: 0 },
    },
    faults: pick(prng, isNeverFit ? neverFit : sometimesFit),
    priorities: { byMachine: byMachine.with(second, pick(prng, [0, 1, 2])), sick: { server, at, isNeverFit } },
  };
}
