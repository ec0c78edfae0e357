/** What commands say about the quotas of prefixes in a file. Without quotas they say nothing. */
import { counted } from "../../base/quantities.ts";
import type { KvStore } from "../../core/kv/kv-store.ts";
import { note } from "../../terminal/output/print.ts";

/** The end of a list of what a store holds. */
export function andQuotas({ quotas: { all } }: KvStore): string {
  return all.length > 0 ? `, ${counted(all.length, "quota")}` : "";
}

/** For a file in etcd's format. */
export function noteQuotasInFile(count: number): void {
  if (count > 0) {
    note(`Only Synod restores the ${counted(count, "quota")} in this file: etcd has no quotas of prefixes.`);
  }
}
