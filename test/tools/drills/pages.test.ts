/** A page must not gain a block of commands that nobody has run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { blocksOf, blockWith, DRILLED, EXCUSED } from "./pages.ts";

for (const page of ["archive", "recovery", "deploy", "tenants"] as const) {
  test(`a drill runs each block of ${page}, or has an excuse`, () => {
    const known = [...Object.values(DRILLED[page]), ...Object.keys(EXCUSED[page])].map((words) => blockWith(page, words));
    assert.deepEqual(
      known.toSorted(),
      blocksOf(page).toSorted(),
      "name a new block in test/tools/drills/pages.ts, and run it in its drill",
    );
  });
}
