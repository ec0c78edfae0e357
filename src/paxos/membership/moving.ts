/** A member whose address in the roster is not the one that it runs at (PROTOCOL §4.7). */

import { currentConfiguration } from "../safety/log.ts";
import { propose } from "../safety/proposer.ts";
import { configurationBatch } from "../terms/batch.ts";
import { rosterEntry } from "../terms/configuration.ts";
import { notice, type Outbox } from "../terms/outbox.ts";
import { NEVER, type ReplicaState } from "../terms/state.ts";
import { applyChange } from "./change.ts";
import { mayChange } from "./fitness.ts";
import { withLabels } from "./labels.ts";

/**
 * The only member of a cluster records the address that it was started at. It does so before any other change, so that an operator's
 * move is not undone while the server still runs at its old address. Any other member says why it does not vote.
 */
export function tickMoving(state: ReplicaState, out: Outbox): void {
  const configuration = currentConfiguration(state);
  const { replica } = state.durable;
  const { address } = state.options;
  const listed = rosterEntry(configuration, replica)?.address ?? address;
  if (listed === address) {
    return;
  }
  if (configuration.roster.length > 1) {
    const text = `This server runs at ${address}, but the members know it at ${listed}, so it does not vote.`;
    const remedy = `Start it at ${listed}, or give it this address with \`synod member update\`.`;
    notice(state, out, "warn", "moved", `${text} ${remedy} If ${listed} is its name, it votes once DNS is right.`);
  } else if (state.membership.changedAt === NEVER && mayChange(state)) {
    const result = applyChange(configuration, { kind: "move", replica, address }, replica);
    if (result.kind === "next") {
      notice(state, out, "info", "moved", `This server, the only member, has moved from ${listed} to ${address}.`);
      propose(state, out, configurationBatch(withLabels(state, result.configuration)));
    }
  }
}
