/** `npm run sim -- --long`: quiet seeds that last for days. */
import { badArgument, EXIT } from "../../src/terminal/errors.ts";
import type { Flags } from "../../src/terminal/flags.ts";
import * as real from "../long/run.ts";
import { simOptions } from "./options.ts";
import { drain, loadPlanted, SIM } from "./simulator.ts";

const FLAGS = ["seed", "seeds", "days", "servers", "mutant"];
const DAYS_DEFAULT = 12;

/** Resolves to the exit status. */
export async function runLong(flags: Flags): Promise<number> {
  const other = Object.keys(flags).find((name) => name !== "long" && !FLAGS.includes(name));
  if (other !== undefined) {
    throw badArgument(`--${other} does not go with --long, which takes --${FLAGS.join(", --")}`, `${SIM} --long --seed 1 --days 3`);
  }
  const options = simOptions(flags);
  const { seed: first, seeds, servers, mutant } = options;
  const days = options.days ?? DAYS_DEFAULT;
  const { runLongSeed } = mutant === null ? real : await loadPlanted<typeof real>(mutant, "sim/long/run.ts");
  let failed = 0;
  for (let seed = first; seed < first + seeds; seed++) {
    const { plan, story, violation } = await runLongSeed({ seed, days, servers }, drain);
    process.stdout.write(`seed ${seed}: ${real.describePlan(plan)}\n`);
    if (violation !== null) {
      failed++;
      const replay = `${SIM} --long --seed ${seed} --days ${days} --servers ${plan.servers}${mutant === null ? "" : ` --mutant ${mutant}`}`;
      process.stdout.write(`${story.map((line) => `  ${line}\n`).join("")}To see it again: ${replay}\n`);
    }
  }
  process.stdout.write(`Long seeds ${first} to ${first + seeds - 1}: ${failed} with a violation.\n`);
  return failed === 0 ? EXIT.ok : EXIT.error;
}
