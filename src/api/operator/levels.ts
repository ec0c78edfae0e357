/** Describes how far an upgrade has come, in the same words for command line and web page. It must never ask a server. */

import { LEVEL_MIN, rulesOf } from "../../base/levels.js";
import type { StatusResponse } from "../gen/admin_pb.js";
import { membersOf } from "./members.js";

/** The newest level of the releases that know only flat data directories. */
const FLAT_LEVEL_LAST = 10;

/** The cluster's level. A server of the first releases reports none. */
export function levelIn({ level }: StatusResponse): number {
  return level || LEVEL_MIN;
}

/** The answer of the member that knows the highest level, if that is above the cluster's: the level that an upgrade leads to. */
export function upgradeTarget(answers: readonly StatusResponse[]): StatusResponse | undefined {
  const level = Math.max(...answers.map(levelIn));
  const newer = answers.filter(({ configuration, levelMax }) => configuration !== undefined && levelMax > level);
  return newer.sort((a, b) => b.levelMax - a.levelMax)[0];
}

/** The level, and the next step while an upgrade is under way; null if no server that answers knows a higher level. */
export function upgradeLine(answers: readonly StatusResponse[]): string | null {
  const level = Math.max(...answers.map(levelIn));
  const view = upgradeTarget(answers);
  if (view === undefined) {
    return null;
  }
  const ids = membersOf(view).flatMap(({ replicaId, levelMax }) => (levelMax < view.levelMax ? [replicaId] : []));
  const next =
    ids.length === 0 ? "run" : `start ${ids.length === 1 ? "server" : "servers"} ${ids.join(", ")} with ${view.version}, then run`;
  return `level ${level}, and the upgrade can be rolled back; to reach level ${view.levelMax}, ${next} synod upgrade finish`;
}

/** While the cluster can go back to a release without the layout `member`: the servers that need another directory for that. */
export function rollbackLines(answers: readonly StatusResponse[]): readonly string[] {
  const level = Math.max(...answers.map(levelIn));
  return answers
    .filter(({ storeInMember, configuration }) => storeInMember && configuration !== undefined && level <= FLAT_LEVEL_LAST)
    .map(({ replicaId, dataDir }) => `to roll server ${replicaId} back to ${rulesOf(level).release}, give it --data-dir ${dataDir}/member`);
}
