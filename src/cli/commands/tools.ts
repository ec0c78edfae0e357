/**
 * The commands for operators, loaded as one module. Separate modules would split the package into dozens of small files.
 * `synod server` must never be among them: a server should not hold their code in memory.
 */
export { runDu } from "../top/du.js";
export { runTop } from "../top/top.js";
export { runBackup, runRestore } from "./backup.js";
export { runCheckHistory } from "./check-history.js";
export { runClient } from "./client.js";
export { runConfigShow } from "./config-show.js";
export { runConsole } from "./console.js";
export { runDown } from "./down.js";
export * from "./member.js";
export { runRecover } from "./recover.js";
export { runSim } from "./sim.js";
export { runSnapshotRestore } from "./snapshot-restore.js";
export { runSnapshotStatus } from "./snapshot-status.js";
export { runStatus } from "./status.js";
export { runUp } from "./up.js";
export { runUpgradeFinish } from "./upgrade.js";
