/** The table of quotas, for `synod quota` and `synod du`. */
import { formatBytes } from "../../base/quantities.ts";
import { shareUsed } from "../../base/quota-share.ts";
import type { PrefixQuota } from "../../core/kv/kv-store.ts";
import { renderTable } from "../../terminal/output/table.ts";
import { printable, textOf } from "../../terminal/output/text.ts";

/** The empty prefix stands for the store. The prefix comes last, so that a long one moves no number. */
export function quotaTable(quotas: readonly PrefixQuota[]): string {
  const rows = quotas.map((quota) => [
    formatBytes(quota.usedBytes),
    formatBytes(quota.limitBytes),
    quota.limitBytes === 0 ? "-" : `${Math.floor(100 * shareUsed(quota))}%`,
    quota.prefix.length === 0 ? "(the store)" : printable(textOf(quota.prefix)),
  ]);
  return renderTable(["USED", "QUOTA", "FULL", "PREFIX"], rows, [0, 1, 2]).trimEnd();
}
