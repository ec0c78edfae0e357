/** The faults as a script that causes them again. */
import type { Cost } from "../../../src/api/gen/trial_pb.ts";
import { shellWord } from "../../../src/base/shell-word.ts";

/** The oldest first, as they were done. */
export function commandsOf(costs: readonly Pick<Cost, "cause" | "command">[], token: string): string {
  const steps = costs.toReversed().map(({ cause, command }) => `# ${cause}\n${command}\n`);
  return `TOKEN=${shellWord(token)}\n${steps.join("")}`;
}
