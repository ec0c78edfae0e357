/** Describes how far an upgrade has come, in the same words for command line and web page. It must never ask a server. */

import type { StatusResponse } from "../gen/admin_pb.ts";
import { membersOf } from "./members.ts";

/** The answer of the member that knows the highest level, if that is above the cluster's: the level that an upgrade leads to. */
export function upgradeTarget(answers: readonly StatusResponse[]): StatusResponse | undefined {
  const level = Math.max(...answers.map(({ level }) => level));
  const newer = answers.filter(({ configuration, levelMax }) => configuration !== undefined && levelMax > level);
  return newer.sort((a, b) => b.levelMax - a.levelMax)[0];
}

/** The level, and the next step while an upgrade is under way; null if no server that answers knows a higher level. */
export function upgradeLine(answers: readonly StatusResponse[]): string | null {
  const level = Math.max(...answers.map(({ level }) => level));
  const view = upgradeTarget(answers);
  if (view === undefined) {
    return null;
  }
  const ids = membersOf(view).flatMap(({ replicaId, levelMax }) => (levelMax < view.levelMax ? [replicaId] : []));
  const next =
    ids.length === 0 ? "run" : `start ${ids.length === 1 ? "server" : "servers"} ${ids.join(", ")} with ${view.version}, then run`;
  return `level ${level}, and the upgrade can be rolled back; to reach level ${view.levelMax}, ${next} synod upgrade finish`;
}
