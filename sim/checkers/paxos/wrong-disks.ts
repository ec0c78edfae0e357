/**
 * Checks what becomes of disks that went back in time or hold another log (PROTOCOL §7.1, invariants 41 to 43): such a server is neither counted
 * nor asked, and nobody raises that alarm about a whole disk. It looks at replicas and changes none.
 */
import type { Operation } from "../../../src/linearizability/operation.js";
import type { ReplicaState } from "../../../src/paxos/replica.js";
import type { Effect } from "../../../src/paxos/terms/effect.js";
import type { ReplicaId, Slot } from "../../../src/paxos/terms/ids.js";
import type { Tally } from "../../engine/tally.js";
import { Violation } from "../../observer.js";
import type { DiskPast } from "./recovered.js";

/** Notices that only a damaged or restored disk may cause. */
const ALARMS: readonly string[] = ["old-disk", "chain-differs", "log-differs"];

type Life = {
  readonly past: DiskPast;
  /** The slots that it said it accepted: what still arrives of the life before was true. */
  readonly accepted: Set<Slot>;
  quarantinedAt: number | null;
};

export class WrongDisks {
  private readonly lives = new Map<number, Life>();
  private readonly tally: Tally;
  /** Some life began on a disk that was damaged or put back. */
  private sawWrongDisk = false;

  constructor(tally: Tally) {
    this.tally = tally;
  }

  begin(server: number, past: DiskPast): void {
    this.lives.set(server, { past, accepted: new Set(), quarantinedAt: null });
    this.sawWrongDisk ||= past.restored || past.forgetful;
  }

  ended(server: number): void {
    this.lives.delete(server);
  }

  /** A replica in quarantine has no effect any more; one whose disk is whole never gets there (41). */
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

  /** Nobody reads the state of a server in quarantine (41). What is written may have been asked of another server as well. */
  checkAnswer({ server, input, outcome, start }: Operation): void {
    const since = this.lives.get(server)?.quarantinedAt ?? null;
    if (input.op === "get" && outcome === "ok" && since !== null && start > since) {
      throw new Violation("41", `n${server + 1} is in quarantine, and answers a get`);
    }
  }

  /** `server` says that it accepted batches for `slots`. */
  noteAccepted(server: number, slots: readonly Slot[]): void {
    const life = this.lives.get(server);
    if (life?.past.restored === true) {
      for (const slot of slots) {
        life.accepted.add(slot);
      }
    }
  }

  /** An acceptance by a disk that went back in time counts for nobody who knows what that disk said before (42). */
  checkCounted({ coordinator, options }: Readonly<ReplicaState>, sender: number, replica: ReplicaId): void {
    const newest = coordinator?.newest;
    if (newest?.acks.has(replica) === true && this.lives.get(sender)?.accepted.has(newest.slot) === true) {
      throw new Violation("42", `${options.address} counts what n${sender + 1} accepts on an older copy of its disk`);
    }
  }

  /** Two histories come from a disk that forgot: without one, nobody says that logs differ (43). */
  checkAlarm(code: string, text: string): void {
    // A replayed or imitated Hello of an earlier life looks like an older disk.
    const mayBeLate = code === "old-disk" && this.tally.of("net replay") + this.tally.of("fault intruder") > 0;
    if (ALARMS.includes(code) && !this.sawWrongDisk && !mayBeLate) {
      throw new Violation("43", `although every disk is whole: ${text}`);
    }
  }
}
