/**
 * The levels of a cluster (PROTOCOL §4.10). One number fixes the messages between servers, the commands and their meaning, and the formats
 * of the files. A server sends, applies and writes at its cluster's level, never at the newest one that it knows, so it can run beside
 * an older release and be rolled back. All that differs between levels is in this table, and in the codecs.
 */
import { present } from "./assert.js";

export type LevelRules = {
  /** The first release that knows the level. */
  readonly release: string;
  /** The format that data directories and snapshot files bear. Each level has its own, so that older releases refuse them. */
  readonly format: number;
  /** The most compares, and the most operations in either branch, of one transaction. A nested one has what its parent leaves. */
  readonly txnOperationsMax: number;
  /** The longest key that a command may name, in bytes. */
  readonly keyBytesMax: number;
  /** The most bytes of a batch. Decoders take those of the newest level; the lower ones are checked where a write arrives. */
  readonly batchBytesMax: number;
  /** Whether a decided batch that cannot be read is cut short. Otherwise the server applies nothing more. */
  readonly skipsUnreadable: boolean;
  /** Whether there are users: commands that change them, and commands that name their caller. */
  readonly hasUsers: boolean;
  /** Whether an operator can raise the alarm NOSPACE. */
  readonly hasAlarms: boolean;
  /** Whether a command fails if its reply has more than REPLY_BYTES_MAX. Otherwise it runs, and its session keeps only that it did. */
  readonly refusesLongReplies: boolean;
  /** Whether a snapshot chunk travels with zlib's CRC-32, which Node computes faster. Otherwise it has a CRC-32C. */
  readonly sendsCrc32: boolean;
  /** Whether etcd's call Snapshot answers in etcd's format. Otherwise it answers in Synod's. */
  readonly hasEtcdSnapshots: boolean;
  /** Whether a voter's request for a read may count as its support of the coordinator. */
  readonly hasSupportedReads: boolean;
  /** Whether a full table of sessions evicts from the user who holds the most. Otherwise it evicts the least recently used of all. */
  readonly sharesSessions: boolean;
  /** Whether turning users off raises each user's password revision, and so ends JWTs as it ends simple tokens. */
  readonly disablingEndsJwts: boolean;
  /** Whether servers announce their `coordinator_priority`. */
  readonly hasPriorities: boolean;
  /** Whether the log counts beats, so that long leases keep their age when the coordinator changes. */
  readonly hasBeats: boolean;
  /** Whether a compaction also drops the versions that the first revision which it keeps has replaced or deleted. */
  readonly dropsReplaced: boolean;
  /** Whether a server confirms, when asked, that data has arrived and that it still holds a Forward. */
  readonly hasReceipts: boolean;
  /** Whether an operator can raise the fence, which stops all writes. */
  readonly hasFence: boolean;
  /**
   * Whether a letter precedes the slot in a simple token. etcd takes a bare number for an index of its log, and waits for that index:
   * after a move to etcd, the client would hang and never log in again.
   */
  readonly marksTokens: boolean;
  /** Whether servers report the speed of full links, and probe their own. */
  readonly hasLinkReports: boolean;
  /** Whether a disk that is short of space still accepts the take-over of the leases. */
  readonly hasVitalBatches: boolean;
};

/** The level of a configuration that names none. */
export const LEVEL_MIN = 9;
/** The newest level that this build knows. */
export const LEVEL_MAX = 13;
/** The lowest level of a cluster with an origin, or with restored founders. */
export const ORIGIN_LEVEL = 10;
/** The lowest level at which a member may change its address. */
export const MOVE_LEVEL = 10;

const MIB = 1024 * 1024;

const LEVEL_9: LevelRules = {
  release: "0.1.0",
  format: 7,
  txnOperationsMax: 128,
  keyBytesMax: 64 * 1024,
  batchBytesMax: 4 * MIB,
  skipsUnreadable: true,
  hasUsers: false,
  hasAlarms: false,
  refusesLongReplies: true,
  sendsCrc32: false,
  hasEtcdSnapshots: false,
  hasSupportedReads: false,
  sharesSessions: false,
  disablingEndsJwts: false,
  hasPriorities: false,
  hasBeats: false,
  dropsReplaced: false,
  hasReceipts: false,
  hasFence: false,
  marksTokens: false,
  hasLinkReports: false,
  hasVitalBatches: false,
};

const LEVEL_10: LevelRules = {
  ...LEVEL_9,
  release: "0.2.0",
  format: 8,
  txnOperationsMax: 65_536,
  keyBytesMax: 1.5 * MIB,
  batchBytesMax: 68 * MIB,
  skipsUnreadable: false,
  hasUsers: true,
  hasAlarms: true,
  refusesLongReplies: false,
  sendsCrc32: true,
  hasEtcdSnapshots: true,
  hasSupportedReads: true,
};

const LEVEL_11: LevelRules = {
  ...LEVEL_10,
  release: "0.3.0",
  format: 9,
  sharesSessions: true,
  disablingEndsJwts: true,
  hasPriorities: true,
  hasBeats: true,
};

const LEVEL_12: LevelRules = {
  ...LEVEL_11,
  release: "0.4.0",
  format: 10,
  dropsReplaced: true,
  hasReceipts: true,
  hasFence: true,
  marksTokens: true,
};

const LEVEL_13: LevelRules = { ...LEVEL_12, release: "0.5.0", format: 11, hasLinkReports: true, hasVitalBatches: true };

const LEVELS: readonly LevelRules[] = [LEVEL_9, LEVEL_10, LEVEL_11, LEVEL_12, LEVEL_13];

export function rulesOf(level: number): LevelRules {
  return present(LEVELS[level - LEVEL_MIN], "the level is one that this build knows");
}

/** The lowest level whose rules are as wanted; undefined if there is none. */
export function lowestLevel(isEnough: (rules: LevelRules) => boolean): number | undefined {
  const at = LEVELS.findIndex(isEnough);
  return at < 0 ? undefined : LEVEL_MIN + at;
}

/** What a server runs: its version for people, the newest level that it knows, and the memory that it may use. */
export type Build = { readonly version: string; readonly levelMax: number; readonly memoryBytes?: number };

/** The build of a server that announces none. */
export const UNANNOUNCED_BUILD: Build = { version: rulesOf(LEVEL_MIN).release, levelMax: LEVEL_MIN };
