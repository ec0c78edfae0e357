/** Injects the faults of a scenario, and ends each when its window closes. It must draw nothing: the scenario says what happens. */
import { unreachable } from "../../src/base/assert.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import {
  type ClockFault,
  type DiskFault,
  type Fault,
  isClockFault,
  isDiskFault,
  isMemberFault,
  isNetworkFault,
  type ProcessFault,
} from "../scenario/faults.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { Churn } from "./churn.ts";
import type { Cluster } from "./cluster.ts";
import { CRASHED, type Machine } from "./machine.ts";

/** A process that ended by itself is restarted after this time, as a supervisor would do. */
const SUPERVISED_MS = 1000;
/** Deaths caused by a fault, which also decides when the server restarts. */
const INJECTED_DEATHS: readonly string[] = ["is killed", "loses power", "stops", CRASHED];

type End = () => void;
const NOTHING: End = () => {};

/** Schedules all faults when it is created. */
export class Nemesis {
  private readonly cluster: Cluster;
  private readonly churn: Churn;
  /** The active faults, each with the function that ends it. */
  private readonly lasting = new Set<{ readonly fault: Fault; readonly end: End }>();
  /** Machines that a rolling restart has stopped and not started again yet. */
  private readonly stopping = new Set<Machine>();
  private over = false;

  constructor(cluster: Cluster, { faults, held }: Pick<Scenario, "faults" | "held">) {
    this.cluster = cluster;
    this.churn = new Churn(cluster);
    for (const machine of cluster.machines) {
      machine.onDeath = (how) => this.supervise(machine, how);
    }
    for (const fault of held) {
      cluster.engine.schedule(fault.at * MICROS_A_MILLI, () => this.hold(fault));
    }
    for (const fault of faults) {
      if (isDiskFault(fault)) {
        cluster.machine(fault.server).disk.announce(fault);
      }
      cluster.engine.schedule(fault.at * MICROS_A_MILLI, () => this.begin(fault));
    }
  }

  /** Ends every fault that lasts; later ones do not begin any more. */
  end(): void {
    this.over = true;
    for (const lasting of [...this.lasting]) {
      this.finish(lasting);
    }
    for (const machine of this.stopping) {
      machine.kill();
      machine.start();
    }
  }

  private supervise(machine: Machine, how: string): void {
    if (!INJECTED_DEATHS.includes(how)) {
      this.cluster.engine.after(SUPERVISED_MS * MICROS_A_MILLI, () => this.over || machine.start());
    }
  }

  /** Begins a fault that nothing ends. */
  private hold(fault: Fault): void {
    this.announce(fault);
    this.start(fault);
  }

  private announce(fault: Fault): void {
    const { engine, monitor, tally } = this.cluster;
    tally.add(`fault ${fault.kind}`);
    monitor.tell((observer) => observer.fault?.(engine.now, fault, "begins"));
  }

  /** Begins a fault now, whatever its `at`. Does nothing once the faults are over. */
  begin(fault: Fault): void {
    if (this.over) {
      return;
    }
    const { engine } = this.cluster;
    this.announce(fault);
    const lasting = { fault, end: this.start(fault) };
    this.lasting.add(lasting);
    engine.after(fault.forMs * MICROS_A_MILLI, () => this.finish(lasting));
  }

  private finish(lasting: { readonly fault: Fault; readonly end: End }): void {
    if (this.lasting.delete(lasting)) {
      const { engine, monitor } = this.cluster;
      if (lasting.fault.forMs > 0) {
        monitor.tell((observer) => observer.fault?.(engine.now, lasting.fault, "ends"));
      }
      lasting.end();
    }
  }

  private start(fault: Fault): End {
    if (isNetworkFault(fault)) {
      return this.cluster.network.begin(fault);
    }
    if (isDiskFault(fault)) {
      return this.startDisk(fault);
    }
    if (isMemberFault(fault)) {
      return this.churn.begin(fault);
    }
    return isClockFault(fault) ? this.startClock(fault) : this.startProcess(fault);
  }

  private startDisk(fault: DiskFault): End {
    return this.cluster.machine(fault.server).disk.begin(fault);
  }

  private startClock(fault: ClockFault): End {
    const machine = this.cluster.machine(fault.server);
    switch (fault.kind) {
      case "rate":
        machine.clock.setRate(fault.ppm);
        return () => machine.clock.setRate(0);
      case "jump":
        machine.clock.jumpWall(fault.byMs);
        return NOTHING;
      case "suspend": {
        machine.clock.suspend();
        const resume = pause(machine);
        return () => {
          machine.clock.wake();
          resume();
        };
      }
      default:
        return unreachable(fault);
    }
  }

  private startProcess(fault: ProcessFault): End {
    switch (fault.kind) {
      case "kill":
      case "stop":
      case "pause": {
        const machine = this.churn.victim(fault.server);
        return machine === null ? NOTHING : this.interrupt(fault.kind, machine);
      }
      case "power":
        for (const index of fault.servers) {
          this.cluster.machine(index).losePower();
        }
        return () => {
          for (const index of fault.servers) {
            this.cluster.machine(index).start();
          }
        };
      case "crashAt":
        return this.crashAt(fault);
      case "crashLoop":
        return this.crashLoop(fault);
      case "rolling":
        return this.roll(fault.everyMs);
      case "handover":
        this.handOver(fault.successor);
        return NOTHING;
      case "nominate": {
        const { server } = this.cluster.machine(fault.server);
        const address = this.cluster.addresses[fault.server];
        if (server !== null && address !== undefined) {
          this.cluster.machine(fault.server).host?.enter(() => server.elect(address));
        }
        return NOTHING;
      }
      default:
        return unreachable(fault);
    }
  }

  private interrupt(how: "kill" | "stop" | "pause", machine: Machine): End {
    switch (how) {
      case "pause":
        return pause(machine);
      case "kill":
        machine.kill();
        return () => machine.start();
      case "stop":
        machine.stop();
        return () => {
          machine.kill();
          machine.start();
        };
      default:
        return unreachable(how);
    }
  }

  private crashAt(fault: Extract<ProcessFault, { kind: "crashAt" }>): End {
    const machine = this.cluster.machine(fault.server);
    const { host } = machine;
    if (host === null) {
      return NOTHING;
    }
    host.planCrash(fault.plan);
    const before = machine.onDeath;
    let isOpen = true;
    machine.onDeath = (how) => {
      machine.onDeath = before;
      before(how);
      // If another fault killed the process first, that fault decides how long it stays down.
      if (isOpen && how === CRASHED) {
        if (fault.power) {
          machine.losePower();
        }
        this.cluster.engine.after(fault.downMs * MICROS_A_MILLI, () => this.over || machine.start());
      }
    };
    return () => {
      isOpen = false;
      host.planCrash(null);
    };
  }

  private crashLoop(fault: Extract<ProcessFault, { kind: "crashLoop" }>): End {
    const machine = this.cluster.machine(fault.server);
    let ended = false;
    const turn = (): void => {
      if (!ended) {
        machine.kill();
        machine.start();
        this.cluster.engine.after(fault.everyMs * MICROS_A_MILLI, turn);
      }
    };
    turn();
    return () => {
      ended = true;
      machine.start();
    };
  }

  private roll(everyMs: number): End {
    const { machines, engine } = this.cluster;
    machines.forEach((machine, i) => {
      engine.after(i * everyMs * MICROS_A_MILLI, () => {
        if (!this.over) {
          this.stopping.add(machine);
          machine.stop();
        }
      });
      engine.after((i + 0.5) * everyMs * MICROS_A_MILLI, () => {
        if (!this.over) {
          this.stopping.delete(machine);
          machine.kill();
          machine.start();
        }
      });
    });
    return NOTHING;
  }

  private handOver(successor: number | null): void {
    const index = this.cluster.coordinator();
    const server = index === null ? null : this.cluster.server(index);
    const address = this.cluster.addresses[successor ?? ((index ?? 0) + 1) % this.cluster.machines.length];
    if (index !== null && server !== null && address !== undefined) {
      this.cluster.machine(index).host?.enter(() => server.elect(address));
    }
  }
}

function pause(machine: Machine): End {
  const { host } = machine;
  host?.pause();
  return () => host?.resume();
}
