// Only in a full run.
/** `npm run bench -- crowd` runs. Each of its cases fails unless every client gets every pair or event. */
import { equal } from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, runProgram } from "../../support/processes.js";

test("bench -- crowd prints a CPU time for each case and protocol", async () => {
  const flags = ["--alone", "--clients", "3", "--rounds", "1"];
  const { status, stdout, stderr } = await runProgram(process.execPath, [join(ROOT, "dist/bench/many-clients/main.js"), ...flags]);
  equal(status, 0, stderr);
  equal(stdout.match(/^\| all .* \| [\d.,]+ \| [\d.,]+ \|$/gm)?.length, 4, stdout);
});
