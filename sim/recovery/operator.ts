/**
 * Performs a forced recovery at the end of a run (PROTOCOL §4.7): always if the quorum is lost, and sometimes without need. It stops all
 * servers, runs the tool on the remaining disks, and checks the tool's claims.
 */
import { present } from "../../src/base/assert.ts";
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import type { Configuration } from "../../src/paxos/terms/configuration.ts";
import { type ReplicaId, UNASSIGNED } from "../../src/paxos/terms/ids.ts";
import { isQuorumOf } from "../../src/paxos/testing/invariants/configuration.ts";
import { checkNewLineage } from "../checkers/new-lineage.ts";
import { checkRecoveryClaims, checkRefusal } from "../checkers/recovery-claims.ts";
import { isWhole } from "../cluster/census.ts";
import { DIRECTORY } from "../cluster/machine.ts";
import type { Failure } from "../cluster/monitor.ts";
import { shuffled } from "../scenario/random.ts";
import { type FinishedRun, type OutsiderDisk, RecoveredRun } from "./recovered-run.ts";
import { type Bench, type Files, type Made, recoverOnBench } from "./workbench.ts";

/** Marks the machines of the old cluster, which never start again. */
const SET_ASIDE = "set aside";
/** The chance of a recovery although a quorum is left. */
const NEEDLESS_CHANCE = 0.05;
/** The same where users have tokens, which must end. */
const NEEDLESS_CHANCE_WITH_USERS = 0.15;
/** The chances that the tool gets all remaining directories, and that a second, independent recovery is made. */
const ALL_CHANCE = 0.6;
const RIVAL_CHANCE = 0.4;
/** The chance that a recovered cluster is recovered again. */
const AGAIN_CHANCE = 0.25;
/** The chances that a server restarts on its old disk, and that the servers stop by a power loss. */
const OUTSIDER_CHANCE = 0.6;
const POWER_CHANCE = 0.3;

/** Recovers if that is due, and runs the new cluster; sometimes repeatedly. Returns the first violation, or null. */
export async function maybeRecover(first: FinishedRun, prng: Prng): Promise<Failure | null> {
  const { cluster, scenario } = first;
  const isBlocked = !cluster.census.isSomeQuorum(({ unusable }) => unusable === null);
  const chance = scenario.users === undefined ? NEEDLESS_CHANCE : NEEDLESS_CHANCE_WITH_USERS;
  if (cluster.protocol.decided === 0 || scenario.held.length > 0 || (!isBlocked && !nextChance(prng, chance))) {
    return null;
  }
  for (let age = first; ;) {
    const next = await recover(age, prng);
    if (!(next instanceof RecoveredRun)) {
      return next;
    }
    if (!nextChance(prng, AGAIN_CHANCE)) {
      return null;
    }
    age = next.over();
    cluster.tally.add("recovered once more");
  }
}

/** Returns the recovered run, a violation, or null if nothing can be recovered. */
async function recover(age: FinishedRun, prng: Prng): Promise<RecoveredRun | Failure | null> {
  const { monitor } = age.cluster;
  try {
    const operator = new Operator(age, prng);
    const next = operator.hasNoDisk ? null : await operator.recover();
    return (await next?.run()) ?? next;
  } catch (error) {
    monitor.fail(error);
    return monitor.failure;
  }
}

class Operator {
  private readonly first: FinishedRun;
  private readonly prng: Prng;
  /** The remaining data directories, by machine. */
  private readonly files: ReadonlyMap<number, Files>;
  /** The configurations that could count before everything was stopped. */
  private readonly configurations: readonly Configuration[];

  /** Stops all servers for good. */
  constructor(first: FinishedRun, prng: Prng) {
    this.first = first;
    this.prng = prng;
    this.configurations = first.cluster.census.configurations;
    this.files = this.stopAll();
  }

  /** No disk is left. */
  get hasNoDisk(): boolean {
    return this.files.size === 0;
  }

  /** Returns null if the tool rightly refuses. */
  async recover(): Promise<RecoveredRun | null> {
    const { cluster } = this.first;
    const { prng } = this;
    const survivors = [...this.files.keys()];
    const given = nextChance(prng, ALL_CHANCE) ? survivors : this.some(survivors);
    const target = nextInt(prng, 0, cluster.founders);
    const made = await this.use(given, target);
    if (made === null) {
      cluster.tally.add("recovery refused");
      return null;
    }
    cluster.tally.add(made.merged.absentQuorum ? "recovery that may lose" : "recovery that loses nothing");
    const disks = new Map<number, OutsiderDisk>();
    for (const index of this.someOlder(survivors)) {
      disks.set(index, { files: this.filesOf(index), kind: "older" });
    }
    if (cluster.founders > 1 && nextChance(prng, RIVAL_CHANCE)) {
      const other = (target + 1) % cluster.founders;
      const rival = await this.use(this.some(survivors), other);
      if (rival !== null) {
        disks.set(other, { files: rival.files, kind: "rival" });
      }
    }
    disks.delete(target);
    return new RecoveredRun(this.first, { made, target, disks }, prng);
  }

  private filesOf(index: number): Files {
    return present(this.files.get(index), "a disk that is left");
  }

  private identityOf(index: number): ReplicaId {
    return this.first.cluster.census.identityOf(index);
  }

  private some(of: readonly number[]): readonly number[] {
    return shuffled(this.prng, of).slice(0, nextInt(this.prng, 1, of.length + 1));
  }

  /** Chooses survivors to restart on their old disks. They are never a quorum, because the old lineage would then go on. */
  private someOlder(survivors: readonly number[]): readonly number[] {
    const older = survivors.filter(() => nextChance(this.prng, OUTSIDER_CHANCE));
    const isQuorum = (): boolean =>
      this.configurations.some((one) => isQuorumOf(one, (replica) => older.some((index) => this.identityOf(index) === replica)));
    while (older.length > 0 && isQuorum()) {
      older.pop();
    }
    return older;
  }

  private stopAll(): ReadonlyMap<number, Files> {
    const { cluster } = this.first;
    const { engine, machines, monitor } = cluster;
    const power = nextChance(this.prng, POWER_CHANCE);
    const whole = machines.filter(isWhole);
    for (const machine of machines) {
      if (power) {
        machine.losePower();
      } else {
        machine.kill();
      }
      machine.unusable ??= SET_ASIDE;
    }
    monitor.tell((observer) => observer.operated?.(engine.now, "all servers are stopped: a forced recovery begins"));
    const left = whole.filter(({ index, disk }) => !disk.damaged && this.identityOf(index) !== UNASSIGNED);
    return new Map(left.map(({ index, disk }) => [index, present(disk.copy().get(DIRECTORY), "a disk that a server ran on")]));
  }

  /** Runs the tool and checks its report and its result. Returns null if it rightly refuses. */
  private async use(given: readonly number[], target: number): Promise<Made | null> {
    const { cluster, scenario } = this.first;
    const { engine, tally, monitor } = cluster;
    const bench: Bench = { engine, tally, prng: splitPrng(this.prng) };
    const from = new Map(given.map((index) => [`/n${index + 1}`, this.filesOf(index)]));
    const address = present(cluster.addresses[target], "an address of the cluster");
    const result = await recoverOnBench(bench, { from, address, segmentBytes: scenario.settings.segmentBytes });
    for (const line of result.kind === "made" ? result.report : [result.text]) {
      monitor.tell((observer) => observer.operated?.(engine.now, line));
    }
    const { history } = cluster.protocol;
    const told = given.map((index) => present(cluster.protocol.diskOf(index), "a disk that a server ran on"));
    if (result.kind === "refused") {
      checkRefusal(result.text, told);
      return null;
    }
    checkRecoveryClaims(history, result.merged, told);
    checkNewLineage(history, result, { survivors: told, address });
    return result;
  }
}
