/** The voters that a trace is counted by. They change as servers fail, so a trace keeps those of its own time. */
import { canShrink } from "../../../base/shrinking.ts";
import { type Slot, UNASSIGNED } from "../../../paxos/terms/ids.ts";
import type { ReplicaState } from "../../../paxos/terms/state.ts";
import type { Electorate } from "./moment.ts";

export const UNKNOWN_ELECTORATE: Electorate = { voters: [], tieBreak: UNASSIGNED };

/** The voters of `slot`. They are unknown once the log is trimmed past their configuration. */
export function electorateAt({ configurations, options }: Pick<ReplicaState, "configurations" | "options">, slot: Slot): Electorate {
  const configuration = configurations.findLast(({ from }) => from <= slot)?.configuration;
  if (configuration === undefined) {
    return UNKNOWN_ELECTORATE;
  }
  const { voters, tieBreak } = configuration;
  const hasTies = voters.length % 2 === 0 && canShrink(options, voters.length);
  return { voters, tieBreak: hasTies ? tieBreak : UNASSIGNED };
}
