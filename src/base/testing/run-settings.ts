/** What scripts/test.js tells a test file about the run. A file that is started by hand runs whole, with seed 1. */
import { tmpdir } from "node:os";

const { TEST_QUICK, TEST_SHORT, TEST_SEED = "1", TEST_DISK_TMPDIR } = process.env;

/** Whether this is a short run, as in `npm test` and the gate of CI. */
export const IS_SHORT = TEST_SHORT === "1";

/** The `skip` of a test that short runs leave out. The runner counts these apart from tests that lack a program. */
export const ONLY_IN_FULL = IS_SHORT && "only in a longer run";

/** The options of a test that takes a second or more, in a file of quick ones. A plain `npm test` leaves it to the gate. */
export const SLOW = { skip: TEST_QUICK === "1" && "only in a longer run" };

/** The seed of a test that draws its input. `.ci/run --full` draws a new one, and prints it. */
export const SEED = Number(TEST_SEED);

/** A folder for temporary files on a real disk. Under the runner, `tmpdir()` may be in memory. */
export const DISK_TMPDIR = TEST_DISK_TMPDIR ?? tmpdir();

/** A number of rounds or seeds, or a list of cases, for this run. */
export function sized<T>(sizes: { readonly short: T; readonly full: T }): T {
  return IS_SHORT ? sizes.short : sizes.full;
}
