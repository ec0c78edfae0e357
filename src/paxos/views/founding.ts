/** What a founding waits for, and the way on, for operators (PROTOCOL §4.8). Changes nothing. */
import { CONNECTING } from "../../base/connecting.ts";
import { isCalledWithOtherSecret } from "../membership/hello-timing.ts";
import { fingerprintOf } from "../membership/restored.ts";
import { currentConfiguration } from "../safety/log.ts";
import { hasIdentity } from "../safety/peers.ts";
import { FOUNDING_EPOCH } from "../terms/configuration.ts";
import type { Address } from "../terms/ids.ts";
import type { ReplicaState } from "../terms/state.ts";
import { hasJustStarted, peersNow, refusalOf, remedyText, seemsDown } from "./absence.ts";
import { differencesOf, onlyJoins } from "./explain.ts";

/** For an empty server that only joins: what it does, and the way on. */
export const AWAITS_DATA = "It waits for a member that has the data.";
export const IF_NO_DATA = "If none is left, restore a backup.";

const OTHER_TOKEN = "A cluster with another cluster_token (--initial-cluster-token) calls it. To join that one, restart with its token.";

const OTHER_SECRET =
  "This server's disk is empty, and a server with another secret calls it, so it bootstraps no cluster. If it was a member and has lost " +
  "its secret too, replace its secret with a member's: it then joins them. If the caller is meant to join this server, give it this " +
  "server's secret. Otherwise stop the caller, whose address is in the log (peer-refused), or restart with founding_wait_ms 0.";

/** A server waits for the Hellos of `awaited` before it has an identity, and after that until they have Genesis on disk. */
export function foundingSentence(state: ReplicaState, awaited: readonly Address[]): string {
  const isEarly = hasJustStarted(state);
  if (!hasIdentity(state) && state.options.onlyJoins === true) {
    const wait = `This server's disk is empty, and its founded_file says that its cluster exists. ${AWAITS_DATA}`;
    const wayOn = `${IF_NO_DATA} To bootstrap a new, empty cluster, delete that file and restart, on every initial member.`;
    const other = state.founding.otherClusters.size > 0 ? ` ${OTHER_TOKEN}` : "";
    return isEarly ? wait : `${wait}${other} ${wayOn}`;
  }
  if (awaited.length === 0 && isCalledWithOtherSecret(state)) {
    return OTHER_SECRET;
  }
  if (awaited.length === 0) {
    return `The cluster is bootstrapping.${isEarly ? "" : callersText(state)}`;
  }
  const [total, done, wayOn] = hasIdentity(state)
    ? [currentConfiguration(state).roster.length, "joined it", wayOnAfterGenesis(state, awaited)]
    : [state.options.list.length, "said hello", wayOnBeforeGenesis(state, awaited)];
  const progress = `${total - awaited.length} of ${total} servers have ${done}; waiting for ${awaited.join(", ")}`;
  return isEarly && wayOn === "" ? CONNECTING : `The cluster is bootstrapping: ${progress}. ${wayOn}`.trim();
}

/** Why this founder does not serve; null if no other cluster claims its address. */
export function claimedText({ founding, options }: ReplicaState): string | null {
  const [claimant] = founding.claimants;
  return claimant === undefined
    ? null
    : `${claimant} belongs to another cluster, which has a member at ${options.address}. This server does not serve while it is called from ` +
        "there. If that cluster is obsolete, stop its servers. Otherwise this one was bootstrapped on disks that had lost their data: set the " +
        "data directory of each initial member aside, and start it with an empty one. The writes that they acknowledged are only in those directories.";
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
    `The bootstrap needs every listed server: start ${which}, or check the network. Or ${how} the others with a list that leaves them out, and add them later with --join.`;
  return [adviceFor(state, silent, start), ...differences, ...joinersText(state, awaited)].join(" ").trim();
}

/** Names those of `among` that only join. Beside a restored server they are wrong for being empty, which `differencesOf` says. */
function joinersText(state: ReplicaState, among: readonly Address[]): string[] {
  const joiners = peersNow(state).filter((peer) => among.includes(peer.address) && onlyJoins(peer));
  return joiners.length === 0 || fingerprintOf(state.durable) !== undefined
    ? []
    : [
        `An empty server with --initial-cluster-state existing, or whose founded_file exists, only joins: ${joiners.map(({ address }) => address).join(", ")}.`,
        "If the cluster exists, start a member that has the data, or restore a backup. To bootstrap a new, empty cluster, restart each without that state or file.",
      ];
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
    const left = roster.flatMap(({ address, replica }) => (state.founding.replaced.has(replica) ? [] : address));
    const start = adviceFor(state, awaited, (which) => `Start ${which}, or check the network. ${emptied}`);
    return [start, ...joinersText(state, left)].join(" ").trim();
  }
  const again = epoch === FOUNDING_EPOCH ? "" : " restore the snapshot on each,";
  return `Too many initial members have lost their disks, and the others hold no write. Stop all servers, empty their data directories,${again} and start them again.`;
}
