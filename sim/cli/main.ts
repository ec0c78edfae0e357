/**
 * `npm run sim`: the flags of the simulator, and its exit status. This folder is the only part of sim/ that uses Node.
 * The product must never import it.
 */
import { Command } from "commander";
import { CliError, EXIT, renderError } from "../../src/terminal/errors.ts";
import { runClient } from "./client.ts";
import { runExhaustive } from "./exhaustive.ts";
import { runLong } from "./long.ts";
import { runSim } from "./run.ts";
import { runSearch } from "./search.ts";
import { SIM } from "./simulator.ts";

const HELP = `
The same seed and flags give the same run on every machine.

Exit status:
  0  no violation
  1  a violation; or, with 200 seeds or more, a case that no seed covered
  5  interrupted

Examples:
  ${SIM} --seeds 20                   twenty seeds
  ${SIM} --seed 1000 --seeds 200      200 seeds, with the coverage they must reach
  ${SIM} --seed 1 --trace run.txt     everything that happens in one seed
  ${SIM} --storm --html run.html      one short run as a web page
  ${SIM} --story duel --html duel.html
  ${SIM} --faults network --servers 5
  ${SIM} --search --minutes 5         five minutes of rare schedules of the agreement
  ${SIM} --client --seeds 100         the npm client amid troubles
  ${SIM} --long --seed 1 --days 30    a quiet month
  ${SIM} --demo partition             two halves that accept different writes, and why Synod does not
`;

const flags = new Command(SIM)
  .description("Tests simulated clusters under crashes, partitions and disk faults.")
  .option("--seed <n>", "the first seed (default 1); alone it runs one seed")
  .option("--seeds <k>", "how many seeds, from the first on (default 10)")
  .option("--minutes <m>", "virtual minutes of faults for each seed (default 1, and 20 for every tenth)")
  .option("--servers <n>", "servers of the cluster, 1 to 7 (default drawn)")
  .option(
    "--faults <list>",
    "kinds of faults or families (network,disk,process,clock,members,attacks,names), with commas; or none (default drawn)",
  )
  .option("--policy <name>", "the servers' setting `quorum`: shrinking, majority, or mixed (default drawn)")
  .option("--storm", "short runs with several faults in each second")
  .option("--rise", "only runs that begin on the log of an old release, and rise to today's level")
  .option("--trace <file>", "write all that happens to a file")
  .option("--html <file>", "write one seed as a web page: its picture and its sentences, step by step")
  .option("--from <seconds>", "with --html: the virtual time from which a long run is shown in full (default: its last steps)")
  .option("--story <name>", "with --html: basics, duel or partition, short runs for learning Paxos")
  .option("--pulse", "with --trace or --html: also Pings, Pongs, ticks, and what is written before it is synced")
  .option("--shrink", "make each failing run as small as it gets (default: the first one, for a minute)")
  .option("--no-shrink", "show a failing run as it is")
  .option("--replay <file>", "run the scenario that a failing run has written")
  .option("--demo <name>", "partition or restart: why a majority of the live servers is not a quorum")
  .option("--quorum <rule>", "with --demo: only live (the unsafe rule) or only majority (the real one)")
  .option("--exhaustive [family]", "every schedule of small cases: ballots, tie-break, changes, wipes, crashes, reads (default all)")
  .option("--search", "search the agreement alone for schedules that do harm; --minutes is then the CPU time for all seeds")
  .option("--client", "seeds in which the npm client runs programs, checked against the promises of its manual")
  .option("--long", "quiet seeds that last for days, checked for retention, expiry, reported times and growth")
  .option("--days <d>", "with --long: virtual days of each seed (default 12)")
  .option("--mutant <name>", "plant a bug on purpose, to see it caught (sim/mutants/MUTANTS.md)")
  .option("--json", "one line of JSON for each seed, and one for all")
  .addHelpText("after", HELP)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? EXIT.ok : EXIT.badArguments))
  .parse()
  .opts();

process.stdout.on("error", () => process.exit(EXIT.io)); // the reader went away, as `head` does
const modes = { long: runLong, client: runClient, search: runSearch, exhaustive: runExhaustive };
const run = Object.entries(modes).find(([flag]) => flag in flags)?.[1] ?? runSim;
const exitCode = await run(flags).catch((error: unknown) => {
  if (!(error instanceof CliError)) {
    throw error;
  }
  process.stderr.write(renderError(error));
  return error.exitCode;
});
// An interrupted run cannot be stopped from outside, so the process ends as soon as its output is written.
process.stdout.write("", () => process.exit(exitCode));
