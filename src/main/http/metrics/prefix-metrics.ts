/** The metrics of the quotas of prefixes. Everybody may read metrics, so a quota goes by its rank unless the operator allows names. */
import { quotedBytes } from "../../../base/byte-string.ts";
import type { PrefixQuota } from "../../../core/kv/kv-store.ts";
import { fullest } from "../../../core/server/monitors/full-prefixes.ts";
import { gauge, type Labels } from "./family.ts";
import { linesOf, textOf } from "./text-format.ts";

const RANKS_MAX = 100;
const PART_LINES = 32;
const METRICS = [
  ["synod_prefix_used_bytes", "usedBytes", `Bytes under a quota, by \`prefix\`, or by \`rank\` for the ${RANKS_MAX} fullest.`],
  ["synod_prefix_quota_bytes", "limitBytes", "Limit of synod_prefix_used_bytes."],
] as const;

export function rankedQuotas(all: readonly PrefixQuota[]): Generator<string, void> {
  return partsOf(fullest(all, RANKS_MAX), (_, index) => ({ rank: String(index + 1) }));
}

/** The list is copied, because it may change between two parts, and a series must not come twice. */
export function namedQuotas(all: readonly PrefixQuota[]): Generator<string, void> {
  return partsOf([...all], ({ prefix }) => ({ prefix: quotedBytes(prefix).slice(1, -1) }));
}

function* partsOf(quotas: readonly PrefixQuota[], labelsOf: (quota: PrefixQuota, index: number) => Labels): Generator<string, void> {
  for (const [name, field, help] of METRICS) {
    yield `\n${textOf(gauge(name, help, []))}`;
    for (let from = 0; from < quotas.length; from += PART_LINES) {
      const part = quotas.slice(from, from + PART_LINES);
      yield part.map((quota, index) => linesOf(name, { labels: labelsOf(quota, from + index), value: quota[field] })).join("");
    }
  }
}
