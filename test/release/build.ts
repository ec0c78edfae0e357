/** Builds the last release, or with --all each that tests run, so that no test waits for a build. */
import { buildOf, LAST_RELEASE, RELEASES } from "../support/release.js";

// The first release has no levels, and only its data is tested.
for (const commit of process.argv.includes("--all") ? RELEASES.slice(1) : [LAST_RELEASE]) {
  const { program, lack } = await buildOf(commit);
  console.log(`${commit}: ${program ?? lack}`);
}
