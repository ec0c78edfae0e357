/**
 * Members restore a snapshot at different times, so none of them can take the new revision from its clock. A restore only marks the disk,
 * and the revisions jump when the cluster is founded, by the founder's clock (PROTOCOL §4.8).
 */
import { ByteWriter } from "../../../base/bytes.ts";
import { chainHash, type Hash64, hashBytes } from "../../../base/hash64.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import { fingerprintOf } from "../../../paxos/membership/restored.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import type { Durable } from "../../../paxos/terms/record.ts";
import type { Jump } from "../../../paxos/terms/state.ts";
import { CLOCK_REVISION_MAX, revisionSkip, skipRevisions } from "./revision-skip.ts";

/** The chain of a restored snapshot. It depends only on the state, and on whether a jump is due: that is the mark. */
export function restoredChain({ index, stateHash }: Pick<SnapshotMeta, "index" | "stateHash">, revision: number, jumps: boolean): Hash64 {
  const place = new ByteWriter().u64(index).u64(revision);
  return chainHash(stateHash, hashBytes((jumps ? place.boolean(true) : place).finish()));
}

/** The jump that a disk at `revision` is marked for; undefined if there is none. `wallMillis` is the time of the server's start. */
export function jumpOf(durable: Durable, revision: number, wallMillis: number): Jump | undefined {
  if (durable.snapshot === null || fingerprintOf(durable) !== restoredChain(durable.snapshot, revision, true)) {
    return undefined;
  }
  return {
    stepAfter: (elapsed) => BigInt(revisionSkip(wallMillis + Math.floor(elapsed / MICROS_A_MILLI), revision).by),
    // The step comes in a message, and no message may end a server.
    batchOf: (step) => skipRevisions({ by: Math.min(Number(step), CLOCK_REVISION_MAX) }),
  };
}
