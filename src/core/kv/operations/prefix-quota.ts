/**
 * The rules of the quotas of prefixes (PROTOCOL §5.2). Each treats the writes to its keys as the store's quota treats all writes, with a
 * reserve of its own. A refusal changes nothing, so it raises no alarm.
 */
import { checkRange } from "../auth/rights.ts";
import { type KvError, kvError } from "../error.ts";
import { PREFIX_QUOTAS_MAX, VERSION_OVERHEAD_BYTES } from "../limits.ts";
import { prefixEnd, revision } from "../model.ts";
import type { QuotaEntry } from "../versions/prefix-quotas.ts";
import { type ApplyContext, refusal } from "./context.ts";
import { isBeyond, isSmallStep, type Write } from "./growth.ts";
import type { Reply } from "./reply.ts";

/** What decides whether there is room for a command's writes. */
export type Space = Pick<ApplyContext, "mvcc" | "quota" | "rules" | "auth" | "caller">;

/**
 * Sets a quota, or removes it if there is no limit. A change makes no event, so it raises the auth revision, as a change of a role does:
 * by that, archivers and mirrors notice it.
 */
export function applyPrefixQuota({ mvcc, auth, budget }: ApplyContext, prefix: Uint8Array, limitBytes: number | undefined): Reply {
  const { quotas } = mvcc;
  const limitBefore = quotas.get(prefix)?.limitBytes;
  const done = { kind: "quotaSet", revision: revision(mvcc.visibleRevision) } as const;
  if (limitBytes === limitBefore) {
    return done;
  }
  if (limitBytes === undefined) {
    quotas.remove(prefix);
  } else if (quotas.all.length < PREFIX_QUOTAS_MAX || limitBefore !== undefined) {
    budget.left -= quotas.set(prefix, limitBytes);
  } else {
    return refusal(mvcc, kvError("too-many-quotas"));
  }
  auth.revision++;
  return done;
}

/** Admits or refuses all writes of one command together. Prefixes come first, so that a write beyond its own quota never makes the store full. */
export function admitWrites(space: Space, writes: readonly Write[]): KvError | undefined {
  for (const [prefixQuota, own] of space.mvcc.quotas.all.length === 0 ? [] : byTightQuota(space, writes)) {
    const growth = space.quota.growthOf(own);
    const { prefix, limitBytes, usedBytes, excessBytes } = prefixQuota;
    // A limit may be set far below the use. Workers and locks then have their reserve above that use, or no queue there could drain.
    if (isBeyond(limitBytes + (isSmallStep(growth) ? excessBytes : 0), usedBytes, growth)) {
      return shownTo(space, { ...kvError("prefix-full", limitBytes, usedBytes + growth.bytes), prefix });
    }
  }
  return space.quota.admitWrites(writes, space.rules);
}

/** The quotas that the writes may exceed, each with the writes to its keys. The others need no search for the versions that are replaced. */
function byTightQuota({ mvcc }: Space, writes: readonly Write[]): ReadonlyMap<QuotaEntry, readonly Write[]> {
  const added = writes.reduce(
    (sum, write) => sum + (write.kind === "put" ? write.key.length + write.value.length + VERSION_OVERHEAD_BYTES : 0),
    0,
  );
  const groups = new Map<QuotaEntry, Write[]>();
  for (const write of writes) {
    for (let entry = mvcc.quotas.find(write.key, 0, write.key.length); entry !== undefined; entry = entry.parent) {
      if (entry.usedBytes + added > entry.limitBytes) {
        groups.getOrInsertComputed(entry, () => []).push(write);
      }
    }
  }
  return groups;
}

/** A full prefix and its figures tell of other people's keys, so only a caller who may read them all learns them. */
export function shownTo({ auth, caller }: Space, error: KvError): KvError {
  const { prefix } = error;
  const isSecret = prefix !== undefined && checkRange(auth, caller, "read", { key: prefix, rangeEnd: prefixEnd(prefix) }) !== undefined;
  return isSecret ? kvError(error.kind) : error;
}
