/**
 * Takes servers away one by one, each as soon as the previous change is settled and a write has succeeded. The cluster must survive this
 * (PROTOCOL §4.5). Under `majority` no change comes, so each is taken once the one before has long been dead. A clean
 * stop under `shrinking` waits for no change: the next follows as soon as the server has exited (PROTOCOL §2.5).
 */
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Violation } from "../observer.ts";
import type { OneByOneFault } from "../scenario/faults.ts";
import type { Cluster } from "./cluster.ts";
import type { Machine } from "./machine.ts";

const CHECK_MS = 100;
/** Under `majority`, the time between two deaths. In it the impatient autopilot of these schedules would take a vote twice. */
const APART_MS = 3000;
/** The time for a cluster without a quorum to stop deciding. It is then watched for as long again. */
const BLOCKED_MS = 4000;

/** Carries out one `oneByOne` fault. */
export class OneByOne {
  private readonly cluster: Cluster;
  private readonly fault: OneByOneFault;
  private readonly taken: Machine[] = [];
  /** The decided slot when the last server was taken. */
  private decided = 0;
  private takenAt = Number.NEGATIVE_INFINITY;
  private isDone = false;
  private isOver = false;

  constructor(cluster: Cluster, fault: OneByOneFault) {
    this.cluster = cluster;
    this.fault = fault;
  }

  begin(): () => void {
    this.check();
    return () => this.end();
  }

  private check(): void {
    const { cluster } = this;
    if (this.isOver || this.isDone) {
      return;
    }
    const voters = this.running.length;
    if (this.isReady()) {
      if (voters > this.fault.downTo) {
        this.takeOne();
      } else {
        this.isDone = true;
        cluster.tally.add(`one by one down to ${this.isShrinking ? voters : "a majority"}`);
        this.blockWhereAsked();
      }
    }
    cluster.engine.after(CHECK_MS * MICROS_A_MILLI, () => this.check());
  }

  private get isShrinking(): boolean {
    return this.cluster.census.mayRunWith("shrinking");
  }

  /** The voters that were not taken. */
  private get running(): readonly Machine[] {
    const { machines, census } = this.cluster;
    return machines.filter((machine) => census.isVoter(machine.index) && !this.taken.includes(machine));
  }

  /** The cluster has had time to change its voters, the coordinator calls the newest change settled, and writes go on. */
  private isReady(): boolean {
    const { census, protocol, engine } = this.cluster;
    const coordinator = this.cluster.coordinator();
    const server = coordinator === null ? null : this.cluster.server(coordinator);
    const status = server?.replicaStatus().configuration;
    const { configuration } = census;
    return (
      configuration !== undefined &&
      status?.settled === true &&
      status.epoch === configuration.epoch &&
      protocol.decided > this.decided &&
      protocol.decided > (status.slot ?? 0) &&
      (this.isShrinking
        ? this.fault.how === "stop"
          ? this.taken.every(({ server }) => server === null)
          : configuration.voters.length <= census.minVoters || configuration.voters.every((voter) => census.holderOf(voter)?.server != null)
        : engine.now - this.takenAt >= APART_MS * MICROS_A_MILLI)
    );
  }

  private takeOne(): Machine | undefined {
    const { cluster, fault } = this;
    const coordinator = cluster.coordinator();
    const victim = this.running.find(({ index }) => (index === coordinator) === (fault.whom === "coordinator"));
    if (victim !== undefined) {
      this.take(victim);
    }
    return victim;
  }

  private take(victim: Machine): void {
    const { cluster, fault } = this;
    this.decided = cluster.protocol.decided;
    this.taken.push(victim);
    this.takenAt = cluster.engine.now;
    cluster.tally.add(`one by one: ${fault.how}`);
    if (fault.how === "kill") {
      victim.kill();
    } else {
      victim.stop();
    }
  }

  /** Takes one server too many. Nothing may be decided then, and the remaining servers must name the one to start. */
  private blockWhereAsked(): void {
    const { cluster, fault } = this;
    if (!fault.thenBlock) {
      return;
    }
    const address = cluster.census.addressOf(this.takeOne()?.index ?? 0);
    cluster.engine.after(BLOCKED_MS * MICROS_A_MILLI, () => {
      const { decided } = cluster.protocol;
      cluster.engine.after(BLOCKED_MS * MICROS_A_MILLI, () => {
        const { monitor, protocol, tally } = cluster;
        const left = cluster.machines.filter(({ server, index }) => server !== null && cluster.census.isVoter(index));
        const unnamed = left.find(({ server }) => server?.replicaStatus().blocked?.includes(address) !== true);
        if (protocol.decided !== decided) {
          monitor.fail(new Violation("30", `slots up to ${protocol.decided} are decided without a quorum, after ${decided}`));
        } else if (unnamed !== undefined) {
          monitor.fail(new Violation("blocked", `n${unnamed.index + 1} does not say that ${address} must be started`));
        }
        tally.add("one by one: blocked");
      });
    });
  }

  private end(): void {
    const { cluster, fault } = this;
    this.isOver = true;
    const voters = cluster.census.configuration?.voters.length;
    if (!this.isDone && cluster.monitor.failure === null) {
      const text = `one by one stands still at ${voters} voters: after ${this.taken.length} of them were taken, by ${fault.how}`;
      cluster.monitor.fail(new Violation("liveness", text));
    }
    for (const machine of this.taken) {
      machine.kill();
      machine.start();
    }
  }
}
