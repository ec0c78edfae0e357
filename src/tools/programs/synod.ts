/** The entry of the command `synod`. It must import nothing heavy, so that `synod get` starts fast. */

import { onceQuiet, shrinkSmallHeap } from "../../main/adapters/after-start.ts";
import { collectAsHeapGrows } from "../../main/adapters/heap-growth.ts";
import { keepThreadPoolAwake } from "../../main/adapters/thread-pool.ts";
import { type KeepCode, runProgram } from "../frame/run.ts";
import { COMMANDS } from "./shared-commands.ts";
import { STORE_PROGRAM } from "./store-program.ts";

/** Runs `argv`, which has the form of `process.argv`, and ends the process. */
export async function main(argv: readonly string[], keepCode: KeepCode, program: "synod" | "synodctl"): Promise<void> {
  if (program === "synodctl") {
    return (await import("./synodctl.ts")).main(argv, keepCode);
  }
  const isOfStore = COMMANDS.use.some(({ name }) => name === argv[2]);
  // A server asks for its free space all the time, which does the same.
  if (!isOfStore && argv[2] !== "server") {
    keepThreadPoolAwake();
  }
  if (argv[2] === "server" || argv[2] === "up") {
    collectAsHeapGrows();
    onceQuiet(() => {
      keepCode(`${argv[2]} at rest`); // it may never exit by itself
      shrinkSmallHeap();
    });
  }
  return runProgram(isOfStore ? STORE_PROGRAM : (await import("./program.ts")).SYNOD, argv, keepCode);
}
