// Only in a full run.
/** The counts of `npm run bench -- counts` repeat, on whatever machine, and see the work of each server. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { count, LACKS_TOOLS } from "../../../bench/call-cost/count.ts";
import { ROWS } from "../../../bench/call-cost/rows.ts";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { ROOT } from "../../support/processes.ts";

const PUTS = 200;
const VALUE_BYTES = 256;

test("two runs of puts count the same", { skip: LACKS_TOOLS }, async () => {
  const row = { ...(ROWS["put"] ?? assert.fail()), warmUp: PUTS, counted: PUTS };
  const run = () => count(row, { root: ROOT, folder: temporaryFolder(), tool: "strace" });
  const [first, second] = [await run(), await run()];
  assert.equal(first.length, 3);
  for (const [i, counts] of first.entries()) {
    const { heap = 0, malloc = 0, copied = 0, "system calls": calls = 0 } = counts;
    const both = JSON.stringify([counts, second[i]]);
    assert.ok(Math.min(heap, malloc, copied) > PUTS * VALUE_BYTES, both);
    assert.ok(calls >= 3 * PUTS, `each server reads, logs and answers: ${both}`);
    assert.ok(Math.abs(calls / (second[i]?.["system calls"] ?? 0) - 1) < 0.02, both);
  }
});
