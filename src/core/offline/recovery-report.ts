/** The report that tells the operator what a forced recovery keeps and may lose. It must say nothing that it does not know. */

import { formatClusterId } from "../../paxos/terms/ids.ts";
import type { Recovery } from "./forced-recovery.ts";
import type { Merged } from "./merge.ts";

/** The lines, without ends. */
export function recoveryReport(
  { merged, clusterId, lineage, replica, warnings, skip, isSalvaged, hasUnusableDisk, state }: Recovery,
  to: string,
  address: string,
): readonly string[] {
  const { knowledge, last, decided } = merged;
  const revisions = skip.by > 0 ? `Revisions move forward by ${skip.by}, and the history is compacted.` : "Revisions and history are kept.";
  return [
    `Cluster ${formatClusterId(clusterId)}, lineage ${lineage.number}. Found:`,
    ...knowledge.map(
      (one) =>
        `  ${one.name}: replica ${one.replica} (${one.address ?? "a member no more"}), knows slots up to ${one.decided} to be decided, holds values up to slot ${one.highest}`,
    ),
    ...warnings.map((text) => `  ${text}`),
    `Kept: everything up to slot ${last}.`,
    ...(last > decided
      ? [`  Not known to be decided, and kept all the same: ${slots(decided + 1, last)}. Clients may not have been told of them.`]
      : []),
    ...beyondLines(merged),
    ...absentLines({ ...merged, canStart: merged.canStart && !hasUnusableDisk }, isSalvaged),
    ...(merged.absentQuorum || merged.lostLast !== null ? stateLines(state) : []),
    `To be made: ${to}, replica ${replica} at ${address}, the only voter of lineage ${lineage.number + 1}. ${revisions}`,
    ...(skip.warning === null ? [] : [skip.warning]),
    ...addressLines(merged, address),
    "After that the servers of the old lineage are turned away for ever. The directories read are not changed.",
  ];
}

/** Explains where servers started with an empty disk will look for the new server. */
function addressLines({ configuration: { roster } }: Merged, address: string): readonly string[] {
  return roster.some((entry) => entry.address === address)
    ? []
    : [
        `  No member was at ${address}: servers with the old list do not find it. Add it to their lists, or take one of ${roster.map((entry) => entry.address).join(", ")}.`,
      ];
}

function slots(first: number, last: number): string {
  return first === last ? `slot ${first}` : `slots ${first} to ${last}`;
}

function beyondLines({ last, beyond }: Merged): readonly string[] {
  if (beyond === null) {
    return [];
  }
  const { first, last: highest, count } = beyond;
  const reason = first === last + 1 ? `the damage hides which value slot ${first} has` : `no directory holds the earlier slot ${last + 1}`;
  return [`Given up: ${count === 1 ? `the value of slot ${first}` : `${count} values of ${slots(first, highest)}`}, because ${reason}.`];
}

function absentLines({ absent, absentQuorum, canStart, last, lostLast }: Merged, isSalvaged: boolean): readonly string[] {
  const lost = isSalvaged ? "missing or damaged" : "missing";
  const names = absent.map((entry) => `replica ${entry.replica} (${entry.address})`).join(", ");
  const head = absent.length === 0 ? [] : [`${isSalvaged ? "Missing or damaged" : "Missing"}: ${names}.`];
  if (absentQuorum || lostLast !== null) {
    return [
      ...head,
      ...(lostLast === null ? [] : [`LOST: the writes of ${slots(last + 1, lostLast)}, which a damaged directory knows to be decided.`]),
      `MAY BE LOST: every write that was acknowledged after slot ${lostLast ?? last} and is only on the ${lost} disks. Nobody can tell whether there are any.`,
    ];
  }
  const reason = absent.length === 0 ? "No voter is missing among the directories" : "They are not a quorum";
  return [...head, `${reason}: nothing that was acknowledged is lost.`, ...(canStart ? [STARTING] : [])];
}

/** Among the lost writes may be those that shut somebody out. */
function stateLines({ revision, keys, hasAuthentication }: Recovery["state"]): readonly string[] {
  const access = hasAuthentication
    ? "Authentication is enabled in it. Users, passwords and rights that were revoked later return: check them before clients can connect."
    : "AUTHENTICATION IS DISABLED in it. If it was enabled later, enable it again before clients can connect.";
  return [`The state that is kept has ${keys} ${keys === 1 ? "key" : "keys"}, at revision ${revision}.`, `  ${access}`];
}

const STARTING = "A recovery may not be needed: these servers are a quorum and can simply be started, with their directories as they are.";
