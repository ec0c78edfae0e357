/**
 * The commands for operators, loaded as one module. Separate modules would split the package into dozens of small files.
 * `synod server` must never be among them: a server should not hold their code in memory.
 */

export { runBackup } from "../backup/backup.ts";
export { runCheckHistory } from "../check-history/check-history.ts";
export { runConsole } from "../console/console.ts";
export * from "../member/member.ts";
export { runClient } from "../prompt/client.ts";
export { runRecover } from "../recover/recover.ts";
export { runRestore } from "../restore/restore.ts";
export { runSnapshotRestore } from "../restore/snapshot-restore.ts";
export { runConfigShow } from "../server/config-show.ts";
export { runSim } from "../sim.ts";
export { runHashkv } from "../snapshot/hashkv.ts";
export { runSnapshotStatus } from "../snapshot/status.ts";
export { runStatus } from "../status/status.ts";
export { runDu } from "../top/du.ts";
export { runTop } from "../top/top.ts";
export { runDown } from "../up/down.ts";
export { runUp } from "../up/up.ts";
export { runUpgradeFinish } from "../upgrade/upgrade.ts";
