/** Prints the trace hash of each seed named on the command line: what run.slow.test.ts compares between versions of Node. */
import { runScenario } from "../run.ts";
import { drawScenario } from "../scenario/draw.ts";
import { drain } from "./drain.ts";

for (const seed of process.argv.slice(2).map(Number)) {
  const { traceHash } = await runScenario(drawScenario(seed, { minutes: 0.5 }), { drain });
  console.log(`${seed} ${traceHash}`);
}
