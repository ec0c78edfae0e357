/**
 * Keeps the members' labels in the roster, so that a member that is down still has a name and a client address (PROTOCOL §4.7).
 * Labels travel with entries that are proposed anyway. They must never cause a change of their own.
 */
import type { Configuration, RosterEntry } from "../terms/configuration.ts";
import type { Label } from "../terms/label.ts";
import type { ReplicaState } from "../terms/state.ts";

/** The label that this member last announced to us, otherwise the one in the roster. */
export function labelOf({ durable, options, peers }: ReplicaState, { address, diskId, label }: RosterEntry): Label | undefined {
  if (diskId === durable.diskId) {
    return options.label;
  }
  const hello = peers.get(address)?.hello;
  return hello?.diskId === diskId ? hello.label : label;
}

/** `configuration` with the newest labels that this server knows. */
export function withLabels(state: ReplicaState, configuration: Configuration): Configuration {
  const roster = configuration.roster.map((entry) => {
    const label = labelOf(state, entry);
    return label === undefined ? entry : { ...entry, label };
  });
  return { ...configuration, roster };
}
