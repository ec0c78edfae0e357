/** The main script of the executable. scripts/executable/build.js gives it the files. */
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { launch } from "./launcher.ts";

// Node leaves the name as it was typed. One without a folder was found on the PATH.
const [, called = ""] = process.argv;
process.argv[1] = called.includes("/") ? resolve(called) : called;
// Node calls its process "node-MainThread", by which `top`, `pgrep` and `pidof` would not find Synod.
try {
  writeFileSync("/proc/self/comm", "synod");
} catch {
  // /proc is missing, or may not be written.
}
launch({ setsFlags: true });
