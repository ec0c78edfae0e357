/** The faults as a script that causes them again. It must never hold a token: people pass it on. */
import type { Cost } from "../../../src/api/gen/trial_pb.ts";

/** The oldest first, as they were done. */
export function commandsOf(costs: readonly Pick<Cost, "cause" | "command">[], tokenCommand: string): string {
  const steps = costs.toReversed().map(({ cause, command }) => `# ${cause}\n${command}\n`);
  return `${tokenCommand}\n${steps.join("")}`;
}
