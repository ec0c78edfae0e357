/** What a founding waits for, and the way on, for operators (PROTOCOL §4.8). Changes nothing. */
import { CONNECTING } from "../../base/connecting.js";
import { fingerprintOf } from "../membership/restored.js";
import { currentConfiguration } from "../safety/log.js";
import { hasIdentity, hasOwnStore } from "../safety/peers.js";
import { FOUNDING_EPOCH } from "../terms/configuration.js";
import type { Address } from "../terms/ids.js";
import type { ReplicaState } from "../terms/state.js";
import { hasJustStarted, refusalOf, remedyText, seemsDown } from "./absence.js";
import { differencesOf } from "./explain.js";

/** A server waits for the Hellos of `awaited` before it has an identity, and after that until they have Genesis on disk. */
export function foundingSentence(state: ReplicaState, awaited: readonly Address[]): string {
  const isEarly = hasJustStarted(state);
  if (!hasIdentity(state) && fingerprintOf(state.durable) === undefined && state.options.foundingWaitMs === Number.POSITIVE_INFINITY) {
    const wait = "This server's disk is empty, and its founded_file says that its cluster exists. It waits for a member that has the data.";
    const wayOn = "If none is left, restore a backup. To found a new, empty cluster, delete that file and restart, on every founder.";
    return isEarly ? wait : `${wait} ${wayOn}`;
  }
  if (awaited.length === 0) {
    return `The cluster is being founded.${isEarly ? "" : callersText(state)}`;
  }
  const [total, done, wayOn] = hasIdentity(state)
    ? [currentConfiguration(state).roster.length, "joined it", wayOnAfterGenesis(state, awaited)]
    : [state.options.list.length, "said hello", wayOnBeforeGenesis(state, awaited)];
  const progress = `${total - awaited.length} of ${total} servers have ${done}; waiting for ${awaited.join(", ")}`;
  return isEarly && wayOn === "" ? CONNECTING : `The cluster is being founded: ${progress}. ${wayOn}`.trim();
}

/** Why this founder does not serve; null if no other cluster claims its address. */
export function claimedText(state: ReplicaState): string | null {
  const { founding, options } = state;
  const [claimant] = founding.claimants;
  if (claimant !== undefined && options.join.includes(claimant)) {
    return rivalText(state);
  }
  return claimant === undefined
    ? null
    : `${claimant} belongs to another cluster, which has a member at ${options.address}. This server does not serve while it is called from ` +
        "there. If that cluster is obsolete, stop its servers. Otherwise this one was founded on disks that had lost their data: set the " +
        "data directory of each founder aside, and start it with an empty one. The writes that they acknowledged are only in those directories.";
}

function rivalText(state: ReplicaState): string {
  const rival = [...state.peers.values()].find((peer) => state.founding.claimants.has(peer.address) && hasOwnStore(state, peer));
  if (rival !== undefined) {
    return (
      `This server and ${rival.address}, which its settings list, each have a store of their own, so it does not serve. Stop the one whose ` +
      "data may go, set its data directory aside, and start it with an empty one and with --join to the other. If they are meant to be two " +
      "stores, restart this one without the other in its list."
    );
  }
  const refusals = state.options.join.map((address) => refusalOf(state, address));
  const reasons = remedyText(state, null, refusals);
  return reasons === "" ? CONNECTING : `This server does not serve while a listed one may have a store of its own. ${reasons}`;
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
    `Founding needs every listed server: start ${which}, or ${how} the others with a list that leaves them out, and add them later with --join.`;
  return [adviceFor(state, silent, start), ...differences].join(" ").trim();
}

/** `start` words the advice for those of `missing` that seem to be down. */
function adviceFor(state: ReplicaState, missing: readonly Address[], start: (which: string) => string): string {
  const refusals = missing.map((address) => refusalOf(state, address));
  const stopped = missing.filter((address) => seemsDown(state, address));
  return remedyText(state, stopped.length === 0 ? null : start(stopped.join(", ")), refusals);
}

function wayOnAfterGenesis(state: ReplicaState, awaited: readonly Address[]): string {
  const { roster, epoch } = currentConfiguration(state);
  const isAnyLeft = roster.some(({ address, replica }) => awaited.includes(address) && !state.founding.replaced.has(replica));
  if (isAnyLeft) {
    const emptied = "If a server's data is lost or foreign, give it an empty directory.";
    return adviceFor(state, awaited, (which) => `Start ${which}. ${emptied}`);
  }
  const again = epoch === FOUNDING_EPOCH ? "" : " restore the snapshot on each,";
  return `Too many founders have lost their disks, and the others hold no write. Stop all servers, empty their data directories,${again} and start them again.`;
}
