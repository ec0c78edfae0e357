/** Refuses a revert that is probably not what its user means. Each check throws a `CliError` with status 128. */

import { namesCluster } from "../../archive/format/names.ts";
import { doubtMsOf } from "../../archive/read/doubt.ts";
import type { Point } from "../../archive/read/point.ts";
import type { ArchiveReader } from "../../archive/read/reader.ts";
import { formatDuration } from "../../base/quantities.ts";
import { badArgument } from "../../terminal/errors.ts";
import { type Flags, isSet } from "../../terminal/flags.ts";
import { pointFlag } from "./options.ts";

type Header = { readonly clusterId: bigint; readonly revision: number };

/** An empty prefix is more often an unset variable than a wish. */
export function checkArguments(prefix: string, flags: Flags): void {
  if (prefix === "" && !isSet(flags, "all")) {
    throw badArgument("the prefix is missing or empty", "a prefix such as app/, or --all for every key of the store");
  }
  if (prefix !== "" && isSet(flags, "all")) {
    throw badArgument("a prefix and --all are both given", "only one of them");
  }
  if (pointFlag(flags) === undefined) {
    throw badArgument("--at or --rev is missing", "synod archive changes URL PREFIX --since '1h ago'\nshows the revision of a mistake");
  }
}

/** etcd derives its id from its flags, so a cluster that was set up anew may have the old id. Its revision may still give it away. */
export function checkCluster(point: Pick<Point, "clusterId" | "revision">, header: Header, named: string | undefined): void {
  const id = hexOf(header.clusterId);
  const problem =
    id !== point.clusterId
      ? `that state is of the cluster ${point.clusterId}, but this is the cluster ${id}`
      : `that state has revision ${point.revision}, but this cluster is only at ${header.revision}`;
  const isOwn = id === point.clusterId && point.revision <= header.revision;
  if (!isOwn && !isNamed(header.clusterId, named)) {
    throw badArgument(problem, newClusterHint(header.clusterId));
  }
}

/** Whether --new-cluster names this id, in hex or decimal. */
export function isNamed(clusterId: bigint, named: string | undefined): boolean {
  return namesCluster(named, hexOf(clusterId));
}

export function newClusterHint(clusterId: bigint): string {
  return `--new-cluster ${hexOf(clusterId)}\nif this cluster is that one, was restored from it, or is meant to get its keys`;
}

function hexOf(clusterId: bigint): string {
  return clusterId.toString(16).padStart(16, "0");
}

/** A time at which the archiver was down gives the state from before that, and the revert would undo the good writes in between. */
export async function checkDoubt(archive: ArchiveReader, point: Point, prefix: Uint8Array): Promise<void> {
  const { revision } = point;
  const doubtMs = await doubtMsOf(archive, point, prefix);
  if (doubtMs > 0) {
    const lack = Number.isFinite(doubtMs) ? `the writes of the ${formatDuration(doubtMs)} before` : "earlier writes";
    throw badArgument(
      `no archiver is known to have kept up at that time, so revision ${revision} may lack ${lack}`,
      `--rev ${revision} in place of --at, to undo those too\nor a later revision, which synod archive changes shows`,
    );
  }
}
