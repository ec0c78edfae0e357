/** `synod sim`: runs the simulator of the checkout that this command is in. It must never import the simulator. */
import { existsSync } from "node:fs";
import { PACKAGE_ROOT } from "../package/root.ts";
import { EXIT, refusal } from "../terminal/errors.ts";
import { runChild } from "../terminal/processes.ts";
import type { Command } from "./frame/command.ts";

export const sim: Command = {
  name: "sim",
  summary: "run simulated clusters under faults (in a checkout only)",
  isRaw: true,
  run: ({ args }) => runSim(args),
};

/** Builds the simulator, and gives it `words`. */
async function runSim(words: readonly string[]): Promise<number> {
  if (!existsSync(`${PACKAGE_ROOT}sim/cli/main.ts`)) {
    throw refusal(
      "synod sim needs a checkout of Synod: the package does not hold the simulator",
      "npm run sim, in a clone of Synod's repository",
    );
  }
  const built = await runChild([process.execPath, `${PACKAGE_ROOT}scripts/prepare.js`, "--sim"]);
  return built === EXIT.ok ? runChild([process.execPath, `${PACKAGE_ROOT}dist/simulator/main.js`, ...words]) : built;
}
