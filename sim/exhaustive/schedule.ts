/**
 * One schedule: a transcript (docs/internals/testing.md) that is written while it runs. These are the moves that the families share. Only
 * commands change the cluster, so `commands` alone repeats the run.
 */

import { Runner } from "../../src/paxos/testing/transcript.ts";
import type { TranscriptCluster } from "../../src/paxos/testing/transcript-cluster.ts";
import { Violation } from "../observer.ts";
import type { Choices } from "./choices.ts";
import { Judge } from "./judge.ts";

/** Which policies a cluster has: `shrinking` on all servers; either one on all; or either one on each. */
export type Policies = "shrinking" | "uniform" | "mixed";

/** A healed cluster must serve within this virtual time. */
const RECOVERY_MS = 10_000;
/** Enough for the first of the voters to stand against a coordinator that is gone, and for all others to try. */
const TAKEOVER_MS = 60;
/** Time passes in these steps while something is waited for. */
const WAIT_MS = 50;
/** Messages that repeat by the clock. A dialogue is not cut at them. */
const PERIODIC = ["ping", "pong", "hello"];

export class Schedule {
  readonly commands: string[] = [];
  readonly choose: Choices;
  readonly cluster: TranscriptCluster;
  readonly judge: Judge;
  private readonly runner = new Runner();
  private writes = 0;

  constructor(choose: Choices) {
    this.choose = choose;
    this.cluster = this.runner.cluster;
    this.judge = new Judge(this.cluster);
  }

  run(...commands: readonly string[]): void {
    for (const command of commands) {
      this.commands.push(command);
      this.runner.run(command);
    }
  }

  /** The servers that have a process. */
  running(): readonly string[] {
    return [...this.cluster.servers].flatMap(([name, { state }]) => (state === null ? [] : [name]));
  }

  /** The servers that believe that they coordinate. */
  coordinators(): readonly string[] {
    return this.running().filter((name) => this.cluster.server(name).state?.coordinator != null);
  }

  /** Chooses the policies of these servers, before they start. */
  choosePolicies(names: readonly string[], policies: Policies): void {
    const majority = policies === "mixed" ? this.choose.some(names) : policies === "uniform" && this.choose.either() ? names : [];
    if (majority.length > 0) {
      this.run(`policy ${majority.join(" ")} quorum=majority`);
    }
    this.judge.note("the policies differ", majority.length > 0 && majority.length < names.length);
  }

  /** Proposes a value that no other write of this schedule has. */
  write(name: string): void {
    this.run(`propose ${name} "w${++this.writes}"`);
  }

  read(name: string): void {
    this.judge.openReads.set(name, (this.judge.openReads.get(name) ?? 0) + 1);
    this.run(`read ${name}`);
  }

  /** A crash that keeps `kept` unsynced writes. */
  crash(name: string, kept = 0): void {
    this.judge.openReads.delete(name);
    this.run(kept === 0 ? `crash ${name}` : `crash ${name} keeping ${kept}`);
  }

  restart(name: string): void {
    this.crash(name);
    this.run(`start ${name}`);
  }

  /** Each of `names` believes that the processes of `others` have ended, until it hears from them. That saves waiting for timeouts. */
  suspect(names: readonly string[], others: readonly string[]): void {
    this.run(...(others.length === 0 ? [] : names.map((name) => `gone ${name} ${others.join(" ")}`)));
  }

  /** Lets the held messages arrive. */
  deliverHeld(): void {
    if (this.cluster.held.length > 0) {
      this.run("deliver all");
    }
  }

  /**
   * Delivers the held messages in order, and stops before any one of them or when `isDone`. What is under way then stays held.
   * Time passes whenever nothing is under way. The caller has said `hold all`.
   */
  stopAtAnyMessage(isDone: () => boolean, periodic: readonly string[] = PERIODIC): void {
    const { held } = this.cluster;
    const end = this.cluster.now + 1000 * RECOVERY_MS;
    for (let [next] = held; next !== undefined || !isDone(); [next] = held) {
      if (next === undefined) {
        this.wait(end, "the dialogue does not end", 10);
      } else if (periodic.includes(next.message.kind) || this.choose.either()) {
        this.run("deliver all oldest=1");
      } else {
        this.judge.note(`stopped before ${next.message.kind}`);
        break;
      }
    }
    this.run("pass");
  }

  /** Cuts `names` in two in any way, or not at all. Returns the side of `name`, and the other. */
  partition(names: readonly string[], name: string): readonly [readonly string[], readonly string[]] {
    const far = this.choose.some(names.filter((other) => other !== name));
    const near = names.filter((other) => !far.includes(other));
    this.run(...near.flatMap((one) => far.map((other) => `cut ${one} ${other}`)));
    return [near, far];
  }

  /** Cuts the cluster in two in any way. Each side gives the other up, elects if it can, and writes. */
  splitAndWrite(): void {
    const names = this.running();
    const [near, far] = this.partition(names, "n1");
    this.suspect(near, far);
    this.suspect(far, near);
    this.run(`tick ${TAKEOVER_MS}ms`);
    const coordinators = this.coordinators();
    this.judge.note("two servers coordinate", coordinators.length > 1);
    for (const name of coordinators) {
      this.write(name);
    }
  }

  /**
   * Ends all faults; the held messages arrive late. If a quorum has its disks, a new write must then be decided, every member must apply
   * all, every read must be answered, and `isDone` must hold.
   */
  recover(isDone: () => boolean = () => true): void {
    const { cluster, judge } = this;
    this.run("pass", "heal");
    this.deliverHeld();
    const end = cluster.now + 1000 * RECOVERY_MS;
    const proposed = new Set<string>();
    const isWritten = (): boolean => cluster.history.decided.some(({ payload }) => proposed.has(String.fromCharCode(...payload)));
    const isAnswered = (): boolean => [...judge.openReads.values()].every((count) => count === 0);
    for (;;) {
      for (const name of isWritten() ? [] : this.coordinators()) {
        this.write(name);
        proposed.add(`w${this.writes}`);
      }
      if (isWritten() && judge.isAppliedEverywhere() && isAnswered() && isDone()) {
        return;
      }
      this.wait(end, isWritten() ? "a member stays behind" : "no write is decided");
    }
  }

  /** Lets a little time pass. After `end` it is a violation, and `failure` says which. */
  wait(end: number, failure: string, ms = WAIT_MS): void {
    if (this.cluster.now >= end) {
      throw new Violation("liveness", `${failure} within ${RECOVERY_MS} ms`);
    }
    this.run(`tick ${ms}ms`);
  }
}

/** n1 to n`count`. In a new cluster n1 breaks ties. */
export function serverNames(count: number): readonly string[] {
  return Array.from({ length: count }, (_, i) => `n${i + 1}`);
}
