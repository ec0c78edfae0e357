// Only in a full run.
/** Some rows of `npm run check -- bad-days`, on Synod alone: a running majority serves, and no acknowledged write is lost. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { DISK_TMPDIR } from "../../../src/base/testing/run-settings.ts";
import { BAD_DAYS } from "./days.ts";
import { obstacleTo, runTrial, synodUnder } from "./trial.ts";

describe("bad days under a majority quorum", { concurrency: true }, () => {
  for (const name of ["last-disk-lost", "leader-wiped", "two-power-cuts"]) {
    test(name, async () => {
      const row = BAD_DAYS.find((one) => one.name === name) ?? assert.fail(`no row ${name}`);
      const folder = mkdtempSync(join(DISK_TMPDIR, "synod-days-"));
      const { isBlocked, servedPercent, lost } = await runTrial(row, synodUnder("majority"), folder);
      assert.ok(!isBlocked && servedPercent > 0, `the store serves; its logs are in ${folder}`);
      assert.equal(lost, 0, `acknowledged writes that are lost; the logs are in ${folder}`);
      rmSync(folder, { recursive: true });
    });
  }
});

const ordinary = BAD_DAYS.find(({ name }) => name === "ordinary-day") ?? assert.fail("no ordinary day");

test("on an ordinary day no call fails, and no advice is false", {
  skip: obstacleTo(ordinary, "") ?? false,
}, async () => {
  const folder = mkdtempSync(join(DISK_TMPDIR, "synod-days-"));
  const { isBlocked, failed, lost, falseAdvice } = await runTrial(ordinary, synodUnder("majority"), folder);
  assert.deepEqual([isBlocked, failed, lost, falseAdvice], [false, 0, 0, 0], `the logs are in ${folder}`);
  rmSync(folder, { recursive: true });
});
