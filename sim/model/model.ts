/**
 * The reference model: the store, written a second time and as plainly as possible. The property tests of src/core/kv and the
 * simulator's checkers compare the real store with it. It shares types and limits with the store, and must never share logic.
 */
import { QUOTA_SHARE_HIGH } from "../../src/base/quota-share.ts";
import { NOBODY } from "../../src/core/kv/auth/model.ts";
import type { KvError, KvErrorKind } from "../../src/core/kv/error.ts";
import {
  LEASE_OVERHEAD_BYTES,
  LEASE_TTL_SECONDS_MAX,
  QUOTA_BYTES_DEFAULT,
  SESSION_OUTSTANDING_MAX,
  TXN_OPERATIONS_MAX,
} from "../../src/core/kv/limits.ts";
import type { Operation } from "../../src/core/kv/model.ts";
import {
  type DeleteRangeRequest,
  type LeaseId,
  NO_LEASE,
  type OperationResult,
  type Pair,
  type PutRequest,
  type RangeRequest,
  type RangeResult,
  type Revision,
  type SessionId,
  type TxnRequest,
} from "../../src/core/kv/model.ts";
import type { Command, GrantLease, Signature } from "../../src/core/kv/operations/command.ts";
import type { Reply } from "../../src/core/kv/operations/reply.ts";
import { Violation } from "../observer.ts";
import { keysUnder, PrefixQuotas, type Quota, withUse } from "./prefix-quotas.ts";
import { reserveAbove, weighWrites } from "./reserve.ts";
import { checkIntervals, checkKey, checkPut, checkTxn, holds, Refused, select } from "./rules.ts";
import { Users } from "./users.ts";
import { nameOf, Versions, weightOf } from "./versions.ts";

type Session = { readonly owner: number; lastSlot: number; lastUse: number; prunedTo: number; readonly replies: Map<number, Reply> };
/** The place of a request in the log; session 0 means no session. */
export type Origin = {
  readonly slot: number;
  readonly session: number;
  readonly seq: number;
  readonly firstUnacked: number;
  readonly signature?: Signature;
  /** Whether it follows another request of its group. A group uses its session once, at its start. */
  readonly continuesGroup?: boolean;
};

const UNSIGNED: Signature = { caller: NOBODY, passwordStamp: 0 };

const oldestOf = (sessions: readonly Session[]): Session | undefined => sessions.toSorted((a, b) => a.lastUse - b.lastUse)[0];

/** Answers every command and every range as the store must. */
export class Model {
  revision = 1 as Revision;
  quotaBytes = QUOTA_BYTES_DEFAULT;
  readonly versions = new Versions();
  readonly users = new Users();
  readonly sessions = new Map<number, Session>();
  /** The slot that granted each lease. */
  readonly leases = new Map<LeaseId, number>();
  readonly prefixQuotas = new PrefixQuotas();
  /** Requests that ran, were answered from their session, or were turned away by it; and sessions that expired. */
  readonly counts = { executed: 0, repeated: 0, turnedAway: 0, expired: 0 };
  /** The cluster's level at the slot of the next request. */
  level = Number.POSITIVE_INFINITY;
  private quotaCountsHistory = true;
  /** The growth that the quota refused last, while the store is full. */
  private refusedBytes = 0;
  private takeOvers = 0;
  private nextSession = 1;
  private uses = 0;
  private readonly sessionsMax: number;

  constructor(sessionsMax: number) {
    this.sessionsMax = sessionsMax;
  }

  /** The pairs that exist, sorted by key. */
  get pairs(): readonly Pair[] {
    return this.versions.at(this.revision);
  }

  /** The bytes of the leases, and of the pairs with their history. */
  get dataBytes(): number {
    return this.versions.bytes + this.leases.size * LEASE_OVERHEAD_BYTES;
  }

  /** The bytes of the leases, and of the pairs that exist. */
  get liveBytes(): number {
    return this.versions.liveBytes + this.leases.size * LEASE_OVERHEAD_BYTES;
  }

  /** The quotas of prefixes, in their order. */
  get quotas(): readonly Quota[] {
    return withUse(this.prefixQuotas.limits, this.pairs);
  }

  get isFull(): boolean {
    return this.countedBytes >= this.quotaBytes * QUOTA_SHARE_HIGH && this.countedBytes + this.refusedBytes > this.quotaBytes;
  }

  private get countedBytes(): number {
    return this.quotaCountsHistory ? this.dataBytes : this.liveBytes;
  }

  leaseKeys(id: LeaseId): Uint8Array[] {
    return this.pairs.filter(({ lease }) => lease === id).map(({ key }) => key);
  }

  range(request: RangeRequest): RangeResult | KvError {
    try {
      return this.readRange(request);
    } catch (error) {
      if (error instanceof Refused) {
        return error.kvError;
      }
      throw error;
    }
  }

  request(use: Origin, command: Command): Reply {
    if (command.kind === "setPrefixQuota" && this.level < 14) {
      throw new Violation("level", `a prefix's quota is in the log at level ${this.level}`);
    }
    if (use.session === 0) {
      return this.execute(command, use);
    }
    const session = this.sessions.get(use.session);
    if (session === undefined) {
      return this.turnAway("session-expired");
    }
    session.lastSlot = use.slot;
    session.lastUse = use.continuesGroup === true ? session.lastUse : ++this.uses;
    for (; session.prunedTo < use.firstUnacked; session.prunedTo++) {
      session.replies.delete(session.prunedTo);
    }
    if (use.seq < session.prunedTo) {
      return this.turnAway("stale-sequence");
    }
    if (use.seq >= session.prunedTo + SESSION_OUTSTANDING_MAX) {
      return this.turnAway("too-many-outstanding");
    }
    const kept = session.replies.get(use.seq);
    if (kept !== undefined) {
      this.counts.repeated++;
      const { caller } = use.signature ?? UNSIGNED;
      if (kept.kind === "error") {
        return { ...kept, error: this.shownTo(caller, kept.error) };
      }
      const isReadable = pairsOf(kept).every(({ key }) => this.users.may(caller, "read", { key }));
      return isReadable ? kept : { kind: "error", revision: kept.revision, error: { kind: "reply-dropped", limit: 0, size: 0 } };
    }
    const reply = this.execute(command, use);
    session.replies.set(use.seq, reply);
    return reply;
  }

  private turnAway(kind: KvErrorKind): Reply {
    this.counts.turnedAway++;
    return { kind: "error", revision: this.revision, error: { kind, limit: 0, size: 0 } };
  }

  private execute(command: Command, { slot, session, signature = UNSIGNED }: Origin): Reply {
    this.counts.executed++;
    this.refusedBytes = this.isFull ? this.refusedBytes : 0;
    try {
      const owners = [session, command.kind === "closeSession" ? command.session : 0].map((id) => this.sessions.get(id)?.owner ?? NOBODY);
      this.users.check(signature, command, owners, (lease) => this.leaseKeys(lease));
      const reply = this.run(command, slot, signature.caller);
      this.revision = reply.revision;
      return reply;
    } catch (error) {
      if (!(error instanceof Refused)) {
        throw error;
      }
      this.versions.rollBack(this.revision);
      return { kind: "error", revision: this.revision, error: this.shownTo(signature.caller, error.kvError) };
    }
  }

  /** Only a caller who may read all keys of a full prefix learns that prefix and its figures. */
  private shownTo(caller: number, error: KvError): KvError {
    const isSecret = error.prefix !== undefined && !this.users.may(caller, "read", keysUnder(error.prefix));
    return isSecret ? { kind: error.kind, limit: 0, size: 0 } : error;
  }

  /** The revision with the writes of the running command. */
  private get newest(): Revision {
    return Math.max(this.revision, this.versions.all.at(-1)?.revision ?? 0) as Revision;
  }

  private run(command: Command, slot: number, caller: number): Reply {
    const { revision } = this;
    switch (command.kind) {
      case "put":
        checkPut(command);
        this.checkLease(command);
        this.checkWrites([command], this.growthOf(command));
        return this.put(command);
      case "deleteRange":
        checkKey(command.key);
        return this.deleteRange(command);
      case "txn":
        return this.txn(command);
      case "compact":
        return this.compact(command.revision);
      case "skipRevisions":
        this.users.tokens = [];
        this.versions.compact(revision + command.by);
        return { kind: "compact", revision: (revision + command.by) as Revision };
      case "grantLease":
        return this.grantLease(command, slot);
      case "revokeLease":
        return this.endLease(command.lease);
      case "endLease":
        if (this.leases.get(command.lease) !== command.grantSlot || this.takeOvers !== command.takeOvers) {
          throw new Refused("lease-not-found");
        }
        return this.endLease(command.lease);
      case "takeOverLeases":
        this.takeOvers++;
        return { kind: "leasesTakenOver", revision };
      case "beat":
      case "renewLease":
        if (this.level < 11) {
          throw new Error(`A ${command.kind} is in the log at level ${this.level}.`);
        }
        return { kind: "leasesTakenOver", revision }; // they change only when leases end, and holders judge that
      case "registerSession":
        return { kind: "registered", revision, session: this.register(slot, this.users.isEnabled ? caller : NOBODY), nonce: command.nonce };
      case "closeSession":
        return { kind: "sessionsExpired", revision, count: this.sessions.delete(command.session) ? 1 : 0 };
      case "expireSessions":
        return { kind: "sessionsExpired", revision, count: this.expire(({ lastSlot }) => lastSlot < command.usedBelowSlot) };
      case "setQuota":
        this.quotaBytes = command.bytes;
        this.quotaCountsHistory = command.countsHistory === true;
        this.refusedBytes = 0;
        return { kind: "quotaSet", revision };
      case "setPrefixQuota":
        this.users.revision += this.prefixQuotas.set(command.prefix, command.limitBytes, this.pairs) ? 1 : 0;
        return { kind: "quotaSet", revision };
      case "setAlarm":
      case "setFence":
        throw new Error("The model has no alarms, and no workload raises one.");
      case "auth":
        this.users.change(command.change, this.level);
        return { kind: "auth", revision, authRevision: this.users.revision, slot };
    }
  }

  private register(slot: number, owner: number): SessionId {
    this.sessions.set(this.nextSession, { owner, lastSlot: slot, lastUse: ++this.uses, prunedTo: 0, replies: new Map() });
    if (this.sessions.size > this.sessionsMax) {
      const evicted = this.level < 11 ? oldestOf([...this.sessions.values()]) : this.oldestOfLargestOwner();
      this.expire((session) => session === evicted);
    }
    return this.nextSession++ as SessionId;
  }

  /** The map is in the order of ids, and the sort is stable. */
  private oldestOfLargestOwner(): Session | undefined {
    const all = [...this.sessions.values()];
    const ownOf = ({ owner }: Session): Session[] => all.filter((other) => other.owner === owner);
    const oldest = all.filter((session) => session === oldestOf(ownOf(session)));
    return oldest.sort((a, b) => ownOf(b).length - ownOf(a).length || a.lastSlot - b.lastSlot)[0];
  }

  private expire(isOld: (session: Session) => boolean): number {
    const gone = [...this.sessions].filter(([, session]) => isOld(session));
    for (const [id] of gone) {
      this.sessions.delete(id);
    }
    this.counts.expired += gone.length;
    return gone.length;
  }

  private compact(to: number): Reply {
    const { versions } = this;
    const { compacted, bytes } = versions;
    if (to > this.revision) {
      throw new Refused("future-revision");
    }
    versions.compact(to, this.level < 12 ? to : Math.min(to + 1, this.revision));
    if (to <= compacted && compacted > 0 && versions.bytes === bytes) {
      throw new Refused("compacted");
    }
    return { kind: "compact", revision: this.revision };
  }

  private grantLease({ lease, ttlSeconds }: GrantLease, slot: number): Reply {
    if (lease === 0n) {
      throw new Refused("lease-not-found");
    }
    if (ttlSeconds > LEASE_TTL_SECONDS_MAX) {
      throw new Refused("lease-ttl-too-large", LEASE_TTL_SECONDS_MAX, ttlSeconds);
    }
    if (this.leases.has(lease)) {
      throw new Refused("lease-exists");
    }
    this.checkQuota(LEASE_OVERHEAD_BYTES, ttlSeconds > 60 ? 2 : 6);
    this.leases.set(lease, slot);
    return { kind: "leaseGranted", revision: this.revision, lease, ttlSeconds };
  }

  private endLease(lease: LeaseId): Reply {
    if (!this.leases.delete(lease)) {
      throw new Refused("lease-not-found");
    }
    for (const key of this.leaseKeys(lease)) {
      this.deleteRange({ key });
    }
    return { kind: "leaseEnded", revision: this.newest };
  }

  private checkLease({ lease = NO_LEASE }: PutRequest): void {
    if (lease !== NO_LEASE && !this.leases.has(lease)) {
      throw new Refused("lease-not-found");
    }
  }

  private get hasReserve(): boolean {
    return this.level >= 14 && !this.quotaCountsHistory;
  }

  private checkWrites(operations: readonly Operation[], growthOfPuts: number): void {
    this.prefixQuotas.check(operations, () => this.pairs);
    if (!this.hasReserve) {
      this.checkQuota(growthOfPuts, 0);
      return;
    }
    const { growth, eighths } = weighWrites(operations, (key) => this.versions.get(nameOf(key), this.revision));
    this.checkQuota(growth, eighths);
  }

  /** The command may use so many `eighths` of the reserve. */
  private checkQuota(growth: number, eighths: number): void {
    const reserve = this.hasReserve ? reserveAbove(this.quotaBytes) : 0;
    if (growth > 0 && this.countedBytes + growth > this.quotaBytes + (reserve * eighths) / 8) {
      this.refusedBytes = this.quotaCountsHistory ? 0 : growth;
      throw new Refused("quota-exceeded", this.quotaBytes, this.countedBytes + growth);
    }
  }

  /** The value and lease that a put writes. It can keep the old ones only if the key exists. */
  private contentOf({ key, value, lease = NO_LEASE, ignoreValue = false, ignoreLease = false }: PutRequest): Pick<Pair, "value" | "lease"> {
    const old = ignoreValue || ignoreLease ? this.versions.get(nameOf(key), this.newest) : { value, lease };
    if (old === undefined) {
      throw new Refused("key-not-found");
    }
    return { value: ignoreValue ? old.value : value, lease: ignoreLease ? old.lease : lease };
  }

  private growthOf(put: PutRequest): number {
    const old = this.quotaCountsHistory ? undefined : this.versions.get(nameOf(put.key), this.revision);
    return weightOf(put.key, this.contentOf(put).value) - (old === undefined ? 0 : weightOf(old.key, old.value));
  }

  private put(put: PutRequest): Reply & OperationResult {
    const { key } = put;
    const revision = (this.revision + 1) as Revision;
    const previous = this.versions.get(nameOf(key), revision);
    const { value, lease } = this.contentOf(put);
    const { createRevision = revision, version = 0 } = previous ?? {};
    this.versions.add({ revision, key, pair: { key, value, lease, createRevision, modRevision: revision, version: version + 1 } });
    return put.prevKv === true && previous !== undefined ? { kind: "put", revision, previous } : { kind: "put", revision };
  }

  private deleteRange(request: DeleteRangeRequest): Reply & OperationResult {
    const gone = this.versions.at(this.newest, request);
    for (const { key } of gone) {
      this.versions.add({ revision: this.revision + 1, key, pair: undefined });
    }
    return { kind: "deleteRange", revision: this.newest, deleted: gone.length, previous: request.prevKv === true ? gone : [] };
  }

  private readRange(request: RangeRequest): RangeResult {
    const { newest, versions } = this;
    const asked = request.revision ?? 0;
    checkKey(request.key);
    if (asked > newest) {
      throw new Refused("future-revision");
    }
    if (asked > 0 && (asked < versions.compacted || (asked === versions.compacted && asked < this.revision))) {
      throw new Refused("compacted");
    }
    return { revision: newest, ...select(request, versions.at(asked > 0 ? asked : newest, request)) };
  }

  /** Compares see the state before the outermost transaction. */
  private succeeds({ compares }: TxnRequest): boolean {
    return compares.every((compare) => holds(compare, this.versions.at(this.revision, compare)));
  }

  /** The operations that will run, including those of nested transactions. */
  private chosen(txn: TxnRequest): readonly Operation[] {
    return (this.succeeds(txn) ? txn.success : txn.failure).flatMap((one) => (one.kind === "txn" ? this.chosen(one) : one));
  }

  private txn(txn: TxnRequest): Reply {
    checkTxn(txn, TXN_OPERATIONS_MAX);
    checkIntervals(txn.success);
    checkIntervals(txn.failure);
    const chosen = this.chosen(txn);
    let growth = 0;
    for (const put of chosen.filter((one) => one.kind === "put")) {
      growth += this.growthOf(put);
      this.checkLease(put);
    }
    for (const range of chosen.filter((one) => one.kind === "range")) {
      this.readRange(range);
    }
    this.checkWrites(chosen, growth);
    const writes = chosen.some(
      (one) => one.kind === "put" || (one.kind === "deleteRange" && this.versions.at(this.revision, one).length > 0),
    );
    return this.runTxn(txn, (this.revision + (writes ? 1 : 0)) as Revision);
  }

  private runTxn(txn: TxnRequest, revision: Revision): Reply & OperationResult {
    const succeeded = this.succeeds(txn);
    const runOne = (operation: Operation): OperationResult => {
      switch (operation.kind) {
        case "put":
          return this.put(operation);
        case "deleteRange":
          return this.deleteRange(operation);
        case "range":
          return { kind: "range", ...this.readRange(operation) };
        case "txn":
          return this.runTxn(operation, revision);
      }
    };
    return { kind: "txn", revision, succeeded, results: (succeeded ? txn.success : txn.failure).map(runOne) };
  }
}

function pairsOf(reply: Reply | OperationResult): readonly Pair[] {
  if (reply.kind === "txn") {
    return reply.results.flatMap(pairsOf);
  }
  return reply.kind === "range" ? reply.pairs : "previous" in reply ? [reply.previous ?? []].flat() : [];
}
