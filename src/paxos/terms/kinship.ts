/**
 * Decides whether two servers belong to the same cluster and lineage; no other code compares these. A forced recovery starts a new lineage
 * (PROTOCOL §4.7). Two independent recoveries get the same number and differ only in their random parts. A server that is not `same` is
 * never counted, and is told why.
 */
import type { ClusterId, Lineage } from "./ids.ts";

/** The cluster and lineage that a message, a Hello or a data directory belongs to. */
export type Origin = { readonly clusterId: ClusterId; readonly lineage: Lineage };

/** How another server relates to us. older: it predates our recovery. newer: we predate its recovery. rival: recovered independently. */
export type Kinship = "same" | "otherCluster" | "older" | "newer" | "rival";

export function kinshipOf(own: Origin, other: Origin): Kinship {
  if (own.clusterId !== other.clusterId) {
    return "otherCluster";
  }
  if (own.lineage.number !== other.lineage.number) {
    return other.lineage.number < own.lineage.number ? "older" : "newer";
  }
  return own.lineage.random === other.lineage.random ? "same" : "rival";
}

const WIPE =
  "Stop it, set its data directory aside, and start it again with an empty one: it joins by itself. " +
  "After --force-new-cluster it needs join for that, or --initial-cluster-state existing. " +
  "If the cluster was recovered more than once independently, first decide which branch to keep.";

/** Explains why the server at `address` is turned away, and the remedy; null if it is not. `self` is our own address. */
export function kinshipText(kinship: Kinship, self: string, address: string): string | null {
  switch (kinship) {
    case "same":
      return null;
    case "older":
      return `${address} holds the state from before a forced recovery of this cluster: it is turned away. ${WIPE}`;
    case "newer":
      return `This server, ${self}, holds the state from before a forced recovery of this cluster: the others go on without it and turn it away. ${WIPE}`;
    case "rival":
      return (
        `${address} comes from another forced recovery of this cluster than this server, ${self}, made apart from it: the two never mix. ` +
        "Choose which one to keep; stop the servers of the other, set their data directories aside, and start them again with empty ones."
      );
    case "otherCluster":
      return `${address} belongs to another cluster: it is not counted. Check its data directory and the lists of replicas.`;
  }
}
