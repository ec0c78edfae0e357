/**
 * The layout of a snapshot, for the writer and the reader alike. Chunks of at most SNAPSHOT_CHUNK_BYTES, each beginning with its kind;
 * records back to back in it; a record too large for one chunk is cut into pieces. Order: header, roles, users and
 * tokens, sessions (least recently used first),
 * leases (in the order of their grants), versions (keys ascending, newest version first), events (in the order written),
 * quotas of prefixes (ascending), end. Equal states make equal bytes. Damage is detected by the checksums of storage and wire, and by the state hash at the end.
 */

/** First field of the header record. */
export const SNAPSHOT_MAGIC = "synod-kv";
/** Raise it with any change of layout; a reader refuses what is newer than itself, and reads what is older. */
export const SNAPSHOT_VERSION = 9;
/** The first version in which sessions have secrets. */
export const SECRETS_VERSION = 2;
/** The first version with leases. */
export const LEASES_VERSION = 3;
/** The first version whose quota may count only live bytes. */
export const LIVE_QUOTA_VERSION = 4;
/** The first version with users. */
export const USERS_VERSION = 5;
/** The first version with alarms. */
export const ALARMS_VERSION = 6;
/** The first version with beats and the ages of leases. */
export const BEATS_VERSION = 7;
/** The first version with the fence. */
export const FENCE_VERSION = 8;
/** The first version with quotas of prefixes. A state without any is written in the version before, which servers of level 13 read. */
export const PREFIX_QUOTAS_VERSION = 9;

/** First byte of a chunk. */
export const CHUNK_KIND = {
  /** Whole records. */
  records: 0,
  /** A piece of a record, more to come. */
  piece: 1,
  /** The last piece of a record. */
  lastPiece: 2,
} as const;

/** First byte of a record. */
export const RECORD_TAG = {
  header: 1,
  session: 2,
  /** The newest retained version of a key, with the key. */
  newest: 3,
  /** The next older version of the same key. */
  older: 4,
  /** Versions by their number in the order above: the next events of the history. */
  events: 5,
  end: 6,
  lease: 7,
  /** A role, a user or a token. */
  auth: 8,
  prefixQuota: 9,
} as const;

export const VERSION_FLAG = { tombstone: 1, lease: 2 } as const;
export const VERSION_FLAGS_KNOWN = 3;

/** An upper bound on the bytes that the numbers of one version record take. */
export const VERSION_FIELDS_BYTES = 64;
/** Events in one record at most. */
export const EVENTS_PER_RECORD = 4096;

/** The bytes are not a snapshot, are damaged, or come from a newer version; the message says which. The partial store must not be used. */
export class SnapshotFailure extends Error {
  override readonly name = "SnapshotFailure";
}

/** The snapshot comes from a newer version. */
export class SnapshotNewer extends SnapshotFailure {}

/** All counts hold, but the state hash cannot: the snapshot has torn sessions (`torn-sessions.ts`). A restore with `Mend` loads it. */
export class SnapshotTorn extends SnapshotFailure {}
