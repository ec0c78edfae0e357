/** One run of the real mirror on simulated ports. After its end, nothing that it waits for happens. */

import { NEVER } from "../../../src/client/waiting.ts";
import { mirrorExactly } from "../../../src/mirror/exact.ts";
import type { PACE } from "../../../src/mirror/mirror.ts";
import type { Ports } from "../../../src/mirror/ports.ts";
import { mirrorMetrics, newMirrorStatus } from "../../../src/mirror/status.ts";
import { type Host, SimCaller } from "./caller.ts";
import type { SimCluster } from "./cluster.ts";

export type Flags = {
  readonly source: readonly string[];
  readonly target: readonly string[];
  readonly pace: typeof PACE;
  readonly hasSession: boolean;
  /** The clusters have certificates of different authorities. */
  readonly hasTwoAuthorities?: boolean;
};

export type Observer = Pick<Host, "world" | "network" | "count"> & {
  onLine(line: string): void;
  /** Without an error for status 0. */
  onExit(error?: unknown): void;
};

export class SimMirror {
  readonly startedAtMs: number;
  readonly lines: string[] = [];
  /** Undefined while it runs, and after a kill. */
  exit: { readonly error?: unknown } | undefined;
  isAlive = true;
  readonly interruption = new AbortController();
  private readonly status = newMirrorStatus();
  private readonly clock: Ports["clock"];

  constructor(observer: Observer, flags: Flags) {
    const { world, network } = observer;
    const after = (ms: number, run: () => void) => world.after(Math.max(0, ms), () => this.isAlive && run());
    const pause = (ms: number): Promise<void> => new Promise((resolve) => after(ms, resolve));
    const portOf = (endpoints: readonly string[], own: SimCluster | undefined) => {
      const trusts: Host["trusts"] = ({ cluster }) => !flags.hasTwoAuthorities || cluster === own;
      const caller = new SimCaller({ ...observer, pause, trusts, isAlive: () => this.isAlive }, endpoints, flags.hasSession);
      return { caller, cluster: caller };
    };
    const knock: Ports["knock"] = async (address, timeoutMs) => {
      const result = network.knock(address);
      await pause(result === "unknown" ? timeoutMs : 1);
      return result;
    };
    const say = (line: string): void => {
      if (this.isAlive) {
        this.lines.push(line);
        observer.onLine(line);
      }
    };
    const end = (error?: unknown): void => {
      if (this.isAlive) {
        [this.exit, this.isAlive] = [{ error }, false];
        observer.onExit(error);
      }
    };
    this.startedAtMs = world.nowMs;
    this.clock = {
      steadyMs: () => world.nowMs - this.startedAtMs,
      wallMs: () => world.clockMs,
      timerAt: (at, action) => (at === NEVER ? { cancel: () => {} } : after(at - this.clock.steadyMs(), action)),
    };
    const [old, next] = network.clusters;
    const ports = {
      source: portOf(flags.source, old),
      target: portOf(flags.target, next),
      successor: portOf(flags.source, next),
      knock,
      clock: this.clock,
    };
    mirrorExactly({ ...ports, status: this.status, pace: flags.pace, signal: this.interruption.signal, say, note: say }).then(
      () => end(),
      end,
    );
  }

  /** By name, without its prefix. */
  metrics(): ReadonlyMap<string, number> {
    const samples = mirrorMetrics(this.status, this.clock.steadyMs()).matchAll(/^synod_mirror_(\w+) (.*)$/gm);
    return new Map([...samples].map(([, name = "", value]) => [name, Number(value)]));
  }

  hasSaid(pattern: RegExp): boolean {
    return this.lines.some((line) => pattern.test(line));
  }
}
