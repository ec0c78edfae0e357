/** `synod upgrade finish`: raises the cluster's level, which ends the way back to the earlier release. The coordinator checks every member. */

import { upgradeTarget } from "../../api/operator/levels.ts";
import { LEVEL_MAX } from "../../base/levels.ts";
import { operatorOptions } from "../../connect/client-options.ts";
import { EXIT, refusal } from "../../terminal/errors.ts";
import { type Flags, textFlag } from "../../terminal/flags.ts";
import { Operator } from "../member/operator.ts";

/** How long to wait until the voters have the new level on disk. Milliseconds. */
const SETTLE_MS = 30_000;

/** `ownVersion` is that of this command. */
export async function runUpgradeFinish(flags: Flags, ownVersion: string): Promise<number> {
  using operator = new Operator(await operatorOptions(flags));
  const view = await operator.view();
  const answers = await operator.answers();
  // The servers may run another release than this command.
  const target = upgradeTarget(answers) ?? { levelMax: LEVEL_MAX, version: ownVersion };
  const old = answers.filter(({ levelMax }) => levelMax < target.levelMax);
  if (old.length > 0) {
    // Such a server would not understand the request.
    const names = old.map(({ replicaId, paxosAddress, version }) => `Replica ${replicaId} (${paxosAddress}) runs Synod ${version}.`);
    throw refusal(
      `The upgrade needs every member. ${names.join(" ")}`,
      `restarting each with Synod ${target.version} or later, one at a time`,
    );
  }
  const slot = view.level >= target.levelMax ? 0 : await operator.change({ kind: "raiseLevel", level: target.levelMax });
  const { isSettled, view: after } = await operator.settled(slot, SETTLE_MS);
  const level = Math.max(after.level, target.levelMax);
  const text =
    slot === 0 ? `the cluster is at level ${level} already` : `the cluster is at level ${level}; older releases can no longer be started`;
  const json = JSON.stringify({ result: "OK", level, slot, settled: isSettled });
  process.stdout.write(`${textFlag(flags, "writeOut") === "json" ? json : text}\n`);
  return isSettled ? EXIT.ok : EXIT.unhealthy;
}
