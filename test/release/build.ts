/** Builds the releases of the gate, or with --all each that tests run, so that no test waits for a build. */
import { buildOf, GATE_RELEASES, RELEASES } from "../support/release.ts";

for (const commit of process.argv.includes("--all") ? RELEASES : GATE_RELEASES) {
  const { program, lack } = await buildOf(commit);
  console.log(`${commit}: ${program ?? lack}`);
}
