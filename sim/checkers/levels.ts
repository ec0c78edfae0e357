/**
 * Checks that a cluster of old and new builds can be rolled back until the upgrade is finished (PROTOCOL §4.10): an old build never meets
 * bytes of the new level. It must use none of the program's rules about levels.
 */

import type { Configuration } from "../../src/paxos/terms/configuration.ts";
import type { Effect, Event } from "../../src/paxos/terms/effect.ts";
import type { Message } from "../../src/paxos/terms/message.ts";
import type { History } from "../../src/paxos/testing/invariants/cluster.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Machine } from "../cluster/machine.ts";
import { type Observer, Violation } from "../observer.ts";
import { NEXT_LEVEL, OLDEST_LEVEL, THIS_LEVEL } from "../scenario/scenario.ts";
import { levelNamedIn, pinnedLevel } from "./formats.ts";

export type LevelAt = (slot: number) => number;

/** The level at which `slot` is applied. */
export function levelIn({ configurations }: History, slot: number): number {
  return configurations.findLast(({ from }) => from <= slot)?.configuration.level ?? OLDEST_LEVEL;
}

/** Whether a message, record or configuration needs a higher level, so that the old build cannot read it. */
export function isNew(value: unknown): boolean {
  return levelNamedIn(value) > THIS_LEVEL;
}

/** Whether the old build would refuse the machine's directory: now, or also after a loss of power. */
export function isPinned(machine: Machine, when: "now" | "for good"): boolean {
  return pinnedLevel(machine, when) >= NEXT_LEVEL;
}

export function runsNewBuild({ standIn }: Machine): boolean {
  return standIn?.levelMax === NEXT_LEVEL;
}

function demand(condition: boolean, text: string): void {
  if (!condition) {
    throw new Violation("level", text);
  }
}

/** One per cluster. Disks that were damaged or put back are not judged. */
export class LevelChecker implements Observer {
  private readonly cluster: () => Cluster;
  /** Machines that have run the new build. Others may still believe that they do. */
  private readonly announced = new Set<number>();
  /** Machines that had a reason to pin their disks: they were asked to, or had to write the new level. */
  private readonly mayPin = new Set<number>();

  constructor(cluster: () => Cluster) {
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
    if (runsNewBuild(machine)) {
      this.announced.add(server);
    }
    const request = event.kind === "receive" ? event.message : event;
    if ((request.kind === "pin" || request.kind === "change") && isNew(request)) {
      this.mayPin.add(server);
    }
    for (const record of effects.flatMap((effect) => (effect.kind === "persist" ? effect.records.filter(isNew) : []))) {
      demand(runsNewBuild(machine) || machine.disk.damaged, `n${server + 1} runs the old build, and writes a new ${record.kind}`);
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
    for (const { replica, address, diskId } of isNew(before) ? [] : roster) {
      const holder = census.holderOf(replica);
      const isReady = holder === undefined ? diskId !== null : holder.disk.damaged || isPinned(holder, "for good");
      demand(isReady, `the new level is proposed before ${address} has pinned its disk`);
    }
  }

  synced(_at: number, server: number): void {
    const machine = this.cluster().machine(server);
    demand(
      this.mayPin.has(server) || machine.disk.damaged || !isPinned(machine, "now"),
      `n${server + 1} has the new format, and nobody asked it to pin its disk`,
    );
  }
}
