/** For `node --import`: tells whether the file LOCK is locked at the moment when the folder `member` is moved away. */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const rename = fs.renameSync;
fs.renameSync = (from, to) => {
  if (String(from).endsWith("/data/member")) {
    console.log(spawnSync("flock", ["-n", process.env["LOCK"] ?? "", "true"]).status === 1 ? "locked" : "free");
  }
  rename(from, to);
};
syncBuiltinESMExports();
