/** The process of one client. Each of its events makes its runtime the current one, so two processes must share no promise or signal. */
import { nextU32, type Prng } from "../../../src/base/prng.ts";
import { type Runtime, type Timer, useRuntime } from "../../../src/client/runtime.ts";
import type { Clock } from "../../../src/core/ports/clock.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { MachineClock } from "../../cluster/machine-clock.ts";
import { MICROS_A_MILLI } from "../../engine/engine.ts";
import { Host } from "../../engine/host.ts";

const CLOCK_RATE_MAX = 1.01;

/** A process as a connection needs it: that of a client, a server or the proxy. */
export class Side {
  readonly host: Host;
  readonly clock: MachineClock;
  private readonly cluster: Cluster;

  constructor(cluster: Cluster, host?: Host, clock?: MachineClock) {
    this.cluster = cluster;
    this.host = host ?? new Host(cluster.engine, { index: -1, life: 1 }, () => {});
    this.clock = clock ?? new MachineClock(cluster.engine, { mono: 0, wall: 0 });
  }

  steadyMs(): number {
    return this.clock.now() / MICROS_A_MILLI;
  }

  /** Runs `work` after `ms` of true time, or later if the process is paused. */
  after(ms: number, work: () => void): Timer {
    return this.host.after(ms * MICROS_A_MILLI, () => this.run(work));
  }

  /** As Node's timers, it takes at least a millisecond, and does not count the time of a suspension. */
  timerAt(at: number, action: () => void): Timer {
    let isCancelled = false;
    const arm = (): Timer => this.after(Math.max(1, (at - this.steadyMs()) / CLOCK_RATE_MAX), fire);
    const fire = (): void => {
      if (!isCancelled && this.steadyMs() < at) {
        timer = arm();
      } else if (!isCancelled) {
        action();
      }
    };
    let timer = at === Number.POSITIVE_INFINITY ? undefined : arm();
    return {
      cancel() {
        isCancelled = true; // a paused host may hold the event already
        timer?.cancel();
      },
    };
  }

  protected run(work: () => void): void {
    this.cluster.engine.stir();
    try {
      work();
    } catch (error) {
      this.cluster.monitor.fail(error);
    }
  }
}

export class ClientProcess extends Side {
  /** Whether the client keeps it from ending. */
  isHeld = false;
  private readonly runtime: Runtime;

  constructor(cluster: Cluster, prng: Prng, dial: Runtime["dial"]) {
    super(cluster);
    const clock: Clock = this.clock.portOf(this.host);
    this.runtime = {
      steadyMs: () => this.steadyMs(),
      wallMs: () => clock.wallMillis(),
      timerAt: (at, action) => this.timerAt(at, action),
      random: () => nextU32(prng) / 2 ** 32,
      dial,
      hold: (isHeld) => {
        this.isHeld = isHeld;
      },
      holders: 0,
      redials: new Set(),
    };
  }

  protected override run(work: () => void): void {
    useRuntime(this.runtime);
    super.run(work);
  }
}
