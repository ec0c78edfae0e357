/** Builds the last release, or with --all each that tests run, so that no test waits for a build. */
import { buildOf, LAST_RELEASE, RELEASES } from "../support/release.js";

for (const commit of process.argv.includes("--all") ? RELEASES : [LAST_RELEASE]) {
  const { program, lack } = await buildOf(commit);
  console.log(`${commit}: ${program ?? lack}`);
}
