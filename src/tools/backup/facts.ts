/** What `synod backup --verify` says about a backup. */
import { counted } from "../../base/quantities.ts";
import { LEASE_OVERHEAD_BYTES, VERSION_OVERHEAD_BYTES } from "../../core/kv/limits.ts";
import type { OpenedBackup } from "../../core/offline/backup-file.ts";
import { andQuotas } from "./quotas.ts";

export function describeBackup(path: string, { store, hash, meta, bytes, isVerified }: OpenedBackup): readonly string[] {
  const { revision, keys, liveBytes, historyBytes, sessions } = store.stats();
  const leases = store.leases.size;
  const pairBytes = liveBytes - keys * VERSION_OVERHEAD_BYTES - leases * LEASE_OVERHEAD_BYTES;
  const verdict = `${path}: ${isVerified ? "whole" : "it loads, but not all of it can be checked"}.`;
  const pairs = `${counted(keys, "key")}, ${counted(pairBytes, "byte")} of data, ${historyBytes} bytes of history`;
  const content = `${pairs}, ${counted(leases, "lease")}, ${counted(store.auth.users.size, "user")}${andQuotas(store)}`;
  if (meta === null) {
    return [verdict, `  etcd's format, revision ${revision}, state hash ${hash}`, `  ${content}, ${bytes} bytes in the file`];
  }
  return [
    verdict,
    `  slot ${store.appliedSlot}, revision ${revision}, state hash ${hash}`,
    `  ${content}, ${counted(sessions, "session")}, ${meta.bytes} bytes in the file`,
    `  members then: ${meta.configuration.roster.map(({ address }) => address).join(", ")}`,
  ];
}
