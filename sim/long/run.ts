/** One long, quiet seed: days of light load, for the faults that no seed of some minutes can meet. */
import { splitPrng } from "../../src/base/prng.ts";
import type { Failure } from "../cluster/monitor.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import type { Tally } from "../engine/tally.ts";
import { Judge } from "./judge.ts";
import { ELECTION_MS, Load } from "./load.ts";
import { startNights } from "./nights.ts";
import { DAY, type Plan, type Wish } from "./plan.ts";
import { Stage } from "./stage.ts";

export { describePlan } from "./plan.ts";

export type LongRun = {
  readonly plan: Plan;
  /** The nights, and last the violation. */
  readonly story: readonly string[];
  /** The first one, which ends the run. */
  readonly violation: Failure | null;
  /** How often each check was made. */
  readonly tally: Tally;
};

export async function runLongSeed(wish: Wish, drain: () => Promise<void>): Promise<LongRun> {
  const stage = new Stage(wish, drain);
  const { cluster, plan, story } = stage;
  await cluster.run(plan.startMs * MICROS_A_MILLI);
  cluster.startAll(splitPrng(stage.prng), 0);
  await cluster.run((plan.startMs + ELECTION_MS) * MICROS_A_MILLI);
  const load = new Load(stage);
  new Judge(stage, load).start();
  load.start();
  startNights(stage);
  await cluster.run((plan.startMs + plan.days * DAY) * MICROS_A_MILLI);
  const violation = cluster.monitor.failure;
  if (violation !== null) {
    stage.say(violation.message);
  }
  return { plan, story, violation, tally: cluster.tally };
}
