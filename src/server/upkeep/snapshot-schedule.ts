/** Says when a snapshot is worth its cost. It must never take one, and never ask for one while nothing changes. */
import { MICROS_A_MILLI } from "../../base/time.js";
import type { KvStore } from "../../kv/kv-store.js";
import type { Micros } from "../../paxos/terms/ids.js";
import type { ServerConfig } from "../config.js";

/** How often the reasons for an early snapshot are checked. */
const CHECK_MS = 1000;
/** An early snapshot must free, or spare a restart, at least this share of snapshotEveryBytes. */
const GAIN_SHARE_MIN = 1 / 32;
/** Writes have calmed down when less than this share of the log came since the last check. */
const CALM_SHARE = 1 / 3600;
/** Calm is a reason for a snapshot at most this often, so that repeated bursts do not wear the disk. */
const CALM_EVERY_MS = 600_000;

/** The settings that bound the log. */
export type ScheduleConfig = Pick<ServerConfig, "snapshotEverySlots" | "snapshotEveryBytes">;

/** The schedule of one server, whose newest snapshot holds the state that `store` has now. */
export class SnapshotSchedule {
  /** The slot of the newest snapshot that was begun or loaded. */
  lastSlot = 0;
  private lastBytes = 0;
  private readonly config: ScheduleConfig;
  private logBytes = 0;
  private checked = { at: 0, logBytes: 0 };
  private nextCalmAt: Micros = 0;

  constructor(config: ScheduleConfig, store: KvStore) {
    this.config = config;
    this.reset(store);
  }

  /** Counts from the state that `store` has now. */
  reset(store: KvStore): void {
    this.lastSlot = store.appliedSlot;
    this.lastBytes = store.stats().dataBytes;
    this.logBytes = 0;
    this.checked.logBytes = 0;
  }

  /** Counts a batch of `bytes` that was applied. */
  add(bytes: number): void {
    this.logBytes += bytes;
  }

  /** Whether the log has reached one of its bounds. */
  isDue({ appliedSlot }: KvStore): boolean {
    return appliedSlot - this.lastSlot >= this.config.snapshotEverySlots || this.logBytes >= this.config.snapshotEveryBytes;
  }

  /**
   * Whether a snapshot pays before it is due. If the state has shrunk to less than half, the disk then follows a large delete.
   * If a burst of writes has ended, a restart then has little to replay. Ask only when a snapshot can begin.
   */
  checkEarly(store: KvStore, now: Micros): boolean {
    const { checked, logBytes } = this;
    if (now - checked.at < CHECK_MS * MICROS_A_MILLI) {
      return false;
    }
    this.checked = { at: now, logBytes };
    const { dataBytes } = store.stats();
    const gainMin = this.config.snapshotEveryBytes * GAIN_SHARE_MIN;
    if (logBytes > gainMin && logBytes - checked.logBytes < logBytes * CALM_SHARE && now >= this.nextCalmAt) {
      this.nextCalmAt = now + CALM_EVERY_MS * MICROS_A_MILLI;
      return true;
    }
    return this.lastBytes - dataBytes > Math.max(dataBytes, gainMin);
  }
}
