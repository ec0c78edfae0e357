/**
 * Checks that a server with a restored disk or a diverged log is neither counted nor read, and that intact disks raise no alarm (PROTOCOL
 * §7.1, invariants 41 to 43). It must never change a replica.
 */

import type { Operation } from "../../../src/linearizability/operation.ts";
import type { ReplicaState } from "../../../src/paxos/replica.ts";
import type { Effect } from "../../../src/paxos/terms/effect.ts";
import type { ReplicaId, Slot } from "../../../src/paxos/terms/ids.ts";
import type { Tally } from "../../engine/tally.ts";
import { Violation } from "../../observer.ts";
import type { DiskPast } from "./recovered.ts";

/** Notices that only a damaged or restored disk may cause. */
const ALARMS: readonly string[] = ["old-disk", "chain-differs", "log-differs"];

type Life = {
  readonly past: DiskPast;
  /** The slots accepted in this life. Late acceptances from the previous life are valid. */
  readonly accepted: Set<Slot>;
  quarantinedAt: number | null;
};

/** Called by ProtocolChecker, which knows each disk's past. */
export class WrongDisks {
  private readonly lives = new Map<number, Life>();
  /** The servers whose restored disk lacks something. */
  private readonly goneBack = new Set<number>();
  private readonly tally: Tally;
  /** Some life began on a disk that was damaged or put back. */
  private sawWrongDisk = false;

  constructor(tally: Tally) {
    this.tally = tally;
  }

  begin(server: number, past: DiskPast, hasGoneBack: boolean): void {
    if (!past.restored) {
      this.goneBack.delete(server);
    } else if (hasGoneBack) {
      this.goneBack.add(server);
    }
    this.lives.set(server, { past, accepted: new Set(), quarantinedAt: null });
    this.sawWrongDisk ||= past.restored || past.forgetful;
  }

  ended(server: number): void {
    this.lives.delete(server);
  }

  /** A replica in quarantine has no effects, and a replica with an intact disk never enters quarantine (41). */
  checkStep(at: number, server: number, { durable }: Readonly<ReplicaState>, effects: readonly Effect[]): void {
    const life = this.lives.get(server);
    if (life === undefined) {
      return;
    }
    if (life.quarantinedAt !== null && effects.length > 0) {
      throw new Violation("41", `n${server + 1} is in quarantine, and goes on: ${effects.map(({ kind }) => kind).join(", ")}`);
    }
    if (life.quarantinedAt === null && durable.quarantinedAt > 0) {
      life.quarantinedAt = at;
      this.tally.add(`quarantine: ${durable.quarantineCause}`);
      if (!life.past.restored && !life.past.forgetful) {
        throw new Violation("41", `n${server + 1} is in quarantine although its disk is whole`);
      }
    }
  }

  /** A server in quarantine answers no read (41). Writes are not checked, because another server may have been asked too. */
  checkAnswer({ server, input, outcome, start }: Operation): void {
    const since = this.lives.get(server)?.quarantinedAt ?? null;
    if (input.op === "get" && outcome === "ok" && since !== null && start > since) {
      throw new Violation("41", `n${server + 1} is in quarantine, and answers a get`);
    }
  }

  /** `server` says that it accepted batches for `slots`. */
  noteAccepted(server: number, slots: readonly Slot[]): void {
    const life = this.lives.get(server);
    if (life !== undefined && this.goneBack.has(server)) {
      for (const slot of slots) {
        life.accepted.add(slot);
      }
    }
  }

  /** A coordinator must not count an acceptance from an older copy of a disk (42). */
  checkCounted({ coordinator, options }: Readonly<ReplicaState>, sender: number, replica: ReplicaId): void {
    const newest = coordinator?.newest;
    if (newest?.acks.has(replica) === true && this.lives.get(sender)?.accepted.has(newest.slot) === true) {
      throw new Violation("42", `${options.address} counts what n${sender + 1} accepts on an older copy of its disk`);
    }
  }

  /** These alarms are false while all disks are intact (43). */
  checkAlarm(code: string, text: string): void {
    // A replayed or imitated Hello of an earlier life looks like an older disk.
    const mayBeLate = code === "old-disk" && this.tally.of("net replay") + this.tally.of("fault intruder") > 0;
    if (ALARMS.includes(code) && !this.sawWrongDisk && !mayBeLate) {
      throw new Violation("43", `although every disk is whole: ${text}`);
    }
  }
}
