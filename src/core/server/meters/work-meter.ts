/**
 * Statistics of the server's own work, for monitoring: log commits, changes of coordinator, and sampled values.
 * No decision may depend on these figures.
 */
import type { Address, Micros, Slot } from "../../../paxos/terms/ids.ts";
import type { Peer } from "../../../paxos/terms/state.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Wal } from "../../ports/wal.ts";
import type { Applier } from "../loop/applier.ts";
import { Durations } from "./durations.ts";

/** A decided batch that is not applied after this is a slow one. */
const SLOW_APPLY_US = 100_000;
/** How often the round trips to the other servers are sampled. */
const TRIPS_EVERY_US = 1_000_000;

export type WorkCounts = {
  /** From handing a batch of records to the log until they were on disk. */
  readonly commits: Durations;
  /** How often another server began to coordinate. The first counts too, as in etcd. */
  readonly coordinators: number;
  readonly slowApplies: number;
  /** Sampled once a second, by peer address. */
  readonly roundTrips: ReadonlyMap<Address, Durations>;
};

type Peers = ReadonlyMap<Address, Pick<Peer, "lastPong" | "roundTrip">>;

export class WorkMeter implements WorkCounts {
  readonly commits = new Durations();
  readonly roundTrips = new Map<Address, Durations>();
  coordinators = 0;
  slowApplies = 0;
  private readonly clock: Pick<Clock, "nowMicros">;
  private coordinator: Address | null = null;
  private tripsAt: Micros = 0;
  /** The last slot that was applied, and since when; null for the latter once it is counted as slow. */
  private applied: Slot | null = null;
  private appliedAt: Micros | null = 0;

  constructor(clock: Pick<Clock, "nowMicros">) {
    this.clock = clock;
  }

  /** The same log, with each commit timed. */
  timed(wal: Pick<Wal, "commit">): Pick<Wal, "commit"> {
    return {
      commit: (records, done) => {
        const begun = this.clock.nowMicros();
        wal.commit(records, () => {
          this.commits.add(this.clock.nowMicros() - begun);
          done();
        });
      },
    };
  }

  /** A new ballot of the same server is no change: each change of members takes one. */
  onCoordinator(coordinator: Address): void {
    if (this.coordinator !== coordinator) {
      this.coordinator = coordinator;
      this.coordinators++;
    }
  }

  /** Samples the values that no event reports. Called a few times a second. The times in `peers` are `stalled` behind `now`. */
  look(now: Micros, applier: Pick<Applier, "applied" | "backlog">, peers: Peers, stalled: Micros = 0): void {
    if (applier.backlog === 0 || applier.applied !== this.applied) {
      this.applied = applier.applied;
      this.appliedAt = now;
    } else if (this.appliedAt !== null && now - this.appliedAt >= SLOW_APPLY_US) {
      this.appliedAt = null;
      this.slowApplies++;
    }
    if (now - this.tripsAt >= TRIPS_EVERY_US) {
      this.noteTrips(peers, this.tripsAt - stalled);
      this.tripsAt = now;
    }
  }

  /** Samples the round-trip time of each peer that has answered since the last sample. */
  private noteTrips(peers: Peers, since: Micros): void {
    for (const address of this.roundTrips.keys()) {
      if (!peers.has(address)) {
        this.roundTrips.delete(address);
      }
    }
    for (const [address, { lastPong, roundTrip }] of peers) {
      if (lastPong >= since && roundTrip > 0) {
        this.roundTrips.getOrInsertComputed(address, () => new Durations()).add(roundTrip);
      }
    }
  }
}
