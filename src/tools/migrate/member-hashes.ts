/**
 * Compares the hash of this member with those of the others, as etcd's own checks for corruption do. Those may run only hours after the
 * move, and then stop all writes.
 */
import type { Caller } from "../../client/calls/caller.ts";
import { hasCode } from "../../client/checks.ts";
import { StoreError } from "../../client/error.ts";
import { Upkeep } from "../../connect/wire.ts";
import { revisionOf } from "../../mirror/inventory.ts";
import { refusal } from "../../terminal/errors.ts";
import { printable } from "../../terminal/output/text.ts";
import { reach, type Source } from "./cluster.ts";
import type { Peer } from "./task.ts";

/** Two hashes can be compared only if they cover the same `revisions`. */
type Hash = { readonly hash: number; readonly revisions: string };
type Outcome = "equal" | "different" | "unknown";

/** Throws if a member has another hash. Gives sentences that say which members were compared, and which were not. */
export async function compareMemberHashes(source: Source): Promise<readonly string[]> {
  const { caller, roster } = source;
  const others = roster.peers.filter((peer) => peer !== roster.own);
  if (others.length === 0) {
    return [];
  }
  const revision = await revisionOf(caller, "");
  const own = await hashAt(caller, revision);
  const compareWith = async (peer: Peer): Promise<Outcome> => {
    await using other = await reach(source, peer);
    const theirs = other && (await hashAt(other, revision));
    if (own === undefined || theirs?.revisions !== own.revisions) {
      return "unknown";
    }
    return theirs.hash === own.hash ? "equal" : "different";
  };
  const outcomes = await Promise.all(others.map(compareWith));
  const namesOf = (outcome: Outcome): string =>
    others.flatMap(({ name }, at) => (outcomes[at] === outcome ? printable(name) : [])).join(", ");
  if (outcomes.includes("different")) {
    throw refusal(
      `this member has another hash than ${namesOf("different")} at revision ${revision}`,
      "etcdctl endpoint hashkv --cluster\nthen remove the member that differs from the others, and add it again with an empty data directory",
    );
  }
  const unknown = `Not compared: the hash of ${namesOf("unknown")}. A member gave none, or compacted meanwhile. See that all of them run.`;
  return [
    ...(outcomes.includes("equal") ? [`This member has the same hash as ${namesOf("equal")}.`] : []),
    ...(outcomes.includes("unknown") ? [unknown] : []),
  ];
}

/** Undefined if the member gives none. */
async function hashAt(caller: Caller, revision: number): Promise<Hash | undefined> {
  try {
    const { hash, compactRevision, header } = await caller.read(Upkeep.hashKv, { revision });
    return { hash, revisions: `${compactRevision} to ${revision || header.revision}` };
  } catch (error) {
    // Older releases of etcd hash the revision of their last compaction only as the newest one, which is asked for by 0.
    if (hasCode(error, "compacted") && revision > 0) {
      return await hashAt(caller, 0);
    }
    return error instanceof StoreError ? undefined : Promise.reject(error);
  }
}
