/**
 * Checks that a reply is of the right kind for its command. A mismatch comes from a faulty coordinator, or from a client that reuses a
 * sequence number and gets the first write's reply. It must never reach code that relies on the reply's type.
 */
import { COMMAND_TAG, tagAt } from "../../kv/operations/command.ts";
import type { Reply } from "../../kv/operations/reply.ts";

/** Each command, and its reply unless that is a refusal. */
const REPLIES: Readonly<Record<keyof typeof COMMAND_TAG, Reply["kind"]>> = {
  plainPut: "put",
  put: "put",
  deleteRange: "deleteRange",
  txn: "txn",
  compact: "compact",
  registerWithoutSecret: "registered",
  registerSession: "registered",
  expireSessions: "sessionsExpired",
  closeSession: "sessionsExpired",
  setQuotaWithHistory: "quotaSet",
  setQuota: "quotaSet",
  setPrefixQuota: "quotaSet",
  setAlarm: "quotaSet",
  setFence: "quotaSet",
  skipRevisions: "compact",
  grantLease: "leaseGranted",
  revokeLease: "leaseEnded",
  endLease: "leaseEnded",
  takeOverLeases: "leasesTakenOver",
  beat: "leasesTakenOver",
  renewLease: "leasesTakenOver",
  auth: "auth",
};

/** By the tag of an encoded command. */
const REPLY_OF = new Map<number | undefined, Reply["kind"]>(
  Object.entries(COMMAND_TAG).map(([name, tag]) => [tag, REPLIES[name as keyof typeof COMMAND_TAG]]),
);

/** `command` is encoded. */
export function isReplyTo(command: Uint8Array, { kind }: Reply): boolean {
  return kind === "error" || kind === REPLY_OF.get(command[tagAt(command)]);
}

/** Whether two writes under one number are of the same kind. The bytes are not compared, because that would slow every retry. */
export function isSameSort(command: Uint8Array, other: Uint8Array): boolean {
  return command[tagAt(command)] === other[tagAt(other)];
}
