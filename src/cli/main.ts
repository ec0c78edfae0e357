/** The entry of the command `synod`. It must import nothing heavy, so that `synod get` starts fast. */
import { COMMANDS, runProgram } from "#client";
import { STORE_PROGRAM } from "./store-program.js";

/** Runs `argv`, which has the form of `process.argv`, and ends the process. */
export async function main(argv: readonly string[]): Promise<void> {
  const isOfStore = COMMANDS.use.some(({ name }) => name === argv[2]);
  return runProgram(isOfStore ? STORE_PROGRAM : (await import("./program.js")).SYNOD, argv);
}
