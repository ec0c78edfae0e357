/** The faults as a script, for people who want to do the same by hand, or on a cluster of their own. */
import type { Cost } from "../../../src/api/gen/trial_pb.ts";

const TOKEN_LINE = "TOKEN=  # what follows #token= in the address that synod up prints";

/** The oldest first, as they were done. */
export function commandsOf(costs: readonly Pick<Cost, "cause" | "commands">[]): string {
  const lines = costs.toReversed().flatMap(({ cause, commands }) => [`# ${cause}`, ...commands]);
  return [...(lines.some((line) => line.includes("$TOKEN")) ? [TOKEN_LINE] : []), ...lines, ""].join("\n");
}
