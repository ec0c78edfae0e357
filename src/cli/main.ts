/** The entry of the command `synod`. It must import nothing heavy, so that `synod get` starts fast. */
import { runProgram } from "#client";
import { SYNOD } from "./program.js";

/** Runs `argv`, which has the form of `process.argv`, and ends the process. */
export function main(argv: readonly string[]): Promise<void> {
  return runProgram(SYNOD, argv);
}
