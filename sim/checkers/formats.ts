/**
 * Checks that no data directory holds a record or snapshot above its format, which is all that keeps older builds out (PROTOCOL §4.10).
 * It reads the disks for itself, and must use none of the program's rules about levels.
 */
import { utf8Decode } from "../../src/base/utf8.ts";
import { snapshotName } from "../../src/core/storage/directory/layout.ts";
import type { WalRecord } from "../../src/paxos/terms/record.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { DIRECTORY, type Machine } from "../cluster/machine.ts";
import { type Observer, Violation } from "../observer.ts";

/** Level 9 has format 7, and each level after it has the next. */
const LEVEL_OVER_FORMAT = 2;
const FORMAT_FILE = "synod-format";
/** A snapshot file names its format this many bytes before its end (docs/internals/storage.md). */
const SNAPSHOT_FORMAT_BACK = 12;

/** The fields of messages that a later level has added, and that level. */
const ADDED_AT: Readonly<Record<string, number>> = { syncedChain: 14, isOpen: 14 };

/** The highest level that a message, record or configuration names anywhere, or needs for a field; 0 if there is none. */
export function levelNamedIn(value: unknown): number {
  if (!(value instanceof Object) || value instanceof Uint8Array) {
    return 0;
  }
  const levels = Object.entries(value).map(([name, field]) =>
    name === "level" || name === "peerVersion" ? field : (ADDED_AT[name] ?? levelNamedIn(field)),
  );
  return Math.max(0, ...levels);
}

/** The level that a build must know to open the machine's directory: now, or also after a loss of power. 0 if there is none. */
export function pinnedLevel({ disk }: Machine, when: "now" | "for good"): number {
  const directory = disk.findDirectory(DIRECTORY);
  const file = (when === "now" ? directory?.names : directory?.durableNames)?.get(FORMAT_FILE);
  const format = file && /format (\d+)/.exec(utf8Decode(file.view()) ?? "")?.[1];
  return format === undefined ? 0 : Number(format) + LEVEL_OVER_FORMAT;
}

/** Whether a new format file has been begun, and is not durable yet. */
export function isPinning(machine: Machine): boolean {
  const isBegun = machine.disk.findDirectory(DIRECTORY)?.names.has(`${FORMAT_FILE}.tmp`) === true;
  return isBegun || pinnedLevel(machine, "now") !== pinnedLevel(machine, "for good");
}

/** One per cluster. Disks that were damaged or put back are not judged. */
export class FormatChecker implements Observer {
  private readonly cluster: () => Cluster;

  constructor(cluster: () => Cluster) {
    this.cluster = cluster;
  }

  synced(_at: number, server: number, records: readonly WalRecord[]): void {
    const machine = this.cluster().machine(server);
    if (machine.disk.damaged) {
      return;
    }
    const pinned = pinnedLevel(machine, "for good");
    const demandCovered = (what: string, level: number): void => {
      if (level > pinned) {
        throw new Violation("format", `n${server + 1} has ${what} of level ${level} in a directory of level ${pinned}`);
      }
    };
    for (const record of records) {
      demandCovered(`a record ${record.kind}`, levelNamedIn(record));
    }
    // A received snapshot gets its file first. No release reads that before a record names it.
    const named = records.flatMap((record) => ("meta" in record ? [snapshotName(record.meta.index)] : []));
    for (const [name, file] of machine.disk.directoryOf(DIRECTORY).names) {
      if (named.includes(name)) {
        demandCovered(name, (file.view()[file.size - SNAPSHOT_FORMAT_BACK] ?? 0) + LEVEL_OVER_FORMAT);
      }
    }
  }
}
