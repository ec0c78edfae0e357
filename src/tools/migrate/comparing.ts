/** Compares the old service with the new one. */
import { counted } from "../../base/quantities.ts";
import type { Summary } from "../../core/offline/state-summary.ts";
import { compareServices, type Difference, refuseUnaccepted } from "./differences.ts";
import type { Store, Task } from "./task.ts";

/** Throws unless the operator has accepted each difference of the settings, and those in `more`. */
export function checkDifferences(
  { member, from, to, accepted }: Task,
  { userCount, quotaCount }: Summary,
  more: readonly Difference[] = [],
): void {
  // Settings that are typed may lack the one by which the old server has found its data.
  const old = { ...member.old, dataDir: member.folders.dataDir };
  const ofSettings = compareServices({ old, next: member.service, hasUsers: userCount > 0 });
  const remedy =
    ofSettings.length === 0
      ? "removing the cause: see docs/etcd/migration.md"
      : "settings that both stores read alike: etcd reads no SYNOD_* variable, and beside a --config-file no flag or variable at all";
  refuseUnaccepted(
    [...ofSettings, ...ofQuotas(quotaCount, to), ...more],
    accepted,
    `${to.name} would not serve as ${from.name} does`,
    remedy,
  );
}

/** etcd's database carries quotas along unread, so they may be long forgotten when they return to Synod. */
function ofQuotas(count: number, to: Store): readonly Difference[] {
  const fate = to.name === "etcd" ? "etcd would ignore" : "Synod would enforce again, from its time before etcd,";
  return count > 0 ? [{ name: "prefix-quotas", text: `${fate} the ${counted(count, "quota")} of prefixes` }] : [];
}
