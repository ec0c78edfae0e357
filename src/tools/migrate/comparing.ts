/** Compares the old service with the new one. */
import type { Summary } from "../../core/offline/state-summary.ts";
import { compareServices, type Difference, refuseUnaccepted } from "./differences.ts";
import type { Task } from "./task.ts";

/** Throws unless the operator has accepted each difference of the settings, and those in `more`. */
export function checkDifferences({ member, from, to, accepted }: Task, { userCount }: Summary, more: readonly Difference[] = []): void {
  // Settings that are typed may lack the one by which the old server has found its data.
  const old = { ...member.old, dataDir: member.folders.dataDir };
  const ofSettings = compareServices({ old, next: member.service, hasUsers: userCount > 0 });
  const remedy =
    ofSettings.length === 0
      ? "removing the cause: see docs/etcd/migration.md"
      : "settings that both stores read alike: etcd reads no SYNOD_* variable, and beside a --config-file no flag or variable at all";
  refuseUnaccepted([...ofSettings, ...more], accepted, `${to.name} would not serve as ${from.name} does`, remedy);
}
