/**
 * Carries out a rolling upgrade (PROTOCOL §4.10) from a build of level 13 to one that knows the next level. Like a real old build, it starts
 * on no pinned directory, and reads nothing of the new level.
 */
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Message } from "../../src/paxos/terms/message.ts";
import { isNew, isPinned, LevelChecker, runsNewBuild } from "../checkers/levels.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { type Observer, Violation } from "../observer.ts";
import { NEXT_LEVEL, THIS_LEVEL, type Upgrade } from "../scenario/scenario.ts";
import type { Cluster } from "./cluster.ts";
import type { Machine } from "./machine.ts";

/** How long the operator waits for an answer, and after the healing the time between the tries. */
const TIMEOUT_MS = 5000;
const AGAIN_MS = 500;

/** Its `observers` must be given to the cluster. */
export class RollingUpgrade {
  readonly observers: readonly Observer[];
  private readonly upgrade: Upgrade;
  private readonly cluster: () => Cluster;
  private readonly checker: LevelChecker;
  private isOver = false;
  private isFinished = false;

  constructor(upgrade: Upgrade, cluster: () => Cluster) {
    this.upgrade = upgrade;
    this.cluster = cluster;
    this.checker = new LevelChecker(cluster);
    this.observers = [{ started: (_at, server, life) => this.install(cluster().machine(server), life) }, this.checker];
  }

  /** Schedules the operator's tries, which go to the new builds in turn. */
  start(): void {
    const { engine, machines } = this.cluster();
    for (const [turn, at] of this.upgrade.finishesAt.entries()) {
      engine.schedule(at * MICROS_A_MILLI, () => {
        const upgraded = machines.filter((machine) => machine.server !== null && runsNewBuild(machine));
        this.tryFinish(upgraded[turn % upgraded.length]);
      });
    }
  }

  /** Upgrades every server that still runs the old build. */
  end(): void {
    this.isOver = true;
    for (const machine of this.cluster().machines) {
      if (machine.host !== null && !runsNewBuild(machine)) {
        machine.kill();
        machine.start();
      }
    }
  }

  /** If every member is in the healthy `core`, the operator must be able to finish. */
  async demandFinished(core: readonly number[], boundMs: number): Promise<void> {
    const cluster = this.cluster();
    const { engine, census, monitor, tally } = cluster;
    const isWhole = (): boolean =>
      census.configuration?.roster.every(({ replica }) => core.includes(census.holderOf(replica)?.index ?? -1)) === true;
    const end = engine.now + boundMs * MICROS_A_MILLI;
    while (isWhole() && !this.isFinished && engine.now < end && monitor.failure === null) {
      this.tryFinish(cluster.machines.find(({ index }) => core.includes(index) && census.isMember(index)));
      await cluster.run(engine.now + AGAIN_MS * MICROS_A_MILLI);
    }
    if (this.isFinished) {
      tally.add("upgrade finished");
    } else if (isWhole()) {
      monitor.fail(new Violation("upgrade", `every member runs the new build, and after ${boundMs} ms the new level is not in use`));
    }
  }

  /** Chooses the build of a life that begins. */
  private install(machine: Machine, life: number): void {
    const lives = this.upgrade.builds[machine.index] ?? [];
    const isOld = !this.isOver && lives[life - 1] === THIS_LEVEL && !isPinned(machine, "now");
    if (life > 1 && isOld === runsNewBuild(machine)) {
      this.cluster().tally.add(isOld ? "build rolled back" : "build upgraded");
    }
    machine.standIn = { levelMax: isOld ? THIS_LEVEL : NEXT_LEVEL };
    const refused = new Set<Address>();
    machine.delayOf = (from, message) => (isOld && !this.reads(machine, message, from, refused) ? "lost" : 0);
  }

  /** Whether the old build gets `message`. It has `refused` the streams whose Hello it could not read. */
  private reads(machine: Machine, message: Message, from: Address, refused: Set<Address>): boolean {
    const isUnreadable = isNew(message);
    if (message.kind === "hello") {
      refused[isUnreadable ? "add" : "delete"](from);
    }
    if (isUnreadable) {
      try {
        this.checker.checkUnreadable(machine, message);
      } catch (error) {
        this.cluster().monitor.fail(error);
      }
    }
    return !isUnreadable && !refused.has(from);
  }

  /** `synod upgrade finish` at one server. */
  private tryFinish(via: Machine | undefined): void {
    const { engine, tally, monitor, census } = this.cluster();
    via?.host?.enter(() => {
      via.server
        ?.change({ kind: "raiseLevel", level: NEXT_LEVEL }, TIMEOUT_MS)
        .then(({ ok }) => {
          tally.add(`raiseLevel ${ok ? "done" : "not done"}`);
          this.isFinished ||= ok;
          if (ok && census.level < NEXT_LEVEL) {
            monitor.fail(new Violation("level", "an operator is told that the upgrade is finished, and the cluster is at the old level"));
          }
        })
        .catch((error: unknown) => monitor.fail(error));
    });
    engine.stir();
  }
}
