/**
 * Finds out whether an archived state is of the running cluster's own past. The cluster's id does not tell: etcd derives it from its flags,
 * so a twin or a cluster that was set up anew has the same.
 */
import { pairsOf } from "../../../archive/read/pairs.ts";
import type { Caller } from "../../../client/calls/caller.ts";
import { hasCode } from "../../../client/checks.ts";
import { readPages } from "../../../client/store/reads.ts";
import type { KeyValue } from "../../../client/wire/etcd.ts";
import type { Span } from "../../../client/wire/keys.ts";
import type { Pair } from "../../../core/kv/model.ts";
import { isSame } from "../../../revert/differences.ts";
import { currentPages } from "../../../revert/plan.ts";
import { textOf } from "../../../terminal/output/text.ts";
import { CallerPort } from "../../revert/port.ts";
import type { Earlier } from "./plan.ts";

/** The keys of `span` as the archive has them at `revision`, which the cluster must have reached. */
export type Archived = { readonly state: Earlier; readonly span: Required<Span>; readonly revision: number };

export type Finding =
  /** The cluster still has that revision, and had these very keys. */
  | { readonly kind: "same" }
  /** The revision is compacted. `keys` were not written since, and are as archived. If there are none, nothing is known. */
  | { readonly kind: "compacted"; readonly keys: number }
  | { readonly kind: "differs"; readonly key: string };

export async function compareHistory(caller: Caller, archived: Archived): Promise<Finding> {
  try {
    return await compareAtRevision(caller, archived);
  } catch (error) {
    if (!hasCode(error, "compacted")) {
      throw error;
    }
    return await compareSurvivors(caller, archived);
  }
}

async function compareAtRevision(caller: Caller, { state, span, revision }: Archived): Promise<Finding> {
  const archived = pairsOf(state, span);
  for await (const { pairs } of readPages(caller, span, { at: revision })) {
    for (const own of pairs) {
      const key = archived.next().value?.key ?? own.key;
      if (!isIdentical(state.get(own.key), own)) {
        return { kind: "differs", key: textOf(own.key) };
      }
      if (Buffer.compare(key, own.key) !== 0) {
        return { kind: "differs", key: textOf(key) };
      }
    }
  }
  const surplus = archived.next().value?.key;
  return surplus === undefined ? { kind: "same" } : { kind: "differs", key: textOf(surplus) };
}

/** A key that was written since can show a difference, but counts as no proof: twins create the same keys in the same order. */
async function compareSurvivors(caller: Caller, { state, span, revision }: Archived): Promise<Finding> {
  let keys = 0;
  for await (const { pairs } of currentPages(new CallerPort(caller), span)) {
    for (const now of pairs.filter(({ createRevision }) => createRevision <= revision)) {
      const then = state.get(now.key);
      const isUnchanged = now.modRevision <= revision;
      if (!(isUnchanged ? isIdentical(then, now) : then?.createRevision === now.createRevision && then.version < now.version)) {
        return { kind: "differs", key: textOf(now.key) };
      }
      keys += Number(isUnchanged);
    }
  }
  return { kind: "compacted", keys };
}

function isIdentical(then: Pair | undefined, own: KeyValue): boolean {
  return (
    then?.modRevision === own.modRevision && then.createRevision === own.createRevision && then.version === own.version && isSame(then, own)
  );
}
