/** The part of a server's configuration that the protocol core needs. */

import { canonicalOf } from "../../base/address.ts";
import { type Build, LEVEL_MAX } from "../../base/levels.ts";
import type { ReplicaOptions } from "../../paxos/replica.ts";
import { address } from "../../paxos/terms/ids.ts";
import { isTakeOver } from "./lease/take-over.ts";
import type { ServerConfig } from "./terms/config.ts";

/** The build that a server announces. */
export function buildOf({ version, levelMax = LEVEL_MAX, maxMemoryBytes }: ServerConfig): Build {
  return { version, levelMax, memoryBytes: maxMemoryBytes };
}

/** The client address as its URL spells it: a certificate for localhost may lack 127.0.0.1. */
function listedAddress({ clientAddress, clientUrls }: ServerConfig): string {
  const written = clientUrls.map((url) => url.replace(/^https?:\/\/|\/$/g, ""));
  return written.find((address) => canonicalOf(address) === clientAddress) ?? clientAddress;
}

/** The options of a replica that draws from `seed`. */
export function replicaOptions(config: ServerConfig, seed: number): ReplicaOptions {
  return {
    address: address(config.paxosAddress),
    label: { name: config.name, clientAddress: listedAddress(config) },
    build: buildOf(config),
    levelServing: config.levelServing,
    list: config.replicas.map(address),
    seed,
    isVital: isTakeOver,
    pingMs: config.pingMs,
    grantMs: config.grantMs,
    suspectMs: config.suspectMs,
    windowSlots: config.windowSlots,
    windowBytes: config.windowBytes,
    keepSlots: config.keepSlots,
    keepBytes: config.keepBytes,
    quorum: config.quorum,
    removeAfterMs: config.removeAfterMs,
    stableMs: config.stableMs,
    minVoters: config.minVoters,
    priority: config.coordinatorPriority,
    join: config.join.map(address),
    electable: config.electable,
    foundingWaitMs: config.foundingWaitMs,
    token: config.clusterToken,
    otherClusters: config.otherClusters,
    onlyJoins: config.onlyJoins === true,
  };
}
