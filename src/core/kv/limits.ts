/**
 * Every limit of the state machine by its name. They bound replicated state, so they are the same on every replica and part of
 * the format: changing one changes what the log means. Those of old slots are in old-rules.ts. Settings of one
 * server never belong here.
 */

import { KEY_OVERHEAD_BYTES } from "../../base/quota-share.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;

/** The longest key the model holds, in bytes; a server may allow less. */
export const KEY_BYTES_MAX = 1.5 * MIB;
/** The longest value the model holds, in bytes; a server may allow less. */
export const VALUE_BYTES_MAX = 64 * MIB;

/** The operations of one transaction that a server allows by default, as etcd does. Also the deepest nesting. */
export const TXN_OPERATIONS_MAX = 128;
/** The most that the state machine takes, and so the highest `max_txn_ops`. */
export const TXN_OPERATIONS_HIGHEST = 65_536;

/** The most bytes of pairs in a reply that its session keeps. Of a longer one it keeps only that the command ran. */
export const REPLY_BYTES_MAX = 16 * MIB;

/** The most requests a session may have between its `firstUnacked` and its newest sequence number. */
export const SESSION_OUTSTANDING_MAX = 4096;
/** The most sessions; a further registration evicts one of the user who holds the most. */
export const SESSIONS_MAX = 16_384;
/** The random bytes by which a client proves that a session is its own. */
export const SESSION_SECRET_BYTES = 8;
/** The most cached replies over all sessions; above it sessions are evicted by the same rule. */
export const CACHED_REPLIES_MAX = 1_048_576;
/** The most bytes of cached replies that do not fit a row of numbers (previous pairs, transactions); above it the oldest are dropped. */
export const CACHED_REPLY_BYTES_MAX = 64 * MIB;

/** The quota of a store whose quota was never set, in replicated bytes. */
export const QUOTA_BYTES_DEFAULT = 2 * GIB;
/** The replicated bytes charged for one version beyond its key and value: roughly its cost in memory. */
export const VERSION_OVERHEAD_BYTES = KEY_OVERHEAD_BYTES;

/** The most quotas of prefixes, and the longest prefix of one. Together they bound the memory, and the depth of nesting. */
export const PREFIX_QUOTAS_MAX = 16_384;
export const PREFIX_BYTES_MAX = 512;

/** The replicated bytes that a lease counts: about its cost in the coordinator's memory, so that the quota bounds grants as well. */
export const LEASE_OVERHEAD_BYTES = 256;
/**
 * The most leases. They live on the JavaScript heap, whose limit does not grow with the quota.
 * Without this cap, a store full of leases would crash every server, and again at each restart.
 */
export const LEASES_MAX = 2_000_000;
/** The longest time to live, in seconds (etcd's figure). */
export const LEASE_TTL_SECONDS_MAX = 9_000_000_000;

/** The largest piece of a snapshot. */
export const SNAPSHOT_CHUNK_BYTES = MIB;
