/**
 * Monitors this server's disk. It tells the replica when space is short, and logs problems with their remedies.
 * It also detects when full disks block all writes, so that they can fail at once. It must never touch the disk itself.
 */

import { MICROS_A_MILLI, MICROS_A_SECOND } from "../../../base/time.ts";
import { fullDisksSentence, ownDisk, type ReplicaState, unsyncedFor } from "../../../paxos/replica.ts";
import type { DiskState } from "../../../paxos/terms/message.ts";
import { SPACE_RESERVE_DEFAULT } from "../../storage/limits.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { ServerConfig } from "../terms/config.ts";
import type { Logger } from "../terms/logger.ts";
import type { ServerStorage } from "../terms/storage-port.ts";

export type DiskMonitorOptions = {
  readonly config: Pick<ServerConfig, "dataDir">;
  readonly storage: Pick<ServerStorage, "spaceLow" | "freeBytes" | "isGone" | "logDamage">;
  readonly log: Logger;
  readonly driver: Pick<ReplicaDriver, "deliver" | "replica">;
};

/** A disk that is slow for a moment only is not worth a line in the log. */
const STALL_TOLD_MS = 2000;
const MIB = 1024 * 1024;

export class DiskMonitor {
  private readonly options: DiskMonitorOptions;
  private told: DiskState = "ok";
  /** The reason why no new write can be stored; null while writes can be. */
  refusal: string | null = null;

  constructor(options: DiskMonitorOptions) {
    this.options = options;
  }

  get warnings(): readonly string[] {
    return [this.problem, this.options.storage.logDamage()?.text].filter((text) => text != null);
  }

  tick(): void {
    const { storage, driver } = this.options;
    const low = storage.spaceLow();
    if (low !== driver.replica.spaceLow) {
      driver.deliver({ kind: "space", low });
    }
    this.tell(driver.replica);
    const sentence = fullDisksSentence(driver.replica);
    this.refusal = sentence === null ? null : `${storage.isGone() ? "No write can be stored." : sentence} ${this.problem ?? ""}`.trimEnd();
  }

  /** The disk's problem and its remedy; null if the disk is fine. */
  private get problem(): string | null {
    const { config, storage, driver } = this.options;
    const { dataDir } = config;
    const disk = ownDisk(driver.replica);
    if (disk === "stalled") {
      const seconds = Math.floor(unsyncedFor(driver.replica) / MICROS_A_SECOND);
      return `The disk of ${dataDir} has not answered for ${seconds} s: it is slow or broken, or the machine is overloaded. Check both.`;
    }
    if (disk === "ok") {
      return null;
    }
    if (storage.isGone()) {
      return `The files in ${dataDir} were deleted while this server ran. Save the store with synod backup, unless other servers have it. Then start this server again with an empty data directory.`;
    }
    const free = storage.freeBytes();
    return free < SPACE_RESERVE_DEFAULT
      ? `The disk of ${dataDir} has ${inMib(free)} free, and new values need ${inMib(SPACE_RESERVE_DEFAULT)}: free space there.`
      : `The disk of ${dataDir} refuses new files although ${inMib(free)} are free: check for a quota.`;
  }

  /** One line in the log for each change. A slow disk has recovered when its syncs are short again, not when one of them ends. */
  private tell(replica: ReplicaState): void {
    const disk = ownDisk(replica);
    const isBrief = disk === "stalled" && unsyncedFor(replica) < STALL_TOLD_MS * MICROS_A_MILLI;
    const isStillSlow = disk === "ok" && this.told === "stalled" && replica.syncTime > replica.options.suspectMs * MICROS_A_MILLI;
    if (disk === this.told || isBrief || isStillSlow) {
      return;
    }
    this.told = disk;
    const { problem } = this;
    this.options.log.log(
      problem === null ? "info" : "error",
      "disk",
      problem === null ? "The disk takes new values again." : disk === "full" ? `This server accepts no new values. ${problem}` : problem,
    );
  }
}

function inMib(bytes: number): string {
  return `${Math.floor(bytes / MIB)} MiB`;
}
