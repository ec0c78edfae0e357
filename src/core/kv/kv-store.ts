/**
 * The interface that `server/` uses for the state machine; `store.ts` is the in-memory implementation.
 * Everything is synchronous and determined by the log. Only the memory layout depends on when `maintain` is called.
 */

import type { Hash64 } from "../../base/hash64.ts";
import type { Auth } from "./auth/auth-table.ts";
import type { Caller, UserListing } from "./auth/model.ts";
import type { KvError } from "./error.ts";
import type { Lease, LeaseTable } from "./leases/lease-table.ts";
import type {
  Found,
  HistoryEvent,
  Operation,
  OperationResult,
  Pair,
  PairList,
  Pin,
  RangeRequest,
  RangeResult,
  Revision,
  SessionId,
  TxnRequest,
} from "./model.ts";
import type { Growth } from "./operations/growth.ts";
import type { ReplySink } from "./operations/reply.ts";
import type { ClientSessions } from "./sessions/session-table.ts";
import type { Gap } from "./versions/left-values.ts";
import type { Positions } from "./versions/positions.ts";
import type { PrefixQuota, PrefixQuotas } from "./versions/prefix-quotas.ts";

export type { PrefixQuota };

/** A range read that runs in slices, all at one revision. It fails if that revision is compacted meanwhile. */
export interface RangeScan {
  /** Works for about `units` microseconds; true when the result is ready. */
  step(units: number): boolean;
  /** After `step` returned true. */
  result(): RangeResult | KvError;
  /** Gives up early. Not needed after the end. */
  close(): void;
}

/** Pairs that stay as they are until `pin` is released. */
export interface PinnedPairs {
  readonly pin: Pin;
  readonly memoryBytes: number;
  /** Goes through them from the start. Each step is a slice of work; its list may be empty, and is valid until the next step. */
  slices(): Iterable<PairList>;
}

/** The events at `positions`, from `positionFrom` to `positionLast`, that `wants` takes. */
export interface EventsWanted {
  readonly positions: Positions;
  /** The entries of `positions` before this one are below `positionFrom`. */
  readonly entryFrom: number;
  readonly positionFrom: number;
  readonly positionLast: number;
  /** No event has a lower revision. */
  readonly revisionFrom: number;
  readonly withPrevious: boolean;
  wants(event: HistoryReader): boolean;
}

export interface PinnedRange extends PinnedPairs {
  /** All pairs, if there are so few that it takes no time to find them. */
  few(): PairList | undefined;
  /** All but the pairs, once `few` or `slices` has given them all. */
  result(): RangeResult;
}

/** The branch that the compares of a transaction have chosen: its ranges, and the chosen branches of nested transactions. */
export type ChosenReads = { readonly succeeded: boolean; readonly reads: readonly (PinnedRange | ChosenReads)[] };

/** A transaction that cannot write. All that it reads stays as it is until `pin` is released, which its ranges share. */
export interface PinnedTxn {
  readonly pin: Pin;
  /** Without the bytes of the request. It stays near that of one range, if the ranges are gone through one after another. */
  readonly memoryBytes: number;
  /** The number of its operations, in all branches. */
  readonly operations: number;
  /** The newest revision as it sees it. */
  readonly revision: Revision;
  /** Answers the compares; call it once. Each step is a slice of work. It fails if a chosen range could not be read when it was pinned. */
  choose(): Generator<undefined, ChosenReads | KvError, undefined>;
}

/** The state as it was when the view was opened, as a stream of bytes. It holds a pin: close it. */
export interface ReadView {
  readonly pin: Pin;
  /** The last slot that was applied. */
  readonly slot: number;
  readonly revision: Revision;
  readonly stateHash: Hash64;
  /** Works for about `units` microseconds. Returns a chunk of at most SNAPSHOT_CHUNK_BYTES if one is full; the next call overwrites it. */
  next(units: number): Uint8Array | undefined;
  /** The rooms of the values that the store has left in a file. After each `next`, they must be filled before anything else is done. */
  takeGaps(): readonly Gap[];
  /** The last chunk was handed out. */
  readonly done: boolean;
  close(): void;
}

export type QuotaLimit = Pick<PrefixQuota, "prefix" | "limitBytes">;

/** All that the auth revision counts: users, roles, and the quotas of prefixes in ascending order. */
export type Access = UserListing & { readonly quotas: readonly QuotaLimit[] };

/**
 * What another system can take over, as it was when the image was opened. It holds a pin: close it.
 * Walks can be repeated, one at a time. They yield undefined where they have worked for about a millisecond without a result.
 */
export interface HistoryImage {
  readonly pin: Pin;
  readonly revision: Revision;
  readonly compactedRevision: Revision;
  readonly users: Access;
  /** All retained versions by their revisions. A deletion has version 0. Key and value are the store's own bytes. */
  versions(): Iterable<Pair | undefined>;
  /** The same without an object for each. A list is a slice of work, may be empty, and is valid until the next. */
  slices(): Iterable<PairList>;
  /** By their ids, as unsigned numbers. The console's logouts are left out: a link is good for one cluster only. */
  leases(): Iterable<PortableLease | undefined>;
  close(): void;
}

/** A store being made from the chunks of a read view, given in order. Throws SnapshotFailure on bytes that are not a whole, intact snapshot. */
export interface Restore {
  /** Hands over the next chunk, which must not change until `step` returned true. */
  write(chunk: Uint8Array): void;
  /** Works for about `units` microseconds; true when the chunk was consumed. */
  step(units: number): boolean;
  /** The memory of what is loaded so far. */
  readonly memoryBytes: number;
  /** The leases come on top of that. These are their bytes as the quota counts them. */
  readonly leaseBytes: number;
  /** As `KvStore.fitTo`. */
  fitTo(memoryBytes: number): void;
  /** After the last chunk: verifies counts and state hash and hands out the store. */
  finish(): KvStore;
}

/**
 * Reads the history in write order. After `next` returns true, the fields and `event` describe one event until the store is called again.
 */
export interface HistoryReader {
  /** Goes to the next event; false while no further one is visible. */
  next(): boolean;
  /** The event's place in this store's history. */
  readonly position: number;
  readonly revision: number;
  readonly isDelete: boolean;
  /** Whether no further event has this revision. */
  readonly isLast: boolean;
  /** Where the event's key lies: the store's own bytes, never to be written. */
  readonly bytes: Uint8Array;
  readonly keyFrom: number;
  readonly keyLength: number;
  /** A copy of the event, with the previous pair if requested. */
  event(withPrevious: boolean): HistoryEvent;
  /** The bytes of the keys and values that such a copy has. */
  pairBytes(withPrevious: boolean): number;
  /**
   * Goes again through events that this reader has passed, in slices. Each event is two entries: its pair, and the previous pair or a gap.
   * The events must not be compacted, unless this reader follows and is still at their revision.
   */
  list(wanted: EventsWanted): Iterable<PairList>;
  /** The same, for as long as the pin lasts. */
  pin(wanted: EventsWanted): PinnedPairs;
  close(): void;
}

/**
 * Walks the keys of a range in order, showing each as it is when the walk reaches it.
 * After `next` returns true, the fields describe one key. Call `park` before using the store again, then continue with `next`.
 */
export interface KeyWalk {
  /** Goes to the next key; false at the end. */
  next(): boolean;
  park(): void;
  /**
   * "deleted": the key is only in the history. "none": skip this entry, whose other fields are invalid.
   * Such entries are returned so that the caller can bound its work: a million may come in a row.
   */
  readonly state: "exists" | "deleted" | "none";
  /** The revision of the last write to the key. */
  readonly revision: number;
  /** Where the key lies: the store's own bytes, never to be written. */
  readonly bytes: Uint8Array;
  readonly keyFrom: number;
  readonly keyLength: number;
  readonly valueLength: number;
  readonly lease: bigint;
}

/** One version in a key's history. Key and value are the store's own bytes. */
export type KeyVersion = { readonly kind: "put"; readonly pair: Pair } | { readonly kind: "delete"; readonly modRevision: Revision };

/** The keys of a lease as they were when this was opened, in no particular order. It holds a pin: close it. */
export interface LeaseKeys {
  readonly list: PairList;
  readonly pin: Pin;
  /** A copy of the next key; undefined after the last. */
  next(): Uint8Array | undefined;
  close(): void;
}

/** A lease as other systems see it. `secondsPassed`: the part of its time that is surely used up; 0 where that is not known. */
export type PortableLease = Pick<Lease, "id" | "ttlSeconds"> & { readonly secondsPassed: number };

/** The leases: changed by commands alone. The lease clock of the coordinator sets `listener`. */
export type Leases = Readonly<Pick<LeaseTable, "size" | "takeOvers" | "office" | "beats" | "ageOf" | "get" | "openImage">> &
  Pick<LeaseTable, "listener">;

export type KvStats = {
  /** The newest revision that is visible; 1 when empty. */
  readonly revision: Revision;
  /** Events up to it are gone, and reads up to it are refused unless it is the newest; 0 before the first compaction. */
  readonly compactedRevision: Revision;
  /** Keys that exist now. */
  readonly keys: number;
  /** Replicated bytes, the same on every replica: every retained version's key, value and overhead, and the leases. */
  readonly dataBytes: number;
  /** The part of `dataBytes` that compacting to the newest revision would free. */
  readonly historyBytes: number;
  /** The rest of `dataBytes`. The quota limits this number. */
  readonly liveBytes: number;
  readonly quotaBytes: number;
  /** The quota still limits `dataBytes`, because no coordinator of this version has set it. */
  readonly quotaCountsHistory: boolean;
  /** The quota refused a write, and no room was made for it since. */
  readonly isFull: boolean;
  /** The members in whose names an operator has raised the alarm NOSPACE. */
  readonly alarms: readonly bigint[];
  /** Whether an operator has stopped all writes. */
  readonly isFenced: boolean;
  readonly sessions: number;
  /** Bytes this process allocated for all of it; differs between replicas. */
  readonly memoryBytes: number;
};

export interface KvStore {
  /** The last slot that was applied in full; 0 before the first. */
  readonly appliedSlot: number;
  /** The newest visible revision. */
  readonly revision: Revision;
  readonly compactedRevision: Revision;
  /** As in `stats`, without the cost of the rest. */
  readonly liveBytes: number;
  /** What no compaction frees: `liveBytes`, and the memory of users and roles. The plan of memory counts this as the data. */
  readonly footprintBytes: number;
  readonly memoryBytes: number;
  readonly isFenced: boolean;
  /** The keys that a command has changed which is not finished yet. */
  readonly changesUnderWay: number;

  /**
   * Applies a batch of commands to its end, however long that takes. Slots rise. Throws MalformedBytes on a corrupt payload.
   * The state keeps no view of the payload, which a start overwrites afterwards.
   */
  applyBatch(slot: number, payload: Uint8Array, sink: ReplySink, level?: number): void;
  /**
   * The same in slices: after `startBatch`, call `continueBatch` until it returns true. Between slices reads are allowed and see
   * the state before the command that is under way; other batches and `openReadView` are not.
   */
  startBatch(slot: number, payload: Uint8Array, sink: ReplySink, level?: number): void;
  continueBatch(units: number): boolean;
  /** The work that the last `continueBatch` did. */
  readonly spentUnits: number;
  /** Call after either method threw MalformedBytes. Ends the batch at the unreadable command, which is the same on every replica. */
  abandonBatch(slot: number): void;
  /** Counts what keeps versions from being freed. */
  inUse(): Readonly<Record<string, number>>;
  /** Whether a batch is under way. */
  readonly busy: boolean;
  /** A slot without commands (a no-op or a configuration) was applied. */
  skipSlot(slot: number): void;

  /** The newest version of a key as a copy. */
  get(key: Uint8Array): Pair | undefined;
  /** As `get` without a copy: key and value are the store's own bytes, to be read before the store is called again. */
  peek(key: Uint8Array): Pair | undefined;
  /** The newest version of a key without a copy: fills `out` and returns true when the key exists. */
  find(key: Uint8Array, out: Found): boolean;
  /** A range read at one go: for small ranges, or where nobody waits. */
  range(
    request: RangeRequest,
  ): { readonly revision: Revision; readonly pairs: readonly Pair[]; readonly more: boolean; readonly count: number } | KvError;
  /**
   * `onPair` receives each pair during `step`, in a reused object; a sorted request delivers them only at the end.
   * Without `onPair` the result holds copies of all pairs.
   */
  openRange(request: RangeRequest, onPair?: (pair: Found) => void): RangeScan;
  /** A range that compaction cannot end. */
  pinRange(request: RangeRequest): PinnedRange | KvError;
  /** A transaction that has passed `checkTxn` and cannot write (txn.ts: `mayWrite`), as a read that compaction cannot end. */
  pinTxn(txn: TxnRequest): PinnedTxn;
  /**
   * The result of such a transaction, which is cheaper than pinning it; undefined unless it reads so little that it takes no time.
   * Pairs above `copyBytesMax`, which is at least 2 KiB, are only in its lists.
   */
  readShortTxn(txn: TxnRequest, copyBytesMax?: number): OperationResult | KvError | undefined;
  /** What an operation would add to the live bytes if it ran now. */
  growthOf(operation: Operation): Growth;
  /** Whether the reads of a transaction may find more pairs than a reply can name. Deleted keys count until they are compacted. */
  listsTooMuch(txn: TxnRequest): boolean;
  /**
   * The history from revision `from` on, which is above the compacted revision and at most one above the newest.
   * The reader becomes invalid if a compaction overtakes it, unless it `follows`: then its events are kept until it has read them.
   * Only one reader at a time may follow.
   */
  history(from: number, follows?: boolean): HistoryReader;

  /** The keys in [from, rangeEnd). */
  walkKeys(from: Uint8Array, rangeEnd: Uint8Array): KeyWalk;
  /** The versions of a key below revision `before`, newest first. Read them before the store is called again. */
  versionsOf(key: Uint8Array, before: number): Iterable<KeyVersion>;

  /** The quotas of prefixes: changed by commands alone. */
  readonly quotas: Pick<PrefixQuotas, "all" | "get" | "liveBytesOf">;

  readonly leases: Leases;
  /** The keys attached to a lease, at most `most` of them. */
  openLeaseKeys(lease: Lease, most?: number): LeaseKeys;

  /**
   * The secret that the session's client must present. "unseen": no slot applied here has registered the session, but a
   * decided one may have.
   */
  sessionSecret(session: SessionId): Uint8Array | "gone" | "unseen";
  /** Who registered the session; nobody if users were off then, or if it is unknown. */
  sessionOwner(session: SessionId): Caller;
  readonly clientSessions: ClientSessions;

  /** Users, roles and tokens; `auth/rights.ts` decides by them. */
  readonly auth: Auth;
  /**
   * Gives users and quotas to a store that never had any, and that no server runs yet. `listingProblem` must find nothing.
   * Its snapshots then need a level that has users.
   */
  loadUsers(listing: UserListing & Partial<Access>): void;

  /** The lowest revision to compact to so that at most `historyBytes` remain. */
  revisionLeaving(historyBytes: number): number;
  /** Whether compacted history can be freed now. */
  readonly isReclaiming: boolean;
  readonly pins: readonly Pin[];
  /** The pins that keep the oldest compacted history: nothing more is freed until all of them are released. */
  readonly oldestPins: readonly Pin[];
  /**
   * Reclaims compacted history and closes gaps between values, for about `units` microseconds; true when nothing is left to do.
   * It leaves no more gaps, and no more free rows, than `roomBytes`, the memory that is still free.
   */
  maintain(units: number, roomBytes?: number): boolean;
  /** While the store is filled as fast as possible, it reserves memory ahead. */
  expectGrowth(isExpected: boolean): void;
  /** From now on, takes and frees memory in steps that are small beside `memoryBytes`, and drops replies that do not fit. */
  fitTo(memoryBytes: number): void;
  /** The hash of the whole replicated state; equal states have equal hashes. Not while a batch is under way. */
  stateHash(): Hash64;
  stats(): KvStats;
  /** Counts of keys, transactions and leases since this store was opened. Differs between replicas. */
  readonly done: Readonly<Record<"puts" | "deletes" | "txns" | "leasesGranted" | "leasesEnded", number>>;
  /** A consistent view of the applied state that streams while writes go on. Not while a batch is under way. */
  openReadView(): ReadView;
  /** Not while a batch is under way. */
  openHistoryImage(): HistoryImage;
}
