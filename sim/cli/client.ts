/** `npm run sim -- --client`: seeds in which the npm client runs, and the promises that it breaks. */
import { writeFileSync } from "node:fs";
import { messageOf } from "../../src/base/errors.ts";
import { badArgument, EXIT } from "../../src/terminal/errors.ts";
import type { Flags } from "../../src/terminal/flags.ts";
import { REFUSALS } from "../client/plan.ts";
import { CASES } from "../client/promises.ts";
import * as real from "../client/run.ts";
import { Tally } from "../engine/tally.ts";
import { simOptions } from "./options.ts";
import { drain, loadPlanted, SIM } from "./simulator.ts";

const FLAGS = ["seed", "seeds", "trace", "mutant"];

/** Resolves to the exit status. */
export async function runClient(flags: Flags): Promise<number> {
  const other = Object.keys(flags).find((name) => name !== "client" && !FLAGS.includes(name));
  if (other !== undefined) {
    throw badArgument(`--${other} does not go with --client, which takes --${FLAGS.join(", --")}`, `${SIM} --client --seeds 20`);
  }
  const { seed: first, seeds, trace, mutant } = simOptions(flags);
  const { runClientSeed } = mutant === null ? real : await loadPlanted<typeof real>(mutant, "sim/client/run.ts");
  const failed: number[] = [];
  const met = new Tally();
  for (let seed = first; seed < first + seeds; seed++) {
    const { broken, lines, tally } = await runClientSeed(seed, drain);
    met.addAll(tally);
    if (trace !== null) {
      writeTrace(trace, `seed ${seed}\n${lines.join("\n")}\n`, seed === first ? "w" : "a");
    }
    for (const [promise, text] of broken) {
      process.stdout.write(`seed ${seed} breaks "${promise}": ${text}\n`);
    }
    failed.push(...(broken.size > 0 ? [seed] : []));
  }
  for (const name of [...REFUSALS, ...CASES]) {
    process.stdout.write(`${String(met.of(name)).padStart(8)}  ${name}\n`);
  }
  process.stdout.write(`Seeds ${first} to ${first + seeds - 1} of the client: ${failed.length} with a violation.\n`);
  if (failed.length > 0) {
    process.stdout.write(
      `To see one: ${SIM} --client --seed ${failed[0]}${mutant === null ? "" : ` --mutant ${mutant}`} --trace run.txt\n`,
    );
  }
  return failed.length === 0 ? EXIT.ok : EXIT.error;
}

function writeTrace(path: string, text: string, flag: "w" | "a"): void {
  try {
    writeFileSync(path, text, { flag });
  } catch (error) {
    throw badArgument(`--trace cannot be written: ${messageOf(error)}`, `${SIM} --client --seed 1 --trace run.txt`);
  }
}
