/**
 * The commands that the coordinator proposes by itself: compaction of history that is too old or too large, the quota, and the
 * expiry of sessions nobody used for long. Every replica then does the same at the same slot. Every server samples what it has
 * applied, by its monotonic clock, so that an election loses no ages. It applies nothing before that is decided, so a server that lags,
 * replays its log or installs a snapshot takes revisions for younger than they are: history may be kept longer, never shorter.
 */

import { Samples } from "../../../base/samples.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import { type Caller, SERVER } from "../../kv/auth/model.ts";
import { stampOf } from "../../kv/auth/rights.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import { type Command, encodeCommand, encodeSigned } from "../../kv/operations/command.ts";
import type { Applier } from "../loop/applier.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { Write } from "../requests/write.ts";
import type { WriteQueue } from "../requests/write-queue.ts";
import type { ServerConfig } from "../terms/config.ts";
import { quotaWithin } from "../terms/memory.ts";
import type { Retention } from "./retention.ts";
import { TableLimits } from "./table-limits.ts";

/** How often the coordinator checks. */
export const CHECK_INTERVAL_MS = 1000;
/** History and sessions may stay this share of their time longer, because old samples are thinned. A year then needs about 1,500. */
const LATE_SHARE = 1 / 20;
/** A session that was not used for this long expires: a server that stopped leaves one behind at each start. */
export const SESSION_IDLE_MS = 3_600_000;
/** Sessions are not expired until this many slots were used, so that an idle cluster writes nothing. */
export const SESSION_EXPIRY_SLOTS_MIN = 1000;
/** A command whose effect does not show in the state is proposed again after this. */
const REPEAT_MS = 5000;

export type HousekeepingOptions = {
  readonly config: Pick<ServerConfig, "historyMaxAgeMs" | "quotaBytes" | "isSet">;
  readonly applier: Pick<Applier, "store">;
  readonly driver: Pick<ReplicaDriver, "replica">;
  readonly retention: Retention;
  /** The memory of the smallest server. */
  readonly memory: { readonly bytes: number; readonly isKnown: boolean };
  /** Whether this server started without data. */
  readonly isNew: boolean;
  readonly writes: Pick<WriteQueue, "submitOwn">;
};

type Sample = { readonly at: Micros; readonly revision: number; readonly slot: number };

export class Housekeeping {
  private readonly options: HousekeepingOptions;
  private readonly samples = new Samples<Sample>(LATE_SHARE);
  private readonly tableLimits: TableLimits;
  private active = false;
  /** The last slot that earlier coordinators may have decided. */
  private inherited = 0;
  private nextCheck: Micros = 0;
  private compactingTo = 0;
  private expiredBelow = 0;
  private repeatAt: Micros = 0;
  /** Whether the first quota waits until the memory of every voter is known. */
  private awaitsMemory = false;

  constructor(options: HousekeepingOptions) {
    this.options = options;
    this.tableLimits = new TableLimits({
      memory: options.memory,
      propose: (command, caller) => this.propose(command, caller),
      slotAt: (time) => this.samples.at(time)?.slot ?? 0,
    });
  }

  onCoordination(active: boolean): void {
    const { decided, coordinator } = this.options.driver.replica;
    this.active = active;
    this.inherited = Math.max(decided, coordinator?.recovered ?? 0);
    // What was proposed under the last ballot may be lost.
    this.compactingTo = 0;
    this.expiredBelow = 0;
    this.repeatAt = 0;
    this.nextCheck = 0;
  }

  tick(now: Micros): void {
    const store = this.options.applier.store;
    this.sample(now, store);
    // Until it has applied what its predecessors decided, a coordinator sees an old quota and an old size.
    if (!this.active || store.appliedSlot < this.inherited) {
      return;
    }
    this.tableLimits.tick(now, store);
    if (now < this.nextCheck) {
      if (this.options.retention.isUrgent(store)) {
        this.compact(now, store);
      }
      return;
    }
    this.nextCheck = now + CHECK_INTERVAL_MS * MICROS_A_MILLI;
    if (now >= this.repeatAt || (this.awaitsMemory && this.options.memory.isKnown)) {
      this.repeatAt = now + REPEAT_MS * MICROS_A_MILLI;
      this.compactingTo = 0;
      this.setQuota(store);
    }
    this.compact(now, store);
    this.expireSessions(now, store);
  }

  /** Without a setting, a new cluster gets the quota that its memory allows, and the quota rises with that. It never falls. */
  private setQuota(store: KvStore): void {
    const { config, memory } = this.options;
    const { quotaBytes, quotaCountsHistory: wasNeverSet } = store.stats();
    const allowed = quotaWithin(memory.bytes);
    // The wait for the voters may outlast a restart. But data from before there was a quota to set must go on fitting.
    const isNew = this.options.isNew || store.liveBytes < allowed;
    const usual = wasNeverSet && isNew ? allowed : Math.max(quotaBytes, memory.isKnown ? allowed : 0);
    const bytes = config.isSet.quotaBytes ? config.quotaBytes : usual;
    this.awaitsMemory = wasNeverSet && isNew && !config.isSet.quotaBytes && !memory.isKnown;
    if (!this.awaitsMemory && (wasNeverSet || bytes !== quotaBytes)) {
      this.propose({ kind: "setQuota", bytes });
    }
  }

  private sample(now: Micros, { revision, appliedSlot: slot }: KvStore): void {
    const last = this.samples.all.at(-1);
    if (last?.revision === revision && last.slot === slot) {
      return; // nothing was written: the older sample says more
    }
    this.samples.add({ at: now, revision, slot });
  }

  private compact(now: Micros, store: KvStore): void {
    if (store.isFenced) {
      return;
    }
    const { retention } = this.options;
    const expired = Math.max(this.targetByAge(now), retention.targetByRevisions(now, store));
    const byBytes = this.compactingTo <= store.compactedRevision ? retention.targetByBytes(now, store, expired) : 0;
    // Keep the newest revision: clients that read it watch from there, even if nothing was written for a long time.
    const target = Math.min(Math.max(expired, byBytes), store.revision - 1);
    if (target > store.compactedRevision && target > this.compactingTo) {
      this.compactingTo = target;
      this.propose({ kind: "compact", revision: target });
    }
  }

  /** Keeps the newest revision that is known to be older than the limit: whatever it superseded has been history for as long. */
  private targetByAge(now: Micros): number {
    const horizon = now - this.options.config.historyMaxAgeMs * MICROS_A_MILLI;
    return (this.samples.at(horizon)?.revision ?? 1) - 1;
  }

  private expireSessions(now: Micros, store: KvStore): void {
    const horizon = now - SESSION_IDLE_MS * MICROS_A_MILLI;
    const below = this.samples.at(horizon)?.slot ?? 0;
    if (below - this.expiredBelow >= SESSION_EXPIRY_SLOTS_MIN && store.stats().sessions > 0) {
      this.expiredBelow = below;
      this.propose({ kind: "expireSessions", usedBelowSlot: below });
    }
  }

  /** Clients compact too, so that needs a signature. One that was proposed just before users were enabled is refused, and repeated. */
  private propose(command: Command, caller: Caller = SERVER): Write {
    const { applier, writes } = this.options;
    const { auth } = applier.store;
    return writes.submitOwn(
      auth.isEnabled ? encodeSigned({ caller, passwordStamp: stampOf(auth, caller) }, command) : encodeCommand(command),
    );
  }
}
