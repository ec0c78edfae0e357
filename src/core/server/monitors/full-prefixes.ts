/** Finds the prefixes that are nearest to their quotas. That is their owners' problem, so it has no part in a server's health. */
import { partitionPoint } from "../../../base/arrays.ts";
import { quotedBytes } from "../../../base/byte-string.ts";
import { formatBytes, joined } from "../../../base/quantities.ts";
import { QUOTA_SHARE_HIGH, shareUsed } from "../../../base/quota-share.ts";
import { coversPrefix, type Ranges } from "../../kv/auth/ranges.ts";
import type { PrefixQuota } from "../../kv/kv-store.ts";

const NAMED_MAX = 3;

/** The `count` fullest quotas, the fullest first. It does not sort them all, which would hold up other calls. */
export function fullest(quotas: readonly PrefixQuota[], count: number): readonly PrefixQuota[] {
  const found: PrefixQuota[] = [];
  for (const quota of quotas) {
    const share = shareUsed(quota);
    const place = partitionPoint(found, (other) => shareUsed(other) >= share);
    if (place < count) {
      found.splice(place, 0, quota);
      found.splice(count);
    }
  }
  return found;
}

/** The warning for a caller who may read `readable`; empty if none of its prefixes is nearly full. */
export function prefixWarning(quotas: readonly PrefixQuota[], readable: Ranges): string {
  const high = quotas.filter((quota) => shareUsed(quota) >= QUOTA_SHARE_HIGH && coversPrefix(readable, quota.prefix));
  if (high.length === 0) {
    return "";
  }
  const named = fullest(high, NAMED_MAX).map(
    ({ prefix, usedBytes, limitBytes }) => `${quotedBytes(prefix)} (${formatBytes(usedBytes)} of ${formatBytes(limitBytes)})`,
  );
  const more = high.length > NAMED_MAX ? [`${high.length - NAMED_MAX} more`] : [];
  const list = joined([...named, ...more]);
  return `At ${QUOTA_SHARE_HIGH * 100} % of their quota or more: ${list}. Delete keys there, or raise the limit with \`synod quota set\`.`;
}
