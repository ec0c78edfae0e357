/**
 * Carries out a rolling upgrade (PROTOCOL §4.10). The old build is today's program with a lower `levelMax`. Like the real one it starts on
 * no pinned directory, and reads nothing of the new level.
 */
import { utf8Encode } from "../../src/base/utf8.js";
import type { Command } from "../../src/core/kv/operations/command.js";
import type { Address } from "../../src/paxos/terms/ids.js";
import type { Message } from "../../src/paxos/terms/message.js";
import { LevelChecker, OldBuild } from "../checkers/levels.js";
import { MICROS_A_MILLI } from "../engine/engine.js";
import { type Observer, Violation } from "../observer.js";
import { NEW_BUILD, type Upgrade } from "../scenario/scenario.js";
import type { Cluster } from "./cluster.js";
import type { Machine } from "./machine.js";

/** How long the operator and the client wait for an answer, and after the healing the time between their tries. */
const TIMEOUT_MS = 5000;
const AGAIN_MS = 500;

/** A transaction with one compare more than level 9 allows. It changes nothing. */
const WIDE_TXN: Command = {
  kind: "txn",
  compares: Array.from({ length: 129 }, () => ({ result: "equal", key: utf8Encode("wide"), target: "create", operand: 0n })),
  success: [],
  failure: [],
};

/** Its `observers` must be given to the cluster. */
export class RollingUpgrade {
  readonly observers: readonly Observer[];
  private readonly upgrade: Upgrade;
  private readonly cluster: () => Cluster;
  private readonly old: OldBuild;
  private readonly checker: LevelChecker;
  private isOver = false;
  private isFinished = false;
  private isWideTaken = false;

  constructor(upgrade: Upgrade, cluster: () => Cluster) {
    this.upgrade = upgrade;
    this.cluster = cluster;
    this.old = new OldBuild(Math.min(NEW_BUILD - 1, ...upgrade.builds.flat()));
    this.checker = new LevelChecker(cluster, this.old);
    this.observers = [{ started: (_at, server, life) => this.install(cluster().machine(server), life) }, this.checker];
  }

  /** Schedules the operator's tries, which go to the new builds in turn. */
  start(): void {
    const { engine, machines } = this.cluster();
    for (const [turn, at] of this.upgrade.finishesAt.entries()) {
      engine.schedule(at * MICROS_A_MILLI, () => {
        const upgraded = machines.filter(({ server, levelMax }) => server !== null && levelMax === NEW_BUILD);
        this.tryFinish(upgraded[turn % upgraded.length]);
      });
    }
  }

  /** Upgrades every server that still runs the old build. */
  end(): void {
    this.isOver = true;
    for (const machine of this.cluster().machines) {
      if (machine.host !== null && machine.levelMax === this.old.level) {
        machine.kill();
        machine.start();
      }
    }
  }

  /** If every member is in the healthy `core`, the operator must be able to finish, and a command of the new level must then be taken. */
  async demandFinished(core: readonly number[], boundMs: number): Promise<void> {
    const cluster = this.cluster();
    const { engine, census, monitor, tally } = cluster;
    const isWhole = (): boolean =>
      census.configuration?.roster.every(({ replica }) => core.includes(census.holderOf(replica)?.index ?? -1)) === true;
    const isDone = (): boolean => this.isFinished && this.isWideTaken;
    const end = engine.now + boundMs * MICROS_A_MILLI;
    while (isWhole() && !isDone() && engine.now < end && monitor.failure === null) {
      this.tryFinish(cluster.machines.find(({ index }) => core.includes(index) && census.isMember(index)));
      await cluster.run(engine.now + AGAIN_MS * MICROS_A_MILLI);
    }
    if (isDone()) {
      tally.add("upgrade finished");
    } else if (isWhole()) {
      monitor.fail(new Violation("upgrade", `every member runs the new build, and after ${boundMs} ms the new level is not in use`));
    }
  }

  /** Chooses the build of a life that begins. */
  private install(machine: Machine, life: number): void {
    const lives = this.upgrade.builds[machine.index] ?? [];
    const isOld = !this.isOver && lives[life - 1] === this.old.level && !this.old.isPinned(machine, "now");
    if (life > 1 && isOld !== (machine.levelMax === this.old.level)) {
      this.cluster().tally.add(isOld ? "build rolled back" : "build upgraded");
    }
    machine.levelMax = isOld ? this.old.level : NEW_BUILD;
    const refused = new Set<Address>();
    machine.delayOf = (from, message) => (isOld && !this.reads(machine, message, from, refused) ? "lost" : 0);
  }

  /** Whether the old build gets `message`. It has `refused` the streams whose Hello it could not read. */
  private reads(machine: Machine, message: Message, from: Address, refused: Set<Address>): boolean {
    const isUnreadable = this.old.isNew(message);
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

  /** `synod upgrade finish` at one server, and a client that does not wait for it. */
  private tryFinish(via: Machine | undefined): void {
    const { engine, tally, monitor, census } = this.cluster();
    const server = via?.server;
    const demandLevel = (level: number, what: string): void => {
      if ((census.configuration?.level ?? 9) < level) {
        monitor.fail(new Violation("level", `${what}, and the cluster is at the old level`));
      }
    };
    via?.host?.enter(() => {
      server?.submit(
        WIDE_TXN,
        {
          deadline: server.nowMicros() + TIMEOUT_MS * MICROS_A_MILLI,
          done: ({ kind }) => {
            demandLevel(10, "a command of level 10 is in the log");
            this.isWideTaken ||= kind === "txn";
          },
          fail: () => {},
        },
        undefined,
        this.cluster().caller,
      );
      server?.change({ kind: "raiseLevel", level: NEW_BUILD }, TIMEOUT_MS).then(({ ok }) => {
        tally.add(`raiseLevel ${ok ? "done" : "not done"}`);
        if (ok) {
          demandLevel(NEW_BUILD, "an operator is told that the upgrade is finished");
          this.isFinished = true;
        }
      });
    });
    engine.stir();
  }
}
