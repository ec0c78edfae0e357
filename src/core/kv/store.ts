/**
 * The state machine in memory: applies decided batches, answers reads, streams snapshots. Pure and deterministic: equal batches in equal
 * order give equal replies, hashes and snapshots, on every machine; no clock, no randomness, no I/O, no promises.
 *
 * How it is built, from the bottom up:
 * - `slab.ts` holds keys and values in pages outside the V8 heap; `versions.ts` holds a row of 64 bytes per put (revisions,
 *   version, lease, place of the record, link to the version before, hash), which its tombstone shares. No JavaScript object exists
 *   per key or value.
 * - `key-index.ts` orders the keys: a B+ tree (leaves in `index-leaves.ts`) from each key to its newest version. A read at a
 *   revision goes from there back along the links, in jumps.
 * - `event-log.ts` is the order of all writes since compaction: what watches read and compaction walks.
 * - `mvcc.ts` keeps those in step, with the totals that quota and state hash need. Compaction is accounted at once from these
 *   totals (so every replica agrees at the same slot) and reclaimed later, in slices, by `reclaim.ts`.
 * - `write.ts`, `txn.ts`, `compare.ts`, `range.ts` are the operations; `txn-check.ts` has the stateless checks. A command's writes
 *   carry the next revision and become visible together; reads between slices see the state before.
 * - `session-table.ts` and `session.ts` make a repeated request happen once.
 * - `leases/` holds the leases and the keys attached to them; the coordinator decides when one expires.
 * - `auth/` holds users, roles and tokens, and decides what a command's caller may do.
 * - `snapshot-view.ts` and `snapshot-restore.ts` turn the state into chunks and back.
 * - `command.ts`, `operation-codec.ts`, `batch.ts`, `reply.ts` are the formats.
 */

import { assert, present } from "../../base/assert.ts";
import { MalformedBytes } from "../../base/bytes.ts";
import type { Hash64 } from "../../base/hash64.ts";
import { LEVEL_MAX, LEVEL_MIN } from "../../base/levels.ts";
import { type Auth, AuthTable } from "./auth/auth-table.ts";
import { loadUsers } from "./auth/listing.ts";
import { type Caller, NOBODY, type UserListing } from "./auth/model.ts";
import { ALL_KEYS, keysWithin } from "./auth/ranges.ts";
import { checkOwner, checkRange as checkRight, isProofStale, mayReadReply } from "./auth/rights.ts";
import { type KvError, kvError } from "./error.ts";
import type {
  Access,
  HistoryImage,
  HistoryReader,
  KeyVersion,
  KeyWalk,
  KvStats,
  KvStore,
  LeaseKeys,
  Leases,
  PinnedRange,
  PinnedTxn,
  RangeScan,
  ReadView,
  Restore,
} from "./kv-store.ts";
import { LeaseKeyScan } from "./leases/lease-keys.ts";
import type { Lease } from "./leases/lease-table.ts";
import { TXN_OPERATIONS_MAX, VALUE_BYTES_MAX, VERSION_OVERHEAD_BYTES } from "./limits.ts";
import {
  type Found,
  NO_SESSION,
  type Operation,
  type OperationResult,
  type Pair,
  type Pin,
  type RangeRequest,
  type RangeResult,
  type Revision,
  revision,
  type SessionId,
  type TxnRequest,
} from "./model.ts";
import { CURRENT_RULES, rulesOf, type SlotRules } from "./old-rules.ts";
import { applyCommand } from "./operations/apply.ts";
import { BatchCursor } from "./operations/batch.ts";
import type { Budget, Sliced } from "./operations/budget.ts";
import { COMMAND_TAG, decodeCommand, readSignature } from "./operations/command.ts";
import { type ApplyContext, refusal } from "./operations/context.ts";
import type { Growth } from "./operations/growth.ts";
import { listsTooMuch } from "./operations/listing.ts";
import { pinRange } from "./operations/pinned.ts";
import { PinnedTxnRead } from "./operations/pinned-txn.ts";
import { shownTo } from "./operations/prefix-quota.ts";
import { Quota } from "./operations/quota.ts";
import { RangeWork } from "./operations/range.ts";
import type { Execution, Reply, ReplySink } from "./operations/reply.ts";
import { likelyWrites, mayWrite, readShortTxn } from "./operations/txn.ts";
import { keptForm, replyFromKept } from "./sessions/kept-reply.ts";
import { type KeptReply, REPLY_STATE, type Session } from "./sessions/session.ts";
import { type ClientSessions, SESSION_LIMITS, type SessionLimits, SessionTable } from "./sessions/session-table.ts";
import { openHistoryImage } from "./snapshot/history-image.ts";
import { HistoryLoad } from "./snapshot/history-load.ts";
import { type LoadOptions, type RestoredState, SnapshotRestore } from "./snapshot/snapshot-restore.ts";
import { SnapshotView } from "./snapshot/snapshot-view.ts";
import { HistoryWalk } from "./versions/history.ts";
import { IndexWalk, versionsOf } from "./versions/key-walk.ts";
import { Mvcc } from "./versions/mvcc.ts";
import { haveRoomFor } from "./versions/prefix-quotas.ts";
import { Reclaimer } from "./versions/reclaim.ts";
import { HASH_SEED, hashText, ItemHasher } from "./versions/state-hash.ts";
import { NO_ROW } from "./versions/versions.ts";

/** The reclaiming done for each write, in units of work: twice what it leaves behind, so that no load can outrun it. */
const RECLAIM_UNITS_PER_WRITE = 4;

/** The longest key that every level allows. */
const PLAIN_KEY_BYTES_MAX = rulesOf(LEVEL_MIN).keyBytesMax;

/** The error for each way in which a session refuses a request. */
const REFUSED_AS = { stale: "stale-sequence", "too-many": "too-many-outstanding", expired: "session-expired" } as const;

/** The batch being applied. */
type Batch = { readonly slot: number; readonly cursor: BatchCursor; readonly sink: ReplySink };

export class Store implements KvStore {
  spentUnits = 0;
  private readonly context: ApplyContext;
  private readonly mvcc: Mvcc;
  private readonly sessions: SessionTable;
  private readonly budget: Budget = { left: 0 };
  private readonly readBudget: Budget = { left: 0 };
  private readonly reclaimer: Reclaimer;
  private readonly hasher = new ItemHasher();
  private readonly kept: KeptReply = { state: 0, revision: 0, detail: 0, bytes: undefined };
  private applied: number;
  private batch: Batch | undefined;
  /** The session of the current group; undefined if it is unknown or the group has no session. */
  private session: Session | undefined;
  /** The command under way, where it does not end at once. */
  private work: Sliced<Reply> | undefined;
  /** The position of its first event. */
  private workFrom = 0;
  /** One for all commands, so that a sink which does not ask costs nothing. */
  private readonly execution: Execution = {
    slot: () => this.context.slot,
    command: () => {
      const { payload, commandFrom, commandEnd } = present(this.batch, "a command is being applied").cursor;
      return payload.subarray(commandFrom, commandEnd);
    },
    keysOfLease: (most, within = ALL_KEYS) => {
      const { log, versions } = this.mvcc;
      const keyAt = (at: number): Uint8Array => versions.keyOf(log.at(this.workFrom + at)); // a lease deletes them in order
      return keysWithin(within, { length: log.end - this.workFrom, keyAt }, most);
    },
  };

  private constructor(state: RestoredState) {
    const { mvcc, sessions, slot, quota, auth } = state;
    this.mvcc = mvcc;
    this.sessions = sessions;
    this.applied = slot;
    this.context = { mvcc, sessions, budget: this.budget, quota, auth, slot, rules: CURRENT_RULES, caller: NOBODY, passwordStamp: 0 };
    this.reclaimer = new Reclaimer(mvcc);
  }

  /** An empty store, at revision 1. `limits` are smaller in tests only: they are part of what the log means. */
  static empty(limits: SessionLimits = SESSION_LIMITS): Store {
    const mvcc = new Mvcc();
    return new Store({ mvcc, sessions: new SessionTable(limits), slot: 0, quota: new Quota(mvcc), auth: new AuthTable() });
  }

  /** A store from the chunks of a read view. */
  static restore(limits: SessionLimits = SESSION_LIMITS): Restore {
    return new SnapshotRestore(limits, (state) => new Store(state));
  }

  /** The same for a command, which may mend torn sessions, and leave values in the file. */
  static rescue(options: LoadOptions): Restore {
    return new SnapshotRestore(SESSION_LIMITS, (state) => new Store(state), options);
  }

  /** A store from the history of another system. */
  static load(): HistoryLoad {
    return new HistoryLoad((state) => new Store(state));
  }

  get appliedSlot(): number {
    return this.applied;
  }

  get revision(): Revision {
    return revision(this.mvcc.visibleRevision);
  }

  get compactedRevision(): Revision {
    return revision(this.mvcc.compactedRevision);
  }

  get liveBytes(): number {
    return this.mvcc.liveBytes;
  }

  get footprintBytes(): number {
    return this.mvcc.liveBytes + this.context.auth.memoryBytes;
  }

  get clientSessions(): ClientSessions {
    return this.sessions;
  }

  get memoryBytes(): number {
    return this.mvcc.memoryBytes + this.context.auth.memoryBytes;
  }

  get isFenced(): boolean {
    return this.context.quota.isFenced;
  }

  get changesUnderWay(): number {
    return this.work === undefined ? 0 : this.mvcc.log.end - this.workFrom;
  }

  inUse(): Readonly<Record<string, number>> {
    return { pins: this.mvcc.pins.size, runningCommands: Number(this.mvcc.isCommandRunning) };
  }

  get busy(): boolean {
    return this.batch !== undefined;
  }

  applyBatch(slot: number, payload: Uint8Array, sink: ReplySink, level: number = LEVEL_MAX): void {
    this.startBatch(slot, payload, sink, level);
    while (!this.continueBatch(Number.MAX_SAFE_INTEGER)) {
      // A slice of this size ends only with the batch.
    }
  }

  startBatch(slot: number, payload: Uint8Array, sink: ReplySink, level: number = LEVEL_MAX): void {
    assert(!this.busy, "one batch at a time");
    assert(slot > this.applied, "slots rise");
    this.batch = { slot, cursor: new BatchCursor(payload), sink };
    this.context.slot = slot;
    this.context.rules = rulesOf(level);
  }

  continueBatch(units: number): boolean {
    const { batch, budget } = this;
    assert(batch !== undefined, "a batch was started");
    budget.left = units;
    let commands = 0;
    while (budget.left > 0) {
      if (this.work !== undefined) {
        if (!this.continueCommand(batch, this.work)) {
          break;
        }
      } else if (batch.cursor.nextCommand()) {
        commands++;
        budget.left -= this.mvcc.index.writeUnits;
        this.startCommand(batch);
      } else if (!this.nextGroup(batch)) {
        this.batch = undefined;
        this.applied = batch.slot;
        break;
      }
    }
    this.reclaimer.step(1 + commands * RECLAIM_UNITS_PER_WRITE);
    this.spentUnits = units - budget.left;
    return !this.busy;
  }

  abandonBatch(slot: number): void {
    assert(this.work === undefined, "a command that has begun was read");
    this.batch = undefined;
    this.applied = slot;
  }

  skipSlot(slot: number): void {
    assert(!this.busy, "one batch at a time");
    assert(slot > this.applied, "slots rise");
    this.applied = slot;
  }

  get(key: Uint8Array): Pair | undefined {
    const row = this.mvcc.readKey(key, this.mvcc.visibleRevision);
    return row === NO_ROW ? undefined : this.mvcc.pairOf(row);
  }

  peek(key: Uint8Array): Pair | undefined {
    const row = this.mvcc.readKey(key, this.mvcc.visibleRevision);
    return row === NO_ROW ? undefined : this.mvcc.lentPairOf(row);
  }

  find(key: Uint8Array, out: Found): boolean {
    const row = this.mvcc.readKey(key, this.mvcc.visibleRevision);
    if (row === NO_ROW) {
      return false;
    }
    this.mvcc.versions.find(row, out);
    return true;
  }

  range(request: RangeRequest): RangeResult | KvError {
    const work = new RangeWork(this.mvcc, request, this.mvcc.visibleRevision, this.readBudget);
    while (!work.step(Number.MAX_SAFE_INTEGER)) {
      // A slice of this size ends only with the read.
    }
    return work.result();
  }

  openRange(request: RangeRequest, onPair?: (pair: Found) => void): RangeScan {
    const work = new RangeWork(this.mvcc, request, this.mvcc.visibleRevision, { left: 0 });
    work.onPair = onPair;
    return work;
  }

  pinRange(request: RangeRequest): PinnedRange | KvError {
    return pinRange(this.mvcc, request);
  }

  pinTxn(txn: TxnRequest): PinnedTxn {
    return new PinnedTxnRead(this.mvcc, txn);
  }

  readShortTxn(txn: TxnRequest, copyBytesMax = Number.POSITIVE_INFINITY): OperationResult | KvError | undefined {
    assert(!mayWrite(txn), "a transaction that may write goes through the log");
    return readShortTxn(this.mvcc, txn, this.context, copyBytesMax);
  }

  growthOf(operation: Operation): Growth {
    return this.context.quota.growthOf(likelyWrites(this.mvcc, operation));
  }

  listsTooMuch(txn: TxnRequest): boolean {
    return listsTooMuch(this.mvcc, txn);
  }

  history(from: number, follows = false): HistoryReader {
    assert(from > this.compactedRevision && from <= this.revision + 1, "a walk begins within the history that is kept");
    return new HistoryWalk(this.mvcc, this.mvcc.log.after(from - 1), follows);
  }

  walkKeys(from: Uint8Array, rangeEnd: Uint8Array): KeyWalk {
    return new IndexWalk(this.mvcc, from, rangeEnd);
  }

  versionsOf(key: Uint8Array, before: number): Iterable<KeyVersion> {
    return versionsOf(this.mvcc, key, before);
  }

  get quotas(): KvStore["quotas"] {
    return this.mvcc.quotas;
  }

  get leases(): Leases {
    return this.mvcc.leases;
  }

  openLeaseKeys(lease: Lease, most = Number.POSITIVE_INFINITY): LeaseKeys {
    return new LeaseKeyScan(this.mvcc, lease, most);
  }

  sessionSecret(session: SessionId): Uint8Array | "gone" | "unseen" {
    return this.sessions.secretOf(session);
  }

  sessionOwner(session: SessionId): Caller {
    return this.sessions.ownerOf(session);
  }

  get auth(): Auth {
    return this.context.auth;
  }

  loadUsers(listing: UserListing & Partial<Access>): void {
    loadUsers(this.context.auth, listing);
    for (const { prefix, limitBytes } of listing.quotas ?? []) {
      this.mvcc.quotas.set(prefix, limitBytes);
    }
  }

  revisionLeaving(historyBytes: number): number {
    return this.mvcc.revisionLeaving(historyBytes);
  }

  get isReclaiming(): boolean {
    return this.mvcc.hasCompacted;
  }

  get pins(): readonly Pin[] {
    return this.mvcc.pins.all;
  }

  get oldestPins(): readonly Pin[] {
    return this.mvcc.oldestPins;
  }

  maintain(units: number, roomBytes?: number): boolean {
    return this.reclaimer.step(units, roomBytes);
  }

  expectGrowth(isExpected: boolean): void {
    this.mvcc.versions.slab.expectGrowth(isExpected);
  }

  fitTo(memoryBytes: number): void {
    this.mvcc.fitTo(memoryBytes);
  }

  stateHash(): Hash64 {
    assert(!this.busy, "the state between the slices of a batch has no hash");
    const { mvcc, sessions, hasher } = this;
    const { quota, auth } = this.context;
    hasher.begin(HASH_SEED.state).number(mvcc.visibleRevision).number(mvcc.compactedRevision);
    hasher.number(quota.bytes).number(sessions.nextId).number(mvcc.keys);
    for (const sum of [mvcc.retained, sessions.sum]) {
      hasher.word(sum.high).word(sum.low).number(sum.count).number(sum.bytes);
    }
    const { leases } = mvcc;
    if (leases.takeOvers > 0 || leases.size > 0) {
      const { high, low, count } = leases.sum;
      hasher.word(high).word(low).number(count).number(leases.takeOvers);
      hasher.word(Number(BigInt.asUintN(32, leases.office))).word(Number(BigInt.asUintN(32, leases.office >> 32n)));
    }
    if (leases.beats > 0) {
      hasher.number(leases.beats).word(leases.stamps.high).word(leases.stamps.low);
    }
    if (!quota.countsHistory) {
      hasher.number(quota.wantedBytes);
    }
    for (const member of quota.alarms) {
      hasher.word(Number(BigInt.asUintN(32, member))).word(Number(BigInt.asUintN(32, member >> 32n)));
    }
    if (quota.isFenced) {
      hasher.word(COMMAND_TAG.setFence);
    }
    if (mvcc.quotas.sum.count > 0) {
      hasher.word(mvcc.quotas.sum.high).word(mvcc.quotas.sum.low).number(mvcc.quotas.sum.count);
    }
    if (!auth.isUnused) {
      hasher.word(auth.sum.high).word(auth.sum.low).number(auth.sum.count);
      hasher.word(Number(auth.isEnabled)).number(auth.revision).number(auth.nextUser);
    }
    hasher.end();
    return hashText(hasher.high, hasher.low);
  }

  stats(): KvStats {
    const { mvcc, quota } = this.context;
    return {
      revision: this.revision,
      compactedRevision: this.compactedRevision,
      keys: mvcc.keys,
      dataBytes: mvcc.dataBytes,
      historyBytes: mvcc.historyBytes,
      liveBytes: mvcc.liveBytes,
      quotaBytes: quota.bytes,
      quotaCountsHistory: quota.countsHistory,
      isFull: quota.isFull,
      alarms: quota.alarms,
      isFenced: quota.isFenced,
      sessions: this.sessions.size,
      memoryBytes: this.memoryBytes,
    };
  }

  get done(): KvStore["done"] {
    return this.mvcc.done;
  }

  openReadView(): ReadView {
    assert(!this.busy, "a view is of the state between batches");
    const { mvcc, sessions, quota, auth } = this.context;
    return new SnapshotView({ mvcc, sessions, slot: this.applied, quota, auth, stateHash: this.stateHash() });
  }

  openHistoryImage(): HistoryImage {
    assert(!this.busy, "an image is of the state between batches");
    return openHistoryImage(this.mvcc, this.context.auth, this.isFenced);
  }

  private nextGroup(batch: Batch): boolean {
    const { cursor } = batch;
    if (!cursor.nextGroup()) {
      return false;
    }
    const id = cursor.session;
    this.session = id === NO_SESSION ? undefined : this.sessions.use(id as SessionId, cursor.firstUnacked, batch.slot);
    return true;
  }

  /** Admits the command at the cursor and runs it, to its end where it is a plain put. */
  private startCommand(batch: Batch): void {
    const { cursor } = batch;
    const { session, context } = this;
    if (session === undefined) {
      if (cursor.session !== NO_SESSION) {
        this.refuse(batch, kvError("session-expired"));
        return;
      }
    } else {
      const admission = this.sessions.admit(session, cursor.seq);
      if (admission === "repeat") {
        batch.sink.onReply(session.id, cursor.seq, this.repeatedReply(cursor, session), "repeat");
        return;
      }
      if (admission !== "execute") {
        this.refuse(batch, kvError(REFUSED_AS[admission]));
        return;
      }
    }
    const { payload, commandFrom, commandEnd } = cursor;
    const tagAt = readSignature(payload, commandFrom, commandEnd, context);
    const isOfUsers = tagAt > commandFrom || payload[tagAt] === COMMAND_TAG.auth;
    if ((isOfUsers && !context.rules.hasUsers) || isAboveLevel(payload[tagAt], context.rules)) {
      throw new MalformedBytes(`command of kind ${payload[commandFrom]} in a slot whose level lacks it`);
    }
    if (payload[tagAt] !== COMMAND_TAG.plainPut || !this.plainPut(batch, tagAt + 1)) {
      this.work = applyCommand(context, decodeCommand(payload.subarray(commandFrom, commandEnd)), session?.owner ?? NOBODY);
      this.mvcc.isCommandRunning = true;
      this.workFrom = this.mvcc.log.end;
    }
  }

  /** The first outcome, whatever the rights are now: a refusal would say that the write was not applied. Only what it shows needs a right. */
  private repeatedReply({ payload, commandFrom, commandEnd, seq }: BatchCursor, session: Session): Reply {
    const { context } = this;
    const reply = replyFromKept(session.replyOf(seq));
    if (!context.auth.isEnabled) {
      return reply;
    }
    readSignature(payload, commandFrom, commandEnd, context);
    if (reply.kind === "error") {
      return { ...reply, error: shownTo(context, reply.error) };
    }
    return mayReadReply(context.auth, context.caller, reply)
      ? reply
      : { kind: "error", revision: reply.revision, error: kvError("reply-dropped") };
  }

  /** True when the command ended. */
  private continueCommand(batch: Batch, work: Sliced<Reply>): boolean {
    const turn = work.next();
    if (turn.done !== true) {
      return false;
    }
    this.work = undefined;
    this.mvcc.isCommandRunning = false;
    const reply = turn.value;
    const { session } = this;
    if (session !== undefined && this.sessions.holds(session)) {
      keptForm(reply, this.kept);
      this.sessions.keep(session, batch.cursor.seq, this.kept, this.context.rules);
    }
    batch.sink.onReply(batch.cursor.session as SessionId, batch.cursor.seq, reply, this.execution);
    this.reclaimer.step(Math.min(this.mvcc.log.end - this.workFrom, TXN_OPERATIONS_MAX) * RECLAIM_UNITS_PER_WRITE);
    return true;
  }

  /** The hot path: reads key and value in place and copies them once, into the slab. Declines a put that may have to be refused. */
  private plainPut(batch: Batch, at: number): boolean {
    const { cursor } = batch;
    const { mvcc, session } = this;
    const keyFrom = this.readKeyLength(cursor, at);
    const valueFrom = keyFrom + this.keyLength;
    const valueLength = cursor.commandEnd - valueFrom;
    if (!this.admitsPlainPut(this.keyLength, valueLength)) {
      return false;
    }
    if (this.context.auth.isEnabled && !this.mayPut(cursor.payload.subarray(keyFrom, valueFrom))) {
      return false;
    }
    mvcc.draftPair(cursor.payload, keyFrom, valueFrom, cursor.commandEnd);
    const isInIndex = mvcc.locateDraft();
    if (!haveRoomFor(mvcc.draftQuota, cursor.commandEnd - keyFrom + VERSION_OVERHEAD_BYTES)) {
      return false;
    }
    const next = mvcc.visibleRevision + 1;
    mvcc.putDraft(isInIndex, next);
    mvcc.visibleRevision = next;
    if (session !== undefined) {
      const { kept } = this;
      kept.state = REPLY_STATE.put;
      kept.revision = next;
      kept.detail = 0;
      kept.bytes = undefined;
      this.sessions.keep(session, cursor.seq, kept, this.context.rules);
    }
    batch.sink.onReply(cursor.session as SessionId, cursor.seq, { kind: "put", revision: next as Revision }, this.execution);
    return true;
  }

  private mayPut(key: Uint8Array): boolean {
    const { auth, caller, passwordStamp } = this.context;
    const refused = checkRight(auth, caller, "write", { key }) ?? checkOwner(auth, caller, this.session?.owner ?? NOBODY);
    return refused === undefined && !isProofStale(auth, caller, passwordStamp);
  }

  private keyLength = 0;

  /** Reads the key's length at `at` into `keyLength`; returns where the key begins. */
  private readKeyLength(cursor: BatchCursor, at: number): number {
    const { payload, commandEnd } = cursor;
    let length = 0;
    let from = at;
    for (let shift = 0; shift < 28 && from < commandEnd; shift += 7) {
      const byte = payload[from++] as number;
      length |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        if (length > commandEnd - from) {
          break;
        }
        this.keyLength = length;
        return from;
      }
    }
    throw new MalformedBytes(`put with a key that does not fit, at byte ${at}`);
  }

  private admitsPlainPut(keyLength: number, valueLength: number): boolean {
    const isValid = keyLength > 0 && keyLength <= PLAIN_KEY_BYTES_MAX && valueLength <= VALUE_BYTES_MAX;
    return isValid && this.context.quota.hasRoomFor(keyLength + valueLength + VERSION_OVERHEAD_BYTES);
  }

  /** A refusal of the session's rules: nothing was executed and nothing is kept. */
  private refuse(batch: Batch, error: KvError): void {
    batch.sink.onReply(batch.cursor.session as SessionId, batch.cursor.seq, refusal(this.mvcc, error));
  }
}

function isAboveLevel(tag: number | undefined, rules: SlotRules): boolean {
  switch (tag) {
    case COMMAND_TAG.setAlarm:
      return !rules.hasAlarms;
    case COMMAND_TAG.setPrefixQuota:
      return !rules.hasPrefixQuotas;
    case COMMAND_TAG.setFence:
      return !rules.hasFence;
    case COMMAND_TAG.beat:
    case COMMAND_TAG.renewLease:
      return !rules.hasBeats;
    default:
      return false;
  }
}
