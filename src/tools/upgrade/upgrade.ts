/** `synod upgrade finish`: raises the cluster's level, which ends the way back to the earlier release. The coordinator checks every member. */

import { upgradeTarget } from "../../api/operator/levels.ts";
import { LEVEL_MAX } from "../../base/levels.ts";
import { allAnswers, findCoordinator, waitUntilSettled } from "../../connect/coordinator.ts";
import { EXIT, refusal } from "../../terminal/errors.ts";
import type { AdminJob } from "../frame/command.ts";

/** How long to wait until the voters have the new level on disk. Milliseconds. */
const SETTLE_MS = 30_000;

export async function runUpgradeFinish(job: AdminJob): Promise<number> {
  const admin = await job.admin();
  const { view } = await findCoordinator(admin);
  const answers = await allAnswers(admin);
  // The servers may run another release than this command.
  const target = upgradeTarget(answers) ?? { levelMax: LEVEL_MAX, version: job.program.version() };
  const old = answers.filter(({ levelMax }) => levelMax < target.levelMax);
  if (old.length > 0) {
    // Such a server would not understand the request.
    const names = old.map(({ replicaId, paxosAddress, version }) => `Replica ${replicaId} (${paxosAddress}) runs Synod ${version}.`);
    throw refusal(
      `The upgrade needs every member. ${names.join(" ")}`,
      `restarting each with Synod ${target.version} or later, one at a time`,
    );
  }
  const change = { kind: "raiseLevel", level: target.levelMax } as const;
  const slot = view.level >= change.level ? 0 : await admin.changeMembers(change, { seen: view });
  const { isReached: settled, view: after } = await waitUntilSettled(admin, slot, SETTLE_MS);
  const level = Math.max(after.level, target.levelMax);
  const text =
    slot === 0 ? `the cluster is at level ${level} already` : `the cluster is at level ${level}; older releases can no longer be started`;
  await job.show({ simple: () => [text], json: () => ({ result: "OK", level, slot, settled }) });
  return settled ? EXIT.ok : EXIT.unhealthy;
}
