/**
 * Builds a state from the history of another system, all at once. Each version brings its own numbers, because compaction may have
 * removed the versions before it, even the one that a deletion deleted.
 */
import { AuthTable } from "../auth/auth-table.ts";
import { IndexCursor } from "../index/index-cursor.ts";
import type { KvStore } from "../kv-store.ts";
import { LEASE_TIMING } from "../leases/beats.ts";
import { FIRST_KEY, type LeaseId, NO_LEASE, OPEN_END, type Pair } from "../model.ts";
import { runToEnd } from "../operations/budget.ts";
import { Quota } from "../operations/quota.ts";
import { SESSION_LIMITS, SessionTable } from "../sessions/session-table.ts";
import type { ValuePlace } from "../versions/left-values.ts";
import { Mvcc } from "../versions/mvcc.ts";
import { Reclaimer } from "../versions/reclaim.ts";
import { NO_BYTES, NO_ROW, type Row } from "../versions/versions.ts";
import type { RestoredState } from "./snapshot-restore.ts";

/** The slot that a loaded store has applied. Slot 0 is that of the empty store. */
const LOADED_SLOT = 1;

/** `orphans`: the keys whose lease was not added. They have none now. */
export type Loaded = { readonly store: KvStore; readonly orphans: number };

export class HistoryLoad {
  private readonly mvcc = new Mvcc();
  private readonly reclaimer = new Reclaimer(this.mvcc);
  private readonly makeStore: (state: RestoredState) => KvStore;
  private namesLease = false;

  constructor(makeStore: (state: RestoredState) => KvStore) {
    this.makeStore = makeStore;
    this.mvcc.versions.slab.expectGrowth(true);
  }

  get memoryBytes(): number {
    return this.mvcc.memoryBytes;
  }

  /**
   * Before the versions. A lease that was added already stays as it is.
   * A long one keeps its age, as if it had been granted that many beats before the first.
   */
  addLease(id: LeaseId, ttlSeconds: number, secondsPassed = 0): void {
    const { leases } = this.mvcc;
    const beats = ttlSeconds < LEASE_TIMING.longSeconds ? 0 : Math.floor(secondsPassed / LEASE_TIMING.beatSeconds);
    if (leases.get(id) === undefined) {
      leases.grant(id, ttlSeconds, LOADED_SLOT, 0 - beats);
      if (beats > 0) {
        leases.beat(1);
      }
    }
  }

  /** After the versions, in place of `addLease`: adds those of `ttlsSeconds` that have a key. */
  addLeasesOfKeys(ttlsSeconds: ReadonlyMap<LeaseId, number>): void {
    const { versions, leases } = this.mvcc;
    for (const row of this.newestRows()) {
      const id = versions.leaseOf(row) as LeaseId;
      const ttlSeconds = ttlsSeconds.get(id);
      if (ttlSeconds !== undefined) {
        this.addLease(id, ttlSeconds);
        leases.attach(row);
      }
    }
  }

  /** In the order in which they were written. A deletion has only its key and `modRevision`. A value with a `place` may be left there. */
  addVersion({ key, value, createRevision, modRevision, version, lease }: Pair, place?: ValuePlace): void {
    const { mvcc } = this;
    const { versions, index, leases } = mvcc;
    mvcc.draftKey(key, 0, key.length);
    mvcc.draftValue(value, 0, value.length);
    if (lease === NO_LEASE) {
      mvcc.draftLease(0, 0);
    } else {
      mvcc.draftLease(Number(BigInt.asUintN(32, lease)), Number(BigInt.asUintN(32, lease >> 32n)));
      this.namesLease = true;
    }
    const before = mvcc.locateDraft() ? index.row() : NO_ROW;
    const { draft } = versions;
    draft.previous = before;
    draft.revision = modRevision;
    draft.createRevision = createRevision;
    draft.version = version;
    const row = versions.add();
    // A key that loses its lease is hashed again, with its value.
    if (place !== undefined && (lease === NO_LEASE || leases.get(lease) !== undefined)) {
      versions.leaveValue(row, place);
    }
    if (before === NO_ROW) {
      index.insert(row);
    } else {
      index.setRow(row);
      leases.detach(before);
      mvcc.keys -= versions.isTombstone(before) ? 0 : 1;
    }
    mvcc.keys += version === 0 ? 0 : 1;
    leases.attach(row);
    mvcc.record(row);
  }

  /** Between two revisions: frees the versions that were replaced or deleted. `revision` is that of the last one added. */
  forgetHistory(revision: number): void {
    const { mvcc } = this;
    mvcc.visibleRevision = revision;
    mvcc.compact(revision);
    this.reclaimer.step(Number.POSITIVE_INFINITY);
  }

  leasesOfKeys(): ReadonlySet<LeaseId> {
    const used = new Set<LeaseId>();
    for (const row of this.newestRows()) {
      used.add(this.mvcc.versions.leaseOf(row) as LeaseId);
    }
    return used;
  }

  finish({ revision, compactedRevision }: { readonly revision: number; readonly compactedRevision: number }): Loaded {
    const { mvcc } = this;
    mvcc.draftPair(NO_BYTES, 0, 0, 0);
    mvcc.versions.slab.expectGrowth(false);
    mvcc.visibleRevision = revision;
    if (compactedRevision > mvcc.compactedRevision) {
      mvcc.compact(compactedRevision);
      const budget = { left: 0 };
      mvcc.dropReplaced(runToEnd(budget, mvcc.replacedAt(compactedRevision + 1, budget)));
    }
    const orphans = this.namesLease ? this.freeOrphans() : 0;
    const state = { mvcc, sessions: new SessionTable(SESSION_LIMITS), slot: LOADED_SLOT, quota: new Quota(mvcc), auth: new AuthTable() };
    return { store: this.makeStore(state), orphans };
  }

  /** A key must not name a lease that is gone: if that id is granted again, only the servers that load a later snapshot would attach it. */
  private freeOrphans(): number {
    const { versions, leases, retained } = this.mvcc;
    let orphans = 0;
    for (const row of this.newestRows()) {
      if (versions.leaseOf(row) !== NO_LEASE && leases.ofRow(row) === undefined) {
        retained.subtract(versions.hashHighOf(row), versions.hashLowOf(row), versions.weightOf(row));
        versions.clearLease(row);
        retained.add(versions.hashHighOf(row), versions.hashLowOf(row), versions.weightOf(row));
        orphans++;
      }
    }
    return orphans;
  }

  private *newestRows(): Generator<Row, void> {
    const cursor = new IndexCursor(this.mvcc.index, FIRST_KEY, OPEN_END);
    cursor.resume();
    for (let row = cursor.next(); row !== NO_ROW; row = cursor.next()) {
      yield row;
    }
  }
}
