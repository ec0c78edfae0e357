/** Says when a snapshot is worth its cost. It must never take one, and never ask for one while nothing changes. */
import type { Micros } from "../../../paxos/terms/ids.ts";
import { BLOCK_BYTES } from "../../storage/limits.ts";
import type { ServerConfig } from "../terms/config.ts";

/** What a slot may take on disk besides its payload: the rest of its block, and a seal. */
const SLOT_BYTES = 2 * BLOCK_BYTES;
/** What a write weighs besides its bytes, since replaying it is slower than loading it. It matters where values are small. */
const WRITE_BYTES = 256;
/** A snapshot of a shrunken state must free at least this share of snapshotEveryBytes. */
const GAIN_SHARE_MIN = 1 / 32;
/** A server's turn lasts as long as its snapshot takes at this pace. Bytes a microsecond, which is MB/s. */
const TURN_PACE = 50;
/** While the servers wait for their turns, the last one's log grows by at most this share. */
const WAIT_SHARE = 0.5;
/** The replica remembers about 200 bytes of each slot in the log. This much memory for each keeps them to a 20th of it. */
const SLOT_MEMORY_BYTES = 4096;

/** How many slots the log may keep for a peer that catches up. The disk must still have room for as many again, and for two snapshots. */
export function roomSlotsOf(facts: Pick<ScheduleFacts, "freeBytes" | "stateBytes">, memoryBytes: number): number {
  return Math.floor(Math.min((facts.freeBytes - 2 * facts.stateBytes) / SLOT_BYTES, memoryBytes / SLOT_MEMORY_BYTES));
}

/** The settings that give the least log between two snapshots. */
export type ScheduleConfig = Pick<ServerConfig, "snapshotEverySlots" | "snapshotEveryBytes">;

export type ScheduleFacts = {
  readonly now: Micros;
  /** The log since the newest snapshot. */
  readonly slots: number;
  readonly logBytes: number;
  readonly writes: number;
  readonly stateBytes: number;
  readonly freeBytes: number;
  /** This server's place among the members, from 0. */
  readonly rank: number;
  readonly members: number;
};

/**
 * A snapshot is due when the log weighs as much as the state, so its cost is in proportion to the writes, at any size. It is also due when
 * the state has shrunk to less than half, so that the disk follows a large delete. All servers find that at the same slot, and so
 * take turns.
 */
export class SnapshotSchedule {
  private readonly config: ScheduleConfig;
  /** The size of the state in the newest snapshot. */
  private lastBytes: number;
  private dueSince: Micros | null = null;

  constructor(config: ScheduleConfig, lastBytes: number) {
    this.config = config;
    this.lastBytes = lastBytes;
  }

  /** A snapshot was begun or loaded. */
  reset(stateBytes: number): void {
    this.lastBytes = stateBytes;
    this.dueSince = null;
  }

  /** Whether the log has reached one of the settings. Below that, only a shrunken state makes a snapshot due. */
  isLong(slots: number, logBytes: number): boolean {
    return this.settingsFill(slots, logBytes) >= 1;
  }

  isDue(facts: ScheduleFacts): boolean {
    const { now, stateBytes, rank, members } = facts;
    const fill = this.fillOf(facts);
    const hasShrunk = this.lastBytes - stateBytes > Math.max(stateBytes, this.config.snapshotEveryBytes * GAIN_SHARE_MIN);
    if (fill < 1 && !hasShrunk) {
      this.dueSince = null;
      return false;
    }
    this.dueSince ??= now;
    return now - this.dueSince >= (rank * stateBytes) / TURN_PACE || fill >= 1 + (WAIT_SHARE * rank) / members;
  }

  /** The log in units of its bound. Where it might leave no room for the snapshot, the settings alone bound it. */
  private fillOf({ slots, logBytes, writes, stateBytes, freeBytes }: ScheduleFacts): number {
    const fill = this.settingsFill(slots, logBytes);
    const weight = logBytes + slots * SLOT_BYTES + writes * WRITE_BYTES;
    return freeBytes <= 2 * stateBytes ? fill : Math.min(fill, weight / Math.max(1, stateBytes));
  }

  private settingsFill(slots: number, logBytes: number): number {
    return Math.max(slots / this.config.snapshotEverySlots, logBytes / this.config.snapshotEveryBytes);
  }
}
