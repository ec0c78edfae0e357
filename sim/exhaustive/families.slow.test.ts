/**
 * Each family at its small bounds: every schedule is clean, the family meets its cases, and it has about as many schedules as the manual says.
 * With a planted bug it fails, by the check that the bug is aimed at.
 */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../src/base/testing/run-settings.ts";
import { runTranscript } from "../../src/paxos/testing/transcript.ts";
import { loadPlanter, REPOSITORY } from "../testing/planter.ts";
import * as real from "./families.ts";

/** For each family, the bugs that it must catch, and how. */
const CATCHES: Readonly<Record<string, Readonly<Record<string, RegExp>>>> = {
  ballots: { "lowest-ballot-wins": /^invariant 11:/, "accepts-below-promise": /^invariant 4:/ },
  "tie-break": { "half-is-a-quorum": /^invariant 11:/, "tie-break-decides": /^durability:/ },
  changes: { "ballot-outlives-entry": /^invariant 7:/, "settle-ack-early": /^invariant 29:/ },
  wipes: { "replica-id-reused": /^invariant 33:/, "lost-disk-keeps-voting": /^vote:/ },
  crashes: { "own-vote-unsynced": /^invariant 10:/, "restart-decides-accepted": /^durability:/ },
  reads: { "read-before-recovery": /^invariant 18:/, "asker-is-a-quorum": /^invariant 18:/, "read-reply-of-former-life": /^invariant 18:/ },
};

const manual = readFileSync(new URL("docs/internals/simulator.md", REPOSITORY), "utf8");

for (const [i, family] of real.FAMILIES.entries()) {
  test(`${family.name}: every schedule is clean`, () => {
    const { failure, missed, schedules } = real.enumerate(family, "small");
    equal(failure, null, [failure?.message, ...(failure?.commands ?? [])].join("\n"));
    deepEqual(missed, []);
    // The number moves with the length of a dialogue, so the manual gives it roughly.
    const stated = Number(new RegExp(`^\\| \`${family.name}\` \\|.*\\| ([\\d,]+) \\|$`, "m").exec(manual)?.[1]?.replace(",", ""));
    ok(schedules > stated / 2 && schedules < 2 * stated, `${schedules} schedules, and docs/internals/simulator.md says ${stated}`);
  });

  test(`${family.name}: planted bugs are caught`, { skip: ONLY_IN_FULL }, async () => {
    const { plantedSimulator } = await loadPlanter();
    const catches = Object.entries(CATCHES[family.name] ?? {});
    ok(catches.length > 0);
    for (const [bug, check] of catches) {
      const planted = await plantedSimulator<typeof real>(bug, "sim/exhaustive/families.ts");
      const { failure } = planted.enumerate(planted.FAMILIES[i] ?? family, "small");
      ok(failure !== null, `${bug} survives`);
      match(failure.message, check);
      ok(runTranscript(failure.commands).length > 0, "without the bug the same commands are a clean transcript");
    }
  });
}
