/** One seed: an operator moves a cluster by the manual, more or less, while faults come. A stop must have a cause in the story. */
import assert from "node:assert/strict";
import { PACE } from "../../../packages/client/src/ctl/move/mirror.js";
import { StoreError } from "../../../packages/client/src/error.js";
import { GRAVE, PASSING } from "./faults.js";
import { keepWriting } from "./load.js";
import { Stage, type Tally } from "./stage.js";

/** Enough for any step once the faults have ended: a hung watch takes 30 s. */
const STEP_MS = 90_000;
const FAULTS_PER_STEP = 3;

/** Resolves to what happened. Rejects with the check that failed, and with the same lines. */
export async function runSeed(seed: number, tally: Tally): Promise<readonly string[]> {
  const stage = new Stage(seed, tally, [1, 3, 3]);
  await stage
    .play(() => new Move(stage).run())
    .catch((cause: Error) => {
      throw new Error(`seed ${seed}: ${cause.message}`, { cause });
    });
  return stage.lines;
}

class Move {
  private readonly stage: Stage;
  private readonly faults: ReadonlyArray<readonly [string, (stage: Stage) => unknown]>;
  private step: "following" | "fencing" | "stopping" | "switching" = "following";

  constructor(stage: Stage) {
    const { world, flags, network, source } = stage;
    this.stage = stage;
    // Each seed has only some kinds, so that rare ones meet.
    this.faults = [
      ...Object.entries(PASSING).filter(([name]) => name === "lost writes" || world.chance(0.35)),
      ...Object.entries(GRAVE).filter(() => world.chance(0.15)),
    ];
    const often = world.chance(0.5) ? { matchLeasesMs: 3000, compareMs: 5000, historyMs: 20_000 } : {};
    const endpoints = world.pick([flags.source, flags.source.slice(0, 1), [...flags.source, "balancer:2379"]]);
    network.proxies.set("balancer:2379", source.members);
    stage.flags = { ...flags, source: endpoints, pace: { ...PACE, ...often } };
    stage.log(JSON.stringify(stage.flags));
  }

  async run(): Promise<void> {
    const { stage } = this;
    const { world, target } = stage;
    this.beside(keepWriting(stage));
    await world.pause(world.int(0, 5000));
    stage.start();
    stage.restore();
    this.beside(stage.boot(target, target.members, world.int(1, 4000)));
    const isThere = (await this.reach(/^Following/, "following", 5000)) && (await this.fence()) && (await this.stopOldServers());
    if (isThere) {
      await this.switchClients();
    }
    await this.awaitExit();
    this.judgeExit();
  }

  /** Begins a step, whose faults come within `ms`. */
  private begin(step: Move["step"], ms: number): void {
    const { stage } = this;
    const { world } = stage;
    this.step = step;
    stage.log(`STEP: ${step}`);
    for (let left = world.int(0, FAULTS_PER_STEP + 1); left > 0; left--) {
      const [name, fault] = world.pick(this.faults);
      const strike = (): unknown => {
        stage.log(`FAULT: ${name}`);
        stage.count(name);
        stage.count(`${name in GRAVE ? "grave" : "passing"} fault while ${this.step}`);
        return fault(stage);
      };
      this.beside(world.pause(world.int(0, ms)).then(strike));
    }
  }

  /** Starts the mirror again if it was ended, until it says this. False if it has stopped for good. */
  private async reach(line: RegExp, step: Move["step"], faultsMs: number): Promise<boolean> {
    const { stage } = this;
    this.begin(step, faultsMs);
    for (await stage.world.pause(faultsMs); ; stage.start()) {
      assert.ok(await stage.until(() => !stage.mirror?.isAlive || stage.mirror.hasSaid(line), STEP_MS), `the mirror says ${line}`);
      if (stage.mirror?.isAlive || !/^(killed|interrupted|no source)$/.test(this.ending)) {
        return stage.mirror?.isAlive === true;
      }
      this.judgeExit();
      await stage.world.pause(stage.world.int(100, 1000));
    }
  }

  private async fence(): Promise<boolean> {
    const { stage } = this;
    if (!(await this.reach(/^Following/, "following", stage.world.int(0, 8000)))) {
      return false;
    }
    await stage.until(() => stage.source.hasQuorum, STEP_MS);
    stage.source.store.isFenced = true;
    return await this.reach(/^Identical/, "fencing", 200);
  }

  /** False if the mirror does not tell the clients to switch. */
  private async stopOldServers(): Promise<boolean> {
    const { stage } = this;
    const { world, source } = stage;
    this.begin("stopping", 2000);
    await world.pause(world.int(0, 2000));
    const [closingMs, restartMs] = [world.pick([0, 0, 2000]), world.pick([0, 0, 0, 100, 1000, 2500, 5000])];
    for (const member of source.members) {
      source.set([member], member.state === "down" ? "down" : "closing");
      const stopped = world.pause(closingMs).then(() => source.set([member], "down"));
      if (restartMs > 0 && world.chance(0.7)) {
        const restart = (): unknown => stage.judge.isTakenOver || stage.boot(source, [member], world.pick([50, 1500, 20_000]));
        this.beside(stopped.then(() => world.pause(restartMs)).then(restart));
      }
      await world.pause(world.pick([0, 0, 300]));
    }
    const isOver = () => !stage.mirror?.isAlive || stage.mirror.hasSaid(/switch the clients/);
    if (!(await stage.until(isOver, 12_000))) {
      stage.log("the operator stops them again");
      source.set(source.members, "down");
      await stage.until(isOver, 20_000);
    }
    return isOver() && stage.mirror?.isAlive === true;
  }

  private async switchClients(): Promise<void> {
    const { stage } = this;
    const { world, source, target, judge } = stage;
    const way = world.pick(["at the exit", "at the line", "at the line", "takeover", "power off"]);
    this.begin("switching", 3000);
    await world.pause(world.int(0, 1000));
    stage.log(`switch: ${way}`);
    if (way === "takeover" && source.members.every(({ state }) => state === "down")) {
      await stage.takeOver(world.int(1, 3000));
    } else if (way === "power off") {
      this.beside(stage.darken(source, source.members, STEP_MS));
    }
    if (way !== "at the exit" && target.hasQuorum) {
      stage.put(target, "switched");
      for (const id of [...target.store.leases.keys()].slice(0, 1)) {
        judge.revoked.add(id);
        stage.revoke(target, id);
      }
    }
  }

  /** The mirror waits for ever only for a member that it has never reached. */
  private async awaitExit(): Promise<void> {
    const { stage } = this;
    if (!(await stage.until(() => !stage.mirror?.isAlive, 30_000))) {
      assert.ok(stage.mirror?.hasSaid(/^Waiting for the end of .*never reached/), "the mirror ends");
      stage.mirror?.interruption.abort();
      await stage.world.pause(1);
    }
  }

  /** "0", the name of a stop, or what else has ended the latest run. */
  private get ending(): string {
    const exit = this.stage.mirror?.exit;
    if (exit?.error === undefined) {
      return exit === undefined ? "killed" : "0";
    }
    return exit.error instanceof StoreError
      ? "no source"
      : (/^\w+: the mirror stopped \((\S+)\)/.exec(`${exit.error}`)?.[1] ?? `${exit.error}`);
  }

  private judgeExit(): void {
    const { stage, ending } = this;
    const { source, target, judge, mirror, world } = stage;
    const isApart = judge.agreed < target.store.revision || judge.expired.size > 0;
    const wasTroubled = (ms: number): boolean => source.troubledAtMs > world.nowMs - ms;
    const firstStopMs = Math.min(...source.members.map(({ stoppedAtMs }) => stoppedAtMs));
    const causes: Readonly<Record<string, boolean | undefined>> = {
      ...{ 0: true, killed: true, interrupted: mirror?.interruption.signal.aborted, "no source": wasTroubled(10_000) },
      ...{ "target-written": isApart, "not-a-copy": isApart, "early-write": isApart, "users-changed": judge.haveUsersChanged },
      "fence-lifted": judge.wasLifted,
      compacted: source.store.compacted > 0 || isApart,
      "end-unseen": source.darkAtMs > firstStopMs - 10_000 || source.members.some(({ startedAtMs }) => startedAtMs > 0),
      "old-server-back": source.members.some(({ startedAtMs, stoppedAtMs }) => startedAtMs > stoppedAtMs - 100),
      "end-unclear": source.darkAtMs > world.nowMs - 3000 || source.members.some(({ state }) => state !== "down") || judge.isTakenOver,
    };
    assert.ok(causes[ending], `the story has a cause for: ${ending}`);
    stage.count(`${ending} while ${this.step}`);
    if (ending === "0") {
      stage.count(judge.isTakenOver ? "0 after a takeover" : "0 at the first addresses");
    }
  }

  private beside(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.stage.fail(error));
  }
}
