/** One seed: an operator moves a cluster by the manual, more or less, while faults come. A stop must have a cause in the story. */
import assert from "node:assert/strict";
import { StoreError } from "../../../src/client/error.ts";
import { PACE } from "../../../src/mirror/mirror.ts";
import { GRAVE, PASSING } from "./faults.ts";
import { keepWriting } from "./load.ts";
import { Stage, type Tally } from "./stage.ts";

/** Enough for any step once the faults have ended: a hung watch takes 30 s. */
const STEP_MS = 90_000;
const FAULTS_PER_STEP = 3;
/** Without faults, the word to switch follows the end of the old servers within this time. */
const PROMPT_MS = 160;
/** A look at the old servers takes this long if nothing answers. */
const SLOW_LOOK_MS = 4000;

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
  private stoppingAtMs = Number.POSITIVE_INFINITY;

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
    stage.flags = { ...flags, source: endpoints, hasTwoAuthorities: world.chance(0.3), pace: { ...PACE, ...often } };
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

  /** Begins a step, whose faults come within `ms`. True if it has none, and none is left from before. */
  private begin(step: Move["step"], ms: number): boolean {
    const { stage } = this;
    const { world } = stage;
    this.step = step;
    stage.log(`STEP: ${step}`);
    const count = world.int(0, FAULTS_PER_STEP + 1);
    for (let left = count; left > 0; left--) {
      const [name, fault] = world.pick(this.faults);
      const strike = (): unknown => {
        stage.log(`FAULT: ${name}`);
        stage.count(name);
        stage.count(`${name in GRAVE ? "grave" : "passing"} fault while ${this.step}`);
        return fault(stage);
      };
      this.beside(world.pause(world.int(0, ms)).then(strike));
    }
    return count === 0 && Math.max(stage.source.troubledAtMs, stage.target.troubledAtMs) < world.nowMs - SLOW_LOOK_MS;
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
    const isCalm = this.begin("stopping", 2000);
    await world.pause(world.int(0, 2000));
    this.stoppingAtMs = world.nowMs;
    const [closingMs, restartMs] = [world.pick([0, 0, 2000]), world.pick([0, 0, 0, 100, 1000, 4500, 7000])];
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
    if (isCalm && restartMs === 0 && !stage.mirror?.hasSaid(/does not answer/)) {
      await stage.until(() => source.members.every(({ state }) => state === "down"), STEP_MS);
      assert.ok(await stage.until(isOver, PROMPT_MS), "the word to switch comes at once");
      stage.count("calm end");
    }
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
    const way = world.pick(["at the exit", "at the line", "at the line", "takeover", "power off", "target lost"]);
    this.begin("switching", 3000);
    await world.pause(world.int(0, world.pick([1000, 4000])));
    stage.log(`switch: ${way}`);
    if (way === "takeover" && source.members.every(({ state }) => state === "down")) {
      await stage.takeOver(world.int(1, world.pick([3000, 20_000])));
    } else if (way === "power off") {
      this.beside(stage.darken(source, source.members, STEP_MS));
    } else if (way === "target lost") {
      this.beside(stage.darken(target, target.members, world.int(1, 20_000)));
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
    if (!(await stage.until(() => !stage.mirror?.isAlive, STEP_MS))) {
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
    const mayRun = wasTroubled(SLOW_LOOK_MS) || source.members.some(({ state }) => state !== "down");
    const hasRestarted =
      mayRun && source.members.some(({ startedAtMs, stoppedAtMs }) => startedAtMs > Math.min(stoppedAtMs - 100, this.stoppingAtMs));
    const lapsed = BigInt(`0x${/the lease (\w+) ran out/.exec(`${mirror?.exit?.error}`)?.[1] ?? 0}`);
    const always = {
      ...{ 0: true, killed: true, interrupted: mirror?.interruption.signal.aborted, "old-server-back": hasRestarted },
      "end-unclear": source.darkAtMs > world.nowMs - SLOW_LOOK_MS || hasRestarted,
    };
    const before = {
      ...{ "target-written": isApart, "not-a-copy": isApart, "early-write": isApart, "users-changed": judge.haveUsersChanged },
      ...{ "no source": wasTroubled(10_000), "fence-lifted": judge.wasLifted, compacted: source.store.compacted > 0 || isApart },
      "end-unseen": source.darkAtMs > firstStopMs - 10_000 || source.members.some(({ startedAtMs }) => startedAtMs > 0),
    };
    // Clients may write to the target by then. A lease that they revoke while it is out of reach looks like one that ran out.
    const after = { "target-written": judge.expired.has(lapsed) || (judge.revoked.has(lapsed) && target.troubledAtMs > firstStopMs) };
    const causes: Readonly<Record<string, boolean | undefined>> = {
      ...always,
      ...(mirror?.hasSaid(/switch the clients/) ? after : before),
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
