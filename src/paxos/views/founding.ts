/** What a founding waits for, and the way on, for operators (PROTOCOL §4.8). Changes nothing. */
import { fingerprintOf } from "../membership/restored.js";
import { currentConfiguration } from "../safety/log.js";
import { hasIdentity } from "../safety/peers.js";
import { FOUNDING_EPOCH } from "../terms/configuration.js";
import type { Address } from "../terms/ids.js";
import type { ReplicaState } from "../terms/state.js";
import { refusalText, remedyText } from "./absence.js";
import { differencesOf } from "./explain.js";

/** A server waits for the Hellos of `awaited` before it has an identity, and after that until they have Genesis on disk. */
export function foundingSentence(state: ReplicaState, awaited: readonly Address[]): string {
  if (!hasIdentity(state) && fingerprintOf(state.durable) === undefined && state.options.foundingWaitMs === Number.POSITIVE_INFINITY) {
    return (
      "This server's disk is empty, and its founded_file says that its cluster exists. It waits for a member that has the data. " +
      "If none is left, restore a backup. To found a new, empty cluster, delete that file and restart, on every founder."
    );
  }
  if (awaited.length === 0) {
    return `The cluster is being founded.${callersText(state)}`;
  }
  const [total, done, wayOn] = hasIdentity(state)
    ? [currentConfiguration(state).roster.length, "joined it", wayOnAfterGenesis(state, awaited)]
    : [state.options.list.length, "said hello", wayOnBeforeGenesis(state, awaited)];
  return `The cluster is being founded: ${total - awaited.length} of ${total} servers have ${done}; waiting for ${awaited.join(", ")}. ${wayOn}`;
}

/** Why this founder does not serve; null if no other cluster claims its address. */
export function claimedText({ founding, options }: ReplicaState): string | null {
  const [claimant] = founding.claimants;
  return claimant === undefined
    ? null
    : `${claimant} belongs to another cluster, which has a member at ${options.address}. This server does not serve while it is called from ` +
        "there. If that cluster is obsolete, stop its servers. Otherwise this one was founded on disks that had lost their data: set the " +
        "data directory of each founder aside, and start it with an empty one. The writes that they acknowledged are only in those directories.";
}

function callersText({ founding }: ReplicaState): string {
  const open = [...founding.callers].flatMap(([address, { isCleared }]) => (isCleared ? [] : [address]));
  return open.length === 0
    ? ""
    : ` Another cluster calls this server, and has not said yet whether it is a member there. Check that it can reach ${open.join(", ")}.`;
}

function wayOnBeforeGenesis(state: ReplicaState, awaited: readonly Address[]): string {
  const differences = [...state.peers.values()].flatMap((peer) => differencesOf(state, peer));
  const how = fingerprintOf(state.durable) === undefined ? "restart" : "restore";
  const silent = awaited.filter((address) => state.peers.get(address)?.hello == null);
  const start = (which: string): string =>
    `Founding needs every listed server: start ${which}, or ${how} the others with a list that leaves them out.`;
  return [...(silent.length > 0 ? [adviceFor(state, silent, start)] : []), ...differences].join(" ");
}

/** `start` words the advice for those of `missing` that are not known to run. */
function adviceFor(state: ReplicaState, missing: readonly Address[], start: (which: string) => string): string {
  const refusals = missing.flatMap((address) => refusalText(state, address) ?? []);
  const stopped = missing.filter((address) => refusalText(state, address) === null);
  const which = refusals.length === 0 ? "the missing ones" : stopped.join(", ");
  return remedyText(state, stopped.length === 0 ? null : start(which), refusals);
}

function wayOnAfterGenesis(state: ReplicaState, awaited: readonly Address[]): string {
  const { roster, epoch } = currentConfiguration(state);
  const isAnyLeft = roster.some(({ address, replica }) => awaited.includes(address) && !state.founding.replaced.has(replica));
  if (isAnyLeft) {
    const emptied = "One that has lost its data directory, or has that of another cluster, starts with an empty one.";
    return adviceFor(state, awaited, (which) => `Start ${which}. ${emptied}`);
  }
  const again = epoch === FOUNDING_EPOCH ? "" : " restore the snapshot on each,";
  return `Too many founders have lost their disks, and the others hold no write. Stop all servers, empty their data directories,${again} and start them again.`;
}
