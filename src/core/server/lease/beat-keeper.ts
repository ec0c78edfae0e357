/**
 * Proposes what long leases need in the log: beats, and renewals (PROTOCOL §5.3, rules L7 and L8). Every server notes when it applied the
 * last beat, so that a new coordinator keeps the pace of the old one.
 */

import { MICROS_A_SECOND } from "../../../base/time.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { LeaseTiming } from "../../kv/leases/beats.ts";
import type { LeaseId } from "../../kv/model.ts";
import { type Command, encodeCommand } from "../../kv/operations/command.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Applier } from "../loop/applier.ts";
import type { Write } from "../requests/write.ts";
import type { WriteQueue } from "../requests/write-queue.ts";

/** Renewals proposed and not answered yet. Others wait, so that they leave room for clients' writes. */
export const RENEWALS_OPEN_MAX = 5000;
/** A command without effect after this long may be lost, and is proposed again. */
const AGAIN_MICROS = MICROS_A_SECOND;

export type BeatKeeperOptions = {
  readonly clock: Pick<Clock, "nowMicros">;
  readonly applier: Pick<Applier, "store">;
  readonly writes: Pick<WriteQueue, "submitOwn">;
};

export class BeatKeeper {
  private readonly options: BeatKeeperOptions;
  private readonly beatMicros: Micros;
  /** The count of beats, and since when this server has known it. After a restart or a snapshot that is late, which is safe. */
  private beats = 0;
  private since: Micros;
  /** The beat and the renewals that were proposed since `forgottenAt`. */
  private proposedBeat = 0;
  private readonly renewing = new Set<LeaseId>();
  private forgottenAt: Micros = 0;
  private lastWrite: Write | undefined;

  constructor(options: BeatKeeperOptions, { beatSeconds }: LeaseTiming) {
    this.options = options;
    this.beatMicros = beatSeconds * MICROS_A_SECOND;
    this.since = options.clock.nowMicros();
  }

  onApplied(): void {
    const { beats } = this.options.applier.store.leases;
    if (beats !== this.beats) {
      this.beats = beats;
      this.since = this.options.clock.nowMicros();
      this.renewing.clear(); // those that came before the beat are needed again
    }
  }

  /** `isWanted`: this server coordinates, and there are long leases. */
  tick(now: Micros, isWanted: boolean): void {
    const { applier } = this.options;
    this.onApplied();
    if (applier.store.leases.size === 0) {
      this.since = now; // a beat right after the first grant would prove nothing
    }
    // While the log takes nothing, as with full disks, repeats would only fill the queue.
    if (now - this.forgottenAt >= AGAIN_MICROS && this.lastWrite?.state !== "queued") {
      this.forgottenAt = now;
      this.proposedBeat = 0;
      this.renewing.clear();
    }
    const isDue = isWanted && now - this.since >= this.beatMicros && this.proposedBeat <= this.beats;
    if (isDue) {
      this.proposedBeat = this.beats + 1;
      this.propose({ kind: "beat", number: this.proposedBeat });
    }
  }

  /** Proposes the renewal of a long lease, unless one is under way. */
  renew(lease: LeaseId): void {
    if (this.renewing.size < RENEWALS_OPEN_MAX && !this.renewing.has(lease)) {
      this.renewing.add(lease);
      this.propose({ kind: "renewLease", lease });
    }
  }

  onRenewed(lease: LeaseId): void {
    this.renewing.delete(lease);
  }

  private propose(command: Command): void {
    this.lastWrite = this.options.writes.submitOwn(encodeCommand(command));
  }
}
