/**
 * One life of one server's process. Every event reaches the server through it: never once it is dead, and later if it is paused. Ports
 * report each effect's boundary here, so that the process can crash at any of them.
 */
import type { Engine, Scheduled } from "./engine.ts";

/** A point at which a server's effect reaches the network or the disk. */
export type Boundary = "send" | "write" | "sync" | "truncate" | "create" | "rename" | "remove" | "syncDirectory";

/** A crash just before or after the `count`th boundary of a kind from now; null means any kind. */
export type CrashPlan = { readonly boundary: Boundary | null; readonly count: number; readonly after: boolean };

/** A process that can be paused, killed or made to crash. */
export class Host {
  /** Which server, from 0. */
  readonly index: number;
  /** Which life of it, from 1. */
  readonly life: number;
  private readonly engine: Engine;
  private readonly onCrash: () => void;
  private dead = false;
  private pauses = 0;
  private held: (() => void)[] = [];
  private plan: CrashPlan | null = null;
  private left = 0;

  /** `onCrash` is told when a planned crash has happened: the process is dead then. */
  constructor(engine: Engine, who: { readonly index: number; readonly life: number }, onCrash: () => void) {
    this.engine = engine;
    this.index = who.index;
    this.life = who.life;
    this.onCrash = onCrash;
  }

  get alive(): boolean {
    return !this.dead;
  }

  get isPaused(): boolean {
    return this.pauses > 0;
  }

  /** Runs `work` in this process after `micros` of true time: never once it is dead, later while it is paused. */
  after(micros: number, work: () => void): Scheduled {
    return this.engine.after(micros, () => this.enter(work));
  }

  /** Runs `work` in this process at once, or when it goes on. */
  enter(work: () => void): void {
    if (this.dead) {
      return;
    }
    if (this.pauses > 0) {
      this.held.push(work);
      return;
    }
    work();
  }

  /** Runs `work` at the end of the current turn of this process. */
  endOfTurn(work: () => void): void {
    this.engine.endOfTurn(() => this.enter(work));
  }

  /** Called before an effect. Returns false if the process is dead or crashes here, so that the effect must not happen. */
  crosses(boundary: Boundary): boolean {
    this.countDown(boundary, false);
    return !this.dead;
  }

  /** Called after an effect. The process may crash here, before it learns the result. */
  crossed(boundary: Boundary): void {
    this.countDown(boundary, true);
  }

  /** Plans a crash; null cancels it. */
  planCrash(plan: CrashPlan | null): void {
    this.plan = plan;
    this.left = plan?.count ?? 0;
  }

  /** SIGSTOP: nothing runs in this process until every pause was followed by a `resume`. */
  pause(): void {
    this.pauses++;
  }

  /** SIGCONT: what came meanwhile runs now, in order, each in a turn of its own. */
  resume(): void {
    this.pauses--;
    if (this.pauses > 0) {
      return;
    }
    const { held } = this;
    this.held = [];
    for (const work of held) {
      this.after(0, work);
    }
  }

  /** kill -9. */
  kill(): void {
    this.dead = true;
    this.held = [];
    this.plan = null;
  }

  private countDown(boundary: Boundary, after: boolean): void {
    const { plan } = this;
    if (plan === null || this.dead || plan.after !== after || (plan.boundary !== null && plan.boundary !== boundary)) {
      return;
    }
    this.left--;
    if (this.left <= 0) {
      this.kill();
      this.onCrash();
    }
  }
}
