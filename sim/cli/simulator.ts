/**
 * Loads the simulator: that of the program, or that of a copy with a planted bug. The program never contains such a bug: a checkout makes
 * the copy when it is asked for.
 */
import { pathToFileURL } from "node:url";
import { nearest } from "../../src/base/suggest.ts";
import { PACKAGE_ROOT } from "../../src/package/root.ts";
import { badArgument } from "../../src/terminal/errors.ts";
import * as real from "../simulator.ts";

/** The module sim/simulator.ts, with or without a planted bug. */
export type Simulator = typeof real;

const PLANTER = new URL("scripts/plant.js", pathToFileURL(PACKAGE_ROOT));
/** How the user starts the simulator, for the commands that it prints. */
export const SIM = "npm run sim --";

type Planter = {
  /** `test` is null for bugs that the simulator finds. */
  readonly readBugs: () => ReadonlyArray<{ readonly name: string; readonly test: string | null }>;
  readonly plantedSimulator: <Module>(name: string, entry?: string) => Promise<Module>;
};

/** The event loop gets a turn after this many drains, for signals and output. */
const LOOP_EVERY = 1000;
let drains = 0;

/** Lets promises settle. Waiting for the next tick is enough, and much cheaper than a turn of the event loop. */
export function drain(): Promise<void> {
  drains++;
  return new Promise((resolve) => {
    if (drains % LOOP_EVERY === 0) {
      setImmediate(resolve);
    } else {
      process.nextTick(resolve);
    }
  });
}

/** The simulator of the program, or of a copy with the planted bug `mutant`. */
export async function loadSimulator(mutant: string | null): Promise<Simulator> {
  return mutant === null ? real : loadPlanted<Simulator>(mutant);
}

/** The simulator, or the module `entry`, with the planted bug `mutant`. The simulator is offered only the bugs that seeds find. */
export async function loadPlanted<Module>(mutant: string, entry?: string): Promise<Module> {
  const { readBugs, plantedSimulator } = (await import(PLANTER.href)) as Planter;
  const names = readBugs().flatMap(({ name, test }) => (test === null || entry !== undefined ? [name] : []));
  if (!names.includes(mutant)) {
    const meant = names.find((name) => name.startsWith(mutant)) ?? nearest(mutant, names) ?? names[0];
    throw badArgument(`the simulator has no planted bug '${mutant}'; sim/mutants/MUTANTS.md lists them`, `${SIM} --mutant ${meant}`);
  }
  return plantedSimulator<Module>(mutant, entry);
}
