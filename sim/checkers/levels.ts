/**
 * Checks that a cluster of old and new builds can be rolled back until the upgrade is finished (PROTOCOL §4.10): an old build never meets
 * bytes of the new level. It reads the disks for itself, and must use none of the program's rules about levels.
 */
import { present } from "../../src/base/assert.js";
import { utf8Decode } from "../../src/base/utf8.js";
import type { Configuration } from "../../src/paxos/terms/configuration.js";
import type { Effect, Event } from "../../src/paxos/terms/effect.js";
import type { Message } from "../../src/paxos/terms/message.js";
import type { WalRecord } from "../../src/paxos/terms/record.js";
import type { History } from "../../src/paxos/testing/invariants/cluster.js";
import type { Cluster } from "../cluster/cluster.js";
import { DIRECTORY, type Machine } from "../cluster/machine.js";
import type { Inode } from "../disk/inode.js";
import { type Observer, Violation } from "../observer.js";

/** The newest format that each old build opens. */
const FORMATS: Readonly<Record<number, number>> = { 9: 7, 10: 8, 11: 9, 12: 10 };
const FORMAT_FILE = "synod-format";
/** A snapshot file names its format this many bytes before its end (docs/internals/storage.md). */
const SNAPSHOT_FORMAT_BACK = 12;

export type LevelAt = (slot: number) => number;

/** The level at which `slot` is applied. */
export function levelIn({ configurations }: History, slot: number): number {
  return configurations.findLast(({ from }) => from <= slot)?.configuration.level ?? 9;
}

/** What an earlier release can read. */
export class OldBuild {
  /** The newest that it knows. */
  readonly level: number;
  private readonly format: number;

  constructor(level: number) {
    this.level = level;
    this.format = present(FORMATS[level], "the old build is a release");
  }

  /** Whether a message, record or configuration names a higher level anywhere, so that this build cannot read it. */
  readonly isNew = (value: unknown): boolean => {
    if (!(value instanceof Object) || value instanceof Uint8Array) {
      return false;
    }
    if ("kind" in value && value.kind === "supportedRead") {
      return this.level < 10;
    }
    if ("kind" in value && value.kind === "priority") {
      return this.level < 11;
    }
    if ("kind" in value && (value.kind === "linkReport" || value.kind === "padding")) {
      return this.level < 13;
    }
    return Object.entries(value).some(([name, field]) =>
      name === "level" || name === "peerVersion" ? field > this.level : this.isNew(field),
    );
  };

  /** Whether this build would refuse the machine's directory: now, or also after a loss of power. */
  isPinned({ disk }: Machine, when: "now" | "for good"): boolean {
    const directory = disk.findDirectory(DIRECTORY);
    const file = (when === "now" ? directory?.names : directory?.durableNames)?.get(FORMAT_FILE);
    return file !== undefined && Number(/format (\d+)/.exec(utf8Decode(file.view()) ?? "")?.[1]) > this.format;
  }

  isNewSnapshot(name: string, file: Inode): boolean {
    return name.endsWith(".snap") && (file.view()[file.size - SNAPSHOT_FORMAT_BACK] ?? 0) > this.format;
  }
}

function demand(condition: boolean, text: string): void {
  if (!condition) {
    throw new Violation("level", text);
  }
}

/** One per cluster. Disks that were damaged or put back are not judged. */
export class LevelChecker implements Observer {
  private readonly cluster: () => Cluster;
  private readonly old: OldBuild;
  /** Machines that have run the new build. Others may still believe that they do. */
  private readonly announced = new Set<number>();
  /** Machines that had a reason to pin their disks: they were asked to, or had to write the new level. */
  private readonly mayPin = new Set<number>();

  constructor(cluster: () => Cluster, old: OldBuild) {
    this.old = old;
    this.cluster = cluster;
  }

  /** An old build is handed a message of the new level, and cannot read it. */
  checkUnreadable({ index, disk }: Machine, message: Message): void {
    const isQuestion = message.kind === "pin" || message.kind === "change" || message.kind === "genesis";
    const isExcused = isQuestion ? this.announced.has(index) : message.kind === "hello" || !this.cluster().census.isMember(index);
    demand(isExcused || disk.damaged, `n${index + 1} runs the old build, and is sent a ${message.kind} of the new level`);
  }

  stepped(_at: number, server: number, event: Event, effects: readonly Effect[]): void {
    const machine = this.cluster().machine(server);
    if (machine.levelMax > this.old.level) {
      this.announced.add(server);
    }
    const request = event.kind === "receive" ? event.message : event;
    if ((request.kind === "pin" || request.kind === "change") && this.old.isNew(request)) {
      this.mayPin.add(server);
    }
    for (const record of effects.flatMap((effect) => (effect.kind === "persist" ? effect.records.filter(this.old.isNew) : []))) {
      demand(
        machine.levelMax > this.old.level || machine.disk.damaged,
        `n${server + 1} runs the old build, and writes a new ${record.kind}`,
      );
      if (record.kind !== "pin") {
        this.mayPin.add(server);
      }
      if (record.kind === "accept" && record.batch.kind === "configuration") {
        this.checkRaise(record.batch.configuration);
      }
    }
  }

  /** The entry that raises the level is proposed only when no member can be rolled back any more. */
  private checkRaise({ prevEpoch, roster }: Configuration): void {
    const { census, protocol } = this.cluster();
    const before = protocol.history.configurations.find(({ configuration }) => configuration.epoch === prevEpoch)?.configuration;
    for (const { replica, address, diskId } of this.old.isNew(before) ? [] : roster) {
      const holder = census.holderOf(replica);
      const isReady = holder === undefined ? diskId !== null : holder.disk.damaged || this.old.isPinned(holder, "for good");
      demand(isReady, `the new level is proposed before ${address} has pinned its disk`);
    }
  }

  synced(_at: number, server: number, records: readonly WalRecord[]): void {
    const machine = this.cluster().machine(server);
    if (machine.disk.damaged) {
      return;
    }
    demand(
      this.mayPin.has(server) || !this.old.isPinned(machine, "now"),
      `n${server + 1} has the new format, and nobody asked it to pin its disk`,
    );
    if (!this.old.isPinned(machine, "for good")) {
      const files = [...machine.disk.directoryOf(DIRECTORY).names];
      const what = records.find(this.old.isNew)?.kind ?? files.find(([name, file]) => this.old.isNewSnapshot(name, file))?.[0];
      demand(what === undefined, `n${server + 1} has a new ${what} in a directory that the old build would open`);
    }
  }
}
