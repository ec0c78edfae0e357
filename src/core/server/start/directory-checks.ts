/** Compares a data directory with the settings that a server is started with. */

import { isSameAddress, lowestAddress } from "../../../base/address.ts";
import { fingerprintOf } from "../../../paxos/membership/restored.ts";
import type { Configuration } from "../../../paxos/terms/configuration.ts";
import type { Durable } from "../../../paxos/terms/record.ts";
import { StorageFailure } from "../../storage/storage-failure.ts";
import type { ServerConfig } from "../terms/config.ts";

/** The settings, with each IPv6 address in the form that the cluster has for it. */
export function withSpellings(config: ServerConfig, durable: Durable): ServerConfig {
  const known: readonly string[] = newestConfiguration(durable)?.roster.map(({ address }) => address) ?? [];
  const spelled = (given: string): string => (known.includes(given) ? given : (known.find((one) => isSameAddress(one, given)) ?? given));
  return { ...config, paxosAddress: spelled(config.paxosAddress), replicas: [...new Set(config.replicas.map(spelled))] };
}

/** The settings, with the founders that a restored directory names. As in etcd they beat the settings' list, if the restore had one. */
export function withFounders(config: ServerConfig, durable: Durable): ServerConfig {
  if (fingerprintOf(durable) === undefined) {
    return config;
  }
  const roster = durable.trimmedConfiguration?.roster ?? [];
  const listed = [...new Set([...config.replicas, ...config.join])];
  const isAlone = namesItsMembers(durable, config);
  const replicas = roster.length > 1 ? roster.map(({ address }) => address) : isAlone ? [config.paxosAddress] : listed;
  const others = listed.filter((address) => !replicas.includes(address));
  const warnings =
    others.length > 0
      ? [`the settings list ${others.join(", ")}, but the restored cluster bootstraps without them: correct replica or join`]
      : [];
  return { ...config, replicas, join: [], onlyJoins: false, warnings: [...config.warnings, ...warnings] };
}

/** False for a directory that was restored without a list, and so takes its founders from the settings. */
export function namesItsMembers(durable: Durable, { forceNewCluster }: ServerConfig): boolean {
  const roster = durable.trimmedConfiguration?.roster ?? [];
  return fingerprintOf(durable) === undefined || roster.length > 1 || roster[0]?.label !== undefined || forceNewCluster === "true";
}

/** Throws a StorageFailure if the directory belongs to another server, or cannot belong to the cluster that the settings describe. */
export function checkDirectory(durable: Durable, config: ServerConfig): void {
  const owner = ownerOf(durable);
  const { paxosAddress, dataDir, replicas, join } = config;
  if (owner !== null && owner !== paxosAddress && !mayHaveMoved(durable, config)) {
    throw new StorageFailure("foreign", `this directory belongs to the server ${owner}, not to ${paxosAddress}`, {
      path: dataDir,
      remedy: `Start it with my_paxos '${owner}', or give this server a data_dir of its own. docs/operate/members.md says how a server moves.`,
    });
  }
  // Each copy of such a directory would be a cluster of its own, and accept writes.
  if (owner !== null && replicas.length + join.length > 1 && wasAlwaysAlone(durable) && !awaitsMembers(durable, config)) {
    throw new StorageFailure("foreign", "this directory holds a cluster of one server, but the settings list other servers", {
      path: dataDir,
      remedy: `To keep its data, list only this server in replica (or --initial-cluster) until another has joined. Start the others empty, with join (or --initial-cluster-state existing). To restore a backup on every server, use \`synod restore --config\` or \`synod snapshot restore\`. To start afresh without that data, delete ${dataDir}.`,
    });
  }
}

/** Whether a lone founder has the settings of a cluster that has grown, as from a template. For the label, see `isFounder`. */
export function awaitsMembers(durable: Durable, { join, peerUrls }: ServerConfig): boolean {
  // A copy that advertises no URL takes the address of its original, and so finds its own among the others.
  const isCopy = join.includes(lowestAddress(peerUrls.slice(0, 1)) ?? "");
  if (join.length === 0 || isCopy) {
    return false;
  }
  const first = newestConfiguration(durable)?.roster[0];
  return first?.label !== undefined && first.diskId === durable.diskId && wasAlwaysAlone(durable);
}

/** A member that was down during its move does not know of it. But another member's address is a sign of a wrong directory. */
function mayHaveMoved(durable: Durable, config: ServerConfig): boolean {
  const { paxosAddress, replicas, join } = config;
  if (fingerprintOf(durable) !== undefined) {
    return durable.trimmedConfiguration?.roster.length === 1;
  }
  const newest = newestConfiguration(durable);
  if (newest === undefined) {
    return false;
  }
  const isMeantAlone = replicas.length + join.length === 1 || config.forceNewCluster === "true";
  return newest.roster.length === 1 ? isMeantAlone : newest.roster.every(({ address }) => address !== paxosAddress);
}

/** Searches every configuration on the disk, since a server that joined or was recovered is not in the first, nor a removed one in the last. */
export function ownerOf(durable: Durable): string | null {
  const members = configurationsOf(durable).flatMap(({ roster }) => roster);
  return members.findLast(({ diskId }) => diskId === durable.diskId)?.address ?? null;
}

/** The members as far as this disk knows; undefined for an empty one. The entry may not be decided yet. */
export function newestConfiguration(durable: Durable): Configuration | undefined {
  return configurationsOf(durable).at(-1);
}

/** Whether the cluster's first configuration has one member, and it has never had another. */
function wasAlwaysAlone(durable: Durable): boolean {
  const isFirstOfOne = ({ prevEpoch, roster }: Configuration): boolean => prevEpoch === 0 && roster.length === 1;
  return fingerprintOf(durable) === undefined && configurationsOf(durable).every(isFirstOfOne);
}

/** Oldest first. */
function configurationsOf({ trimmedConfiguration, snapshot, learned, accepted }: Durable): readonly Configuration[] {
  const batches = [...learned.values(), ...[...accepted.values()].map(({ batch }) => batch)];
  const logged = batches.flatMap((batch) => (batch.kind === "configuration" ? [batch.configuration] : []));
  const all = [trimmedConfiguration, snapshot?.configuration, ...logged].flatMap((configuration) => configuration ?? []);
  return all.sort((a, b) => a.epoch - b.epoch);
}
