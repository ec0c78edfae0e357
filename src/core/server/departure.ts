/**
 * Graceful shutdown. A server that is asked to stop hands over and finishes its running requests. A removed server finishes them too, and
 * exits with its own status. Every wait is bounded, so an unresponsive cluster cannot keep the process alive.
 */
import { isNeeded, nextTieBreak, strandsObservers } from "../../paxos/replica.ts";
import type { Clock } from "../ports/clock.ts";
import { EXIT_STATUS } from "./lifecycle/exit-status.ts";
import type { Lifecycle } from "./lifecycle/lifecycle.ts";
import { until } from "./lifecycle/waiting.ts";
import type { ReplicaDriver } from "./loop/replica-driver.ts";
import type { Changes } from "./requests/changes.ts";
import type { Proposals } from "./requests/proposals.ts";
import type { Reads } from "./requests/reads.ts";
import type { ServerConfig } from "./terms/config.ts";
import type { ServerOptions } from "./terms/server-options.ts";

/** How long a graceful stop waits for the hand-over; PROTOCOL §2.5 gives the window one second. */
const HANDOVER_MS = 1500;
/** How long it waits until another server breaks ties. */
const TIE_BREAK_MS = 1000;
/** How long it waits until the voters that go on are a quorum without it. */
const SHRINK_MS = 3000;
const STOPPING = "This server is stopping.";

export type DepartureOptions = Pick<ServerOptions, "awaitsCalls" | "isEmbedded" | "log"> & {
  readonly config: Pick<ServerConfig, "drainMs" | "coordinatorPriority">;
  readonly clock: Clock;
  readonly life: Lifecycle;
  readonly driver: ReplicaDriver;
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly changes: Changes;
  readonly endWatches: (why: string) => void;
};

export class Departure {
  private readonly options: DepartureOptions;
  private isHandedOver = false;

  constructor(options: DepartureOptions) {
    this.options = options;
  }

  /** Hands over, lets running requests end, syncs, closes. A second call does nothing. */
  async stop(): Promise<void> {
    const { config, clock, life, driver, proposals, endWatches, isEmbedded } = this.options;
    if (!life.advance("stopping")) {
      return;
    }
    // Calls that wait for a lock end with their watchers. They get one turn to leave their queues while writes are still taken.
    endWatches(STOPPING);
    await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    if (life.phase === "ended") {
      return;
    }
    if (isEmbedded !== true) {
      life.guard(() => driver.deliver({ kind: "stop" }));
    } else if (config.coordinatorPriority > 0) {
      life.guard(() => driver.deliver({ kind: "withdraw" }));
    }
    await this.yieldTieBreak();
    if (proposals.coordinates) {
      this.isHandedOver = false;
      life.guard(() => driver.deliver({ kind: "handover", successor: null }));
      await this.until(() => this.isHandedOver || !proposals.coordinates, HANDOVER_MS);
    }
    await this.drain();
    await life.end(STOPPING);
  }

  onHandoverDone(): void {
    this.isHandedOver = true;
  }

  /** Ends for good, once the requests under way are answered. */
  async halt(reason: string): Promise<void> {
    await this.drain();
    this.options.life.halt(EXIT_STATUS.halted, new Error(reason));
  }

  /** The server that breaks ties in an even set of voters must not take the quorum with it (PROTOCOL §2.5); given up after TIE_BREAK_MS. */
  private async yieldTieBreak(): Promise<void> {
    const { driver, changes } = this.options;
    const successor = nextTieBreak(driver.replica);
    if (successor !== null) {
      await changes.request({ kind: "moveTieBreak", replica: successor }, TIE_BREAK_MS);
    }
  }

  /** This comes last, because other servers may have begun to stop during the drain. */
  private async leaveQuorum(): Promise<void> {
    const { driver, life, log } = this.options;
    const mayLeave = (): boolean => !life.serves || !isNeeded(driver.replica);
    await this.until(mayLeave, SHRINK_MS);
    if (!mayLeave()) {
      const text = `The voters were not changed within ${SHRINK_MS / 1000} s, so the others may have no quorum until this server is back.`;
      log.log("warn", "stop-ends-quorum", text);
    } else if (life.serves && strandsObservers(driver.replica)) {
      log.log("warn", "stop-ends-quorum", "No voter goes on, so the other members have no quorum until the voters are back.");
    }
  }

  private async drain(): Promise<void> {
    const { config, proposals, reads, awaitsCalls } = this.options;
    await this.until(() => proposals.writes.waiting === 0 && reads.count === 0 && awaitsCalls?.() !== true, config.drainMs);
    await this.leaveQuorum();
    this.options.life.guard(() => this.options.driver.deliver({ kind: "keepDecided" }));
    await this.until(() => this.options.driver.synced, config.drainMs);
  }

  private until(reached: () => boolean, withinMs: number): Promise<void> {
    const { clock, life } = this.options;
    return until(clock, () => reached() || life.phase === "ended", withinMs);
  }
}
