/**
 * Runs a cluster on an old release, and then on this build, with faults that are aimed at the rise (PROTOCOL §4.10). The earlier releases
 * are today's program with a lower `levelServing`, so they share its messages, and differ in their levels and formats.
 */

import type { Effect } from "../../src/paxos/terms/effect.ts";
import { RiseChecker, riseMomentsOf } from "../checkers/rise.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import type { Observer } from "../observer.ts";
import type { Fault } from "../scenario/faults.ts";
import { type OldLog, type Strike, THIS_LEVEL } from "../scenario/scenario.ts";
import type { Cluster } from "./cluster.ts";
import type { Machine, StandIn } from "./machine.ts";
import type { Nemesis } from "./nemesis.ts";

/** A planned crash is given up after this time. */
const AIM_MS = 5000;

/** Its `observers` must be given to the cluster. */
export class OldLogRun {
  readonly observers: readonly Observer[];
  private readonly oldLog: OldLog;
  private readonly cluster: () => Cluster;
  private readonly nemesis: () => Nemesis;
  /** Those that have not met their moment yet. */
  private readonly strikes: Set<Strike>;
  private isOver = false;

  constructor(oldLog: OldLog, cluster: () => Cluster, nemesis: () => Nemesis) {
    this.oldLog = oldLog;
    this.cluster = cluster;
    this.nemesis = nemesis;
    this.strikes = new Set(oldLog.strikes);
    const own: Observer = {
      started: (_at, server) => this.install(cluster().machine(server)),
      stepped: (_at, server, _event, effects) => this.strike(cluster().machine(server), effects),
    };
    this.observers = [own, new RiseChecker(cluster)];
  }

  /** Schedules the changes of builds. */
  start(): void {
    const { stopsAt, switchesAt } = this.oldLog;
    for (const at of new Set([stopsAt, ...switchesAt.flat()])) {
      this.cluster().engine.schedule(at * MICROS_A_MILLI, () => this.restartOutdated());
    }
  }

  /** Gives every server this build for good. */
  end(): void {
    this.isOver = true;
    this.restartOutdated();
  }

  /** All are killed before the first starts again, so that the old release never runs beside a later one. */
  private restartOutdated(): void {
    const { machines } = this.cluster();
    const outdated = machines.filter((machine) => machine.host !== null && machine.standIn?.levelMax !== this.dueAt(machine)?.levelMax);
    for (const machine of outdated) {
      machine.kill();
    }
    for (const machine of outdated) {
      machine.start();
    }
  }

  /** The release that a machine should run now; undefined for this build. */
  private dueAt({ index }: Machine): StandIn | undefined {
    const { level, stopsAt, switchesAt } = this.oldLog;
    const hasCome = (at: number): boolean => this.isOver || at * MICROS_A_MILLI <= this.cluster().engine.now;
    if (!hasCome(stopsAt)) {
      return { levelServing: level, levelMax: level };
    }
    const isUpgraded = (switchesAt[index] ?? []).filter(hasCome).length % 2 === 1;
    return isUpgraded ? undefined : { levelServing: level, levelMax: THIS_LEVEL };
  }

  /** Chooses the build of a life that begins. */
  private install(machine: Machine): void {
    machine.standIn = this.dueAt(machine);
  }

  private strike(machine: Machine, effects: readonly Effect[]): void {
    const moments = riseMomentsOf(this.cluster(), machine, effects);
    const strike = [...this.strikes].find(({ moment }) => moments.includes(moment));
    if (strike !== undefined) {
      this.strikes.delete(strike);
      this.inject(strike, machine.index);
    }
  }

  private inject({ kind, plan, forMs }: Strike, server: number): void {
    const { engine, machines } = this.cluster();
    const all = machines.map(({ index }) => index);
    const at = engine.now / MICROS_A_MILLI;
    const begin = (fault: Fault): void => this.nemesis().begin(fault);
    if (kind === "crash" || kind === "power") {
      begin({ kind: "crashAt", at, forMs: AIM_MS, server, plan, power: kind === "power", downMs: forMs });
    } else if (kind === "partition") {
      begin({ kind: "split", at, forMs, groups: [[server], all.filter((other) => other !== server)] });
    } else {
      // Later, because the server's own code is still on the stack.
      engine.after(plan.count * MICROS_A_MILLI, () => begin({ kind: "power", at, forMs, servers: all }));
    }
  }
}
