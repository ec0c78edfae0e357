/**
 * Takes servers away one by one, each as soon as the previous change is settled and a write has succeeded. The cluster must survive this
 * (PROTOCOL §4.5).
 */
import { MICROS_A_MILLI } from "../engine/engine.js";
import { Violation } from "../observer.js";
import type { OneByOneFault } from "../scenario/faults.js";
import type { Cluster } from "./cluster.js";
import type { Machine } from "./machine.js";

const CHECK_MS = 100;
/** The time for a cluster without a quorum to stop deciding. It is then watched for as long again. */
const BLOCKED_MS = 4000;

/** Carries out one `oneByOne` fault. */
export class OneByOne {
  private readonly cluster: Cluster;
  private readonly fault: OneByOneFault;
  private readonly taken: Machine[] = [];
  /** The decided slot when the last server was taken. */
  private decided = 0;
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
    const voters = cluster.census.configuration?.voters.length ?? 0;
    if (this.isReady()) {
      if (voters > this.fault.downTo) {
        this.takeOne();
      } else {
        this.isDone = true;
        cluster.tally.add(`one by one down to ${voters}`);
        this.blockWhereAsked();
      }
    }
    cluster.engine.after(CHECK_MS * MICROS_A_MILLI, () => this.check());
  }

  /** All voters run, the coordinator calls the newest change settled, and writes go on. */
  private isReady(): boolean {
    const { census, protocol } = this.cluster;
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
      configuration.voters.every((voter) => census.holderOf(voter)?.server != null)
    );
  }

  private takeOne(): void {
    const { cluster, fault } = this;
    const coordinator = cluster.coordinator();
    const victim = cluster.machines.find(
      ({ index }) => cluster.census.isVoter(index) && (index === coordinator) === (fault.whom === "coordinator"),
    );
    if (victim !== undefined) {
      this.take(victim);
    }
  }

  private take(victim: Machine): void {
    const { cluster, fault } = this;
    this.decided = cluster.protocol.decided;
    this.taken.push(victim);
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
    const address = cluster.census.addressOf(cluster.coordinator() ?? 0);
    this.takeOne();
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
