/** What `synod backup --verify` and `synod restore` say about a backup. */
import { counted } from "../../base/quantities.ts";
import type { BackupFacts } from "../../main/files/last-resort.ts";

export function describeBackup(path: string, facts: BackupFacts): string {
  const { kind, slot, revision, keys, pairBytes, historyBytes, sessions, leases, users, bytes, stateHash, members } = facts;
  const verdict = `${path}: ${facts.isVerified ? "whole" : "it loads, but not all of it can be checked"}.`;
  const pairs = `${counted(keys, "key")}, ${counted(pairBytes, "byte")} of data, ${historyBytes} bytes of history`;
  const content = `${pairs}, ${counted(leases, "lease")}, ${counted(users, "user")}`;
  if (kind === "etcd") {
    return `${verdict}
  etcd's format, revision ${revision}, state hash ${stateHash}
  ${content}, ${bytes} bytes in the file
`;
  }
  return `${verdict}
  slot ${slot}, revision ${revision}, state hash ${stateHash}
  ${content}, ${counted(sessions, "session")}, ${bytes} bytes in the file
  members then: ${members.join(", ")}
`;
}
