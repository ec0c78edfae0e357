/**
 * The partitions and slow disks of one `synod up`. They outlive the processes, so a restarted server is still cut off. It must never touch
 * a process.
 */
import type { Faults } from "../../main/supervisor.ts";
import type { PlannedServer } from "./plan.ts";

/** How much longer a sync takes on a slow disk. Milliseconds. */
export const SLOW_DISK_MS = 50;
/** The side of the servers that are not cut off. */
const MAIN_SIDE = 0;

export class FaultPlan {
  /** The Paxos addresses of members that `synod up` did not start. They are on the main side. */
  joiners: readonly string[] = [];
  private readonly servers: readonly PlannedServer[];
  /** Servers on different sides cannot talk to each other. */
  private readonly sides = new Map<number, number>();
  private readonly slow = new Set<number>();
  private lastSide = MAIN_SIDE;

  constructor(servers: readonly PlannedServer[]) {
    this.servers = servers;
  }

  /** Puts `numbers` on a side of their own, together. */
  cutOff(numbers: readonly number[]): void {
    this.lastSide++;
    for (const number of numbers) {
      this.sides.set(number, this.lastSide);
    }
  }

  reconnect(numbers: readonly number[]): void {
    for (const number of numbers) {
      this.sides.delete(number);
    }
  }

  slowDisk(numbers: readonly number[], isSlow: boolean): void {
    for (const number of numbers) {
      this.slow[isSlow ? "add" : "delete"](number);
    }
  }

  sideOf(number: number): number {
    return this.sides.get(number) ?? MAIN_SIDE;
  }

  isCutOff(number: number): boolean {
    return this.sides.has(number);
  }

  isSlow(number: number): boolean {
    return this.slow.has(number);
  }

  /** The faults to send to server `number`. */
  of(number: number): Faults {
    const others = this.servers.filter((other) => this.sideOf(other.number) !== this.sideOf(number));
    const cutFrom = [...others.map(({ paxosAddress }) => paxosAddress), ...(this.isCutOff(number) ? this.joiners : [])];
    return { cutFrom, diskDelayMs: this.slow.has(number) ? SLOW_DISK_MS : 0 };
  }
}
