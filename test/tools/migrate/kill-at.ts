/** For `node --import`: kills the process just before its Nth change of a directory, where N is KILL_AT. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

let left = Number(process.env["KILL_AT"]);
const CHANGES = [
  [fs, ["renameSync", "rmSync", "mkdirSync", "copyFileSync"]],
  [fs.promises, ["rename"]],
] as const;

for (const [module, names] of CHANGES) {
  for (const name of names) {
    const real = Reflect.get(module, name);
    Reflect.set(module, name, (...args: unknown[]) => (--left === 0 ? process.kill(process.pid, "SIGKILL") : real(...args)));
  }
}
syncBuiltinESMExports();
