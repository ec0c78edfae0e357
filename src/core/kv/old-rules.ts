/**
 * The rules by which the state machine applied the slots of old levels (PROTOCOL §4.10). A cluster that is being upgraded, a replay, a
 * member that catches up, and a coordinator that decides what an old one had proposed must all get the results that their release got.
 */
import { KEY_BYTES_MAX, TXN_OPERATIONS_HIGHEST } from "./limits.ts";

export type SlotRules = {
  /** The most compares, and the most operations in either branch, of one transaction. A nested one has what its parent leaves. */
  readonly txnOperationsMax: number;
  /** The longest key that a command may name, in bytes. */
  readonly keyBytesMax: number;
  /** Whether a decided batch that cannot be read is cut short. Otherwise the server applies nothing more. */
  readonly skipsUnreadable: boolean;
  /** Whether a command fails if its reply has more than REPLY_BYTES_MAX. Otherwise it runs, and its session keeps only that it did. */
  readonly refusesLongReplies: boolean;
  /** Whether there are users: commands that change them, and commands that name their caller. */
  readonly hasUsers: boolean;
  /** Whether an operator can raise the alarm NOSPACE. */
  readonly hasAlarms: boolean;
  /** Whether a full table of sessions evicts from the user who holds the most. Otherwise it evicts the least recently used of all. */
  readonly sharesSessions: boolean;
  /** Whether turning users off raises each user's password revision, and so ends JWTs as it ends simple tokens. */
  readonly disablingEndsJwts: boolean;
  /** Whether the log counts beats, so that long leases keep their age when the coordinator changes. */
  readonly hasBeats: boolean;
  /** Whether a compaction also drops the versions that the first revision which it keeps has replaced or deleted. */
  readonly dropsReplaced: boolean;
  /** Whether an operator can raise the fence, which stops all writes. */
  readonly hasFence: boolean;
  /** Whether the quota credits a transaction with its deletes, and has a reserve for the steps that make room. */
  readonly hasReserve: boolean;
  /** Whether an operator can give a prefix a quota. */
  readonly hasPrefixQuotas: boolean;
};

/** The rules from level 14 on. */
export const CURRENT_RULES: SlotRules = {
  txnOperationsMax: TXN_OPERATIONS_HIGHEST,
  keyBytesMax: KEY_BYTES_MAX,
  skipsUnreadable: false,
  refusesLongReplies: false,
  hasUsers: true,
  hasAlarms: true,
  sharesSessions: true,
  disablingEndsJwts: true,
  hasBeats: true,
  dropsReplaced: true,
  hasFence: true,
  hasReserve: true,
  hasPrefixQuotas: true,
};

const LEVEL_13: SlotRules = { ...CURRENT_RULES, hasReserve: false, hasPrefixQuotas: false };

const LEVEL_11: SlotRules = { ...LEVEL_13, dropsReplaced: false, hasFence: false };

const LEVEL_10: SlotRules = { ...LEVEL_11, sharesSessions: false, disablingEndsJwts: false, hasBeats: false };

const LEVEL_9: SlotRules = {
  ...LEVEL_10,
  txnOperationsMax: 128,
  keyBytesMax: 64 * 1024,
  skipsUnreadable: true,
  refusesLongReplies: true,
  hasUsers: false,
  hasAlarms: false,
};

const OLD_RULES: ReadonlyMap<number, SlotRules> = new Map([
  [9, LEVEL_9],
  [10, LEVEL_10],
  [11, LEVEL_11],
  [12, LEVEL_13],
  [13, LEVEL_13],
]);

/** The rules for a slot of `level`. */
export function rulesOf(level: number): SlotRules {
  return OLD_RULES.get(level) ?? CURRENT_RULES;
}
