/** The main script of the executable. scripts/executable/build.js gives it the files. */
import { resolve } from "node:path";
import { launch } from "./launcher.ts";

// Node leaves the name as it was typed. One without a folder was found on the PATH.
const [, called = ""] = process.argv;
process.argv[1] = called.includes("/") ? resolve(called) : called;
launch({ setsFlags: true });
