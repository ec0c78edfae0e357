/** `npm run sim -- --exhaustive`: runs every schedule of one family, or of all, at their full bounds. */

import { nearest } from "../../src/base/suggest.ts";
import { badArgument, EXIT } from "../../src/terminal/errors.ts";
import { type Flags, textFlag } from "../../src/terminal/flags.ts";
import * as real from "../exhaustive/families.ts";
import { loadPlanted, SIM } from "./simulator.ts";

/** Prints each family as it ends, and stops at the first schedule that fails. Resolves to the exit status. */
export async function runExhaustive(flags: Flags): Promise<number> {
  const wanted = familiesOf(flags);
  const mutant = textFlag(flags, "mutant");
  const { FAMILIES, enumerate } = mutant === undefined ? real : await loadPlanted<typeof real>(mutant, "sim/exhaustive/families.ts");
  const say = (...lines: readonly string[]): void => void process.stdout.write(`${lines.join("\n")}\n`);
  let exitCode: number = EXIT.ok;
  for (const family of FAMILIES.filter(({ name }) => wanted.includes(name))) {
    process.stdout.write(`${family.name}: `);
    const { schedules, cases, missed, failure } = enumerate(family, "full");
    if (failure !== null) {
      say(`schedule ${schedules} fails`, "", `# ${failure.message}`, ...failure.commands, "----", ...failure.dialogue);
      return EXIT.error;
    }
    say(`${schedules} schedules, no violation`, ...family.cases.map((name) => `${String(cases.get(name) ?? "none").padStart(9)}  ${name}`));
    exitCode = missed.length > 0 ? EXIT.error : exitCode;
  }
  return exitCode;
}

function familiesOf(flags: Flags): readonly string[] {
  if (Object.keys(flags).some((name) => name !== "exhaustive" && name !== "mutant")) {
    throw badArgument("--exhaustive draws nothing, and takes no other flag than --mutant", `${SIM} --exhaustive`);
  }
  const names = real.FAMILIES.map(({ name }) => name);
  const asked = flags["exhaustive"];
  if (typeof asked !== "string") {
    return names;
  }
  if (!names.includes(asked)) {
    throw badArgument(
      `--exhaustive is '${asked}', and must be ${names.join(" or ")}`,
      `${SIM} --exhaustive ${nearest(asked, names) ?? names[0]}`,
    );
  }
  return [asked];
}
