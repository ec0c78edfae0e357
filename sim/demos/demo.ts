/**
 * A demonstration is a hand-written schedule with requests and commentary, shown under two quorum rules. Shared commentary must be true
 * under both.
 */
import type { Input } from "../../src/linearizability/operation.ts";
import type { Fault } from "../scenario/faults.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { PLAIN_SETTINGS, PLAIN_SPEEDS } from "../shrink/simpler.ts";

/** live: a majority of the servers that answer Pings (PROTOCOL §4.6). majority: a majority of the voters in the log. */
export type QuorumRule = "live" | "majority";

/** Milliseconds of true time. */
type At = { readonly at: number };

/** One line of a demonstration's script. */
export type Step = At &
  (
    | { readonly kind: "say"; readonly text: string /** Under this rule alone. */; readonly under?: QuorumRule }
    /** One request, asked once. */
    | { readonly kind: "ask"; readonly client: number; readonly server: number; readonly key: string; readonly input: Input }
    /** Shows the status of these servers. */
    | { readonly kind: "status"; readonly servers: readonly number[] }
    /** The value of `key` in the state of every server that runs. */
    | { readonly kind: "look"; readonly key: string }
  );

/** A scenario with the requests and remarks of its script, in order of `at`. */
export type Script = { readonly scenario: Scenario; readonly steps: readonly Step[] };

/** A script with its commentary. */
export type Demo = Script & {
  readonly name: string;
  /** The introduction. */
  readonly about: string;
  /** The conclusion under each rule. */
  readonly moral: Readonly<Record<QuorumRule, string>>;
};

/** The world of the demonstrations: five servers, everyday settings, no clients but those of the script. */
export function demoScenario(name: string, durationMs: number, faults: readonly Fault[]): Scenario {
  return {
    name,
    seed: 1,
    servers: 5,
    spares: 0,
    durationMs,
    settings: PLAIN_SETTINGS,
    speeds: PLAIN_SPEEDS,
    workload: {
      clients: 0,
      pauseMs: 1000,
      keys: 1,
      valueBytes: 0,
      timeoutMs: 2000,
      retries: 0,
      weights: { get: 1, put: 1, delete: 0, cas: 0 },
      loyalty: 1,
      abandon: 0,
      holders: 0,
      sessions: false,
    },
    faults,
    held: [],
    core: [0, 1, 2, 3, 4],
    left: [],
  };
}
