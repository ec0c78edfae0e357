/** `npm run sim -- --search`: searches seed after seed, and prints the first schedule that does harm as a transcript. */
import { badArgument, EXIT } from "../../src/terminal/errors.ts";
import type { Flags } from "../../src/terminal/flags.ts";
import * as real from "../search/search.ts";
import { simOptions } from "./options.ts";
import { loadPlanted, SIM } from "./simulator.ts";

/** The flags that decide what a seed does. */
const SETUP_FLAGS = ["servers", "policy", "mutant"];
const FLAGS = ["seed", "seeds", "minutes", ...SETUP_FLAGS];

/** Resolves to the exit status. */
export async function runSearch(flags: Flags): Promise<number> {
  const other = Object.keys(flags).find((name) => name !== "search" && !FLAGS.includes(name));
  if (other !== undefined) {
    throw badArgument(`--${other} does not go with --search, which takes --${FLAGS.join(", --")}`, `${SIM} --search --seeds 5`);
  }
  const { seed: first, seeds, minutes, servers, policy, mutant } = simOptions(flags);
  if (servers !== null && (servers < 2 || servers > 5)) {
    throw badArgument(`--servers is '${servers}', and must be from 2 to 5 with --search`, `${SIM} --search --servers 3`);
  }
  const { search } = mutant === null ? real : await loadPlanted<typeof real>(mutant, "sim/search/search.ts");
  const end = minutes === null || "seeds" in flags ? first + seeds : Number.POSITIVE_INFINITY;
  let [seed, schedules] = [first, 0];
  do {
    const { failure, ...run } = search({ seed, servers, policy });
    schedules += run.schedules;
    const setup = [`${run.servers} servers`, run.policy, ...run.themes].join(", ");
    await say(`seed ${seed} (${setup}): ${run.schedules} schedules, ${run.situations} situations, ${run.served} healings`);
    if (failure !== null) {
      const again = SETUP_FLAGS.filter((name) => name in flags).map((name) => ` --${name} ${flags[name]}`);
      await say("", `# ${failure.harm?.message ?? "The harm does not repeat."}`, ...failure.commands, "----", ...failure.dialogue);
      await say("", `Found after ${cpuSeconds()} s of CPU. To repeat it: ${SIM} --search --seed ${seed}${again.join("")}`);
      return EXIT.error;
    }
  } while (++seed < end && (minutes === null || cpuSeconds() < 60 * minutes));
  await say(`Seeds ${first} to ${seed - 1}: ${schedules} schedules in ${cpuSeconds()} s of CPU, and no harm.`);
  return EXIT.ok;
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return Math.round((user + system) / 1_000_000);
}

/** Waits for the write, so that a reader that has gone away ends the search. */
function say(...lines: readonly string[]): Promise<unknown> {
  return new Promise((resolve) => process.stdout.write(`${lines.join("\n")}\n`, () => setImmediate(resolve)));
}
