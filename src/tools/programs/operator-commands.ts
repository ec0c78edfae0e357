/**
 * The commands for operators, loaded as one module. Separate modules would split the package into dozens of small files.
 * `synod server` must never be among them: a server should not hold their code in memory.
 */

export { runBackup } from "../backup/backup.js";
export { runRestore } from "../backup/restore.js";
export { runCheckHistory } from "../check-history.js";
export { runConsole } from "../console.js";
export { runHashkv } from "../hashkv.js";
export * from "../member/member.js";
export { runClient } from "../prompt/client.js";
export { runRecover } from "../recover.js";
export { runConfigShow } from "../server/config-show.js";
export { runSim } from "../sim.js";
export { runSnapshotRestore } from "../snapshot/restore.js";
export { runSnapshotStatus } from "../snapshot/status.js";
export { runStatus } from "../status/status.js";
export { runDu } from "../top/du.js";
export { runTop } from "../top/top.js";
export { runDown } from "../up/down.js";
export { runUp } from "../up/up.js";
export { runUpgradeFinish } from "../upgrade.js";
