import type { Operation } from "../src/linearizability/operation.ts";
import type { Failure } from "./cluster/monitor.ts";
import type { Tally } from "./engine/tally.ts";
import type { Observer } from "./observer.ts";
import type { Scenario } from "./scenario/scenario.ts";

/** The runtime's part in a run, and extra observers. */
export type RunOptions = {
  /** Resolves when every promise that could settle has, and what waited for it has run: on Node, at the next tick. */
  readonly drain: () => Promise<void>;
  readonly observers?: readonly Observer[];
};

/** The verdict and the figures of one run. */
export type RunResult = {
  readonly scenario: Scenario;
  /** The first violation; null for a clean run. */
  readonly violation: Failure | null;
  /** Equal for equal runs. */
  readonly traceHash: string;
  /** The cases that the run covered. */
  readonly tally: Tally;
  readonly virtualMicros: number;
  readonly events: number;
  readonly decided: number;
  readonly operations: readonly Operation[];
};
