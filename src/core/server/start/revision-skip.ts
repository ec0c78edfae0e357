/**
 * Where revisions go on after a restore or a recovery. They must lie above all that earlier clusters gave out, also those that were
 * restored from the same file, or on another machine. Only the clock knows of these, so a cluster starts at the revision that it shows.
 */

import { type Batch, commandsBatch } from "../../../paxos/terms/batch.ts";
import { NO_SESSION } from "../../kv/model.ts";
import { BatchBuilder } from "../../kv/operations/batch.ts";
import { encodeCommand, SKIP_REVISIONS_MAX } from "../../kv/operations/command.ts";

/** The clock shows revision 0 at the start of 2025. Never change these two: clusters of earlier versions rely on them. */
const ORIGIN_MS = 1_735_689_600_000;
/** More than a cluster writes in the long run, so that none overtakes the clock. Revisions stay safe integers for a thousand years. */
const REVISIONS_A_MILLI = 250;
/** A later time is a mistake, and would leave too few safe integers. */
export const CLOCK_REVISION_MAX = 2 ** 52;

/** The step where the clock is wrong. */
export const REVISIONS_SKIPPED = 1_000_000_000;

/** `warning`: for the operator, if the clock was not used. */
export type RevisionSkip = { readonly by: number; readonly warning: string | null };

/** How far to move `revision`. A least step would put a cluster ahead of the clock, so there is none. `bump` is the operator's step. */
export function revisionSkip(wallMillis: number, revision: number, bump?: number): RevisionSkip {
  if (bump !== undefined) {
    return { by: bump, warning: repeatWarning(revision + bump) };
  }
  const shown = (wallMillis - ORIGIN_MS) * REVISIONS_A_MILLI;
  const by = shown > 0 && shown <= CLOCK_REVISION_MAX ? shown - revision : 0;
  const warning =
    "This machine's clock is wrong, or that of an earlier restore was. If these data were restored or recovered before, revisions " +
    "may repeat: set the clock and run the command again, or restart the clients that watch.";
  return by > 0 ? { by, warning: null } : { by: REVISIONS_SKIPPED, warning };
}

/** For a cluster that goes on at `revision`, which the clock has not chosen. */
export function repeatWarning(revision: number): string {
  return `If an earlier cluster has gone beyond revision ${revision}, revisions and fencing tokens repeat.`;
}

/** The log entry that moves revisions forward and compacts the history. */
export function skipRevisions({ by }: Pick<RevisionSkip, "by">): Batch {
  const builder = new BatchBuilder();
  for (let left = by; left > 0; left -= SKIP_REVISIONS_MAX) {
    builder.add(NO_SESSION, 0, 0, encodeCommand({ kind: "skipRevisions", by: Math.min(left, SKIP_REVISIONS_MAX) }));
  }
  return commandsBatch(builder.finish());
}
