/** Refuses a state that is not of the running cluster's past, and says how far that could be checked. */

import { counted } from "../../base/quantities.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { KV } from "../../client/wire/etcd.ts";
import { badArgument, CliError } from "../../terminal/errors.ts";
import { warn } from "../../terminal/output/print.ts";
import { printable } from "../../terminal/output/text.ts";
import { type Archived, compareHistory } from "./revert/history.ts";
import type { Earlier } from "./revert/plan.ts";
import { newClusterHint } from "./revert-checks.ts";

/** The end of the archived history that the state belongs to. */
type Later = { readonly revision: number; readonly read: (revision: number) => Promise<Earlier> };

/** Resolves to the lines for the plan. Rejects with a `CliError` if the histories differ, or cannot be compared. */
export async function checkHistory(caller: Caller, archived: Archived, later: Later): Promise<readonly string[]> {
  const { header } = await caller.read(KV.range, { key: archived.span.key, countOnly: true });
  const compare = async (one: Archived): Promise<string | undefined> => {
    const finding = await compareHistory(caller, one);
    if (finding.kind === "differs") {
      const difference = `at revision ${one.revision}, they differ in the key '${printable(finding.key)}'`;
      throw badArgument(`the archive has this cluster's id, but another history: ${difference}`, newClusterHint(header.clusterId));
    }
    if (finding.kind === "same") {
      return `The cluster agrees with the archive on these keys at revision ${one.revision}.`;
    }
    return finding.keys > 0
      ? `The cluster has compacted revision ${one.revision}. It agrees with the archive on the ${counted(finding.keys, "key")} not written since.`
      : undefined;
  };
  let line = await compare(archived);
  // The mistake may have hit every key. What the archive has of the time after it can still be compared.
  const revision = Math.min(later.revision, header.revision);
  if (line === undefined && revision > archived.revision) {
    const state = await later.read(revision).catch(passOverDamage);
    line = state && (await compare({ ...archived, revision, state }));
  }
  if (line === undefined) {
    throw badArgument(
      `only an id says that this archive is the cluster's own, and two clusters can share one: the cluster has compacted revision ${archived.revision}, and none of these keys is unchanged since`,
      newClusterHint(header.clusterId),
    );
  }
  return [line];
}

/** The revert itself needs nothing of the archive after its revision. */
function passOverDamage(error: unknown): undefined {
  if (!(error instanceof CliError)) {
    throw error;
  }
  warn(`The archive's later revisions cannot be read: ${error.message}`);
}
