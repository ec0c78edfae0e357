/**
 * Estimates how long a write waits for full links, and refuses it at once if that is too long (PROTOCOL §1.11). A write waits at its own
 * server, and then at the coordinator, which reports its queue. Only an overload that lasts may refuse a write (links/congestion.ts).
 */
import { formatBytes } from "../../../base/quantities.ts";
import { MICROS_A_SECOND } from "../../../base/time.ts";
import { ofBestQuorum, otherVoters, peersAtLevel } from "../../../paxos/replica.ts";
import type { Address, Micros } from "../../../paxos/terms/ids.ts";
import type { LinkReport } from "../../../paxos/terms/message.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { Proposals } from "../requests/proposals.ts";
import type { ServerOptions } from "../terms/server-options.ts";

const CHECK_INTERVAL: Micros = MICROS_A_SECOND / 10;
/** A report, and the overload that a refusal shows, count for this long. */
const MEMORY: Micros = 2 * MICROS_A_SECOND;
/** A write may plan to wait for this share of its time. The rest is for disks, round trips and changes of the speed. */
const WAIT_SHARE = 0.8;
/** Under overload a longer queue serves no more writes, so a new one needs more time to spare. */
const OVERLOAD_WAIT_SHARE = 0.5;
/** Receipts wait for the link and for both event loops, so a server cannot tell which of them is slow. */
export const SLOW_REPLICATION_REMEDY = "Check the bandwidth between the servers and their CPU limits, or write less.";

export type BandwidthParts = Pick<ServerOptions, "clock" | "log" | "network"> & {
  readonly life: Pick<Lifecycle, "takesStreams">;
  readonly driver: Pick<ReplicaDriver, "replica" | "deliver" | "send">;
  readonly proposals: Pick<Proposals, "coordinates" | "writes" | "forwardedBytes">;
};

export class Backlog {
  /** The speed of the links whose lasting overload holds back the writes here; infinite if none do. */
  speed = Number.POSITIVE_INFINITY;
  /** Names those links, if they are this server's. */
  warnings: readonly string[] = [];
  private readonly parts: BandwidthParts;
  /** The coordinator's last report, and what this server had forwarded by then. */
  private report: (LinkReport & { readonly from: Address; readonly at: Micros; readonly forwardedBytes: number }) | null = null;
  /** The peers that got a speed in the last reports. */
  private informed: readonly Address[] = [];
  private nextCheck: Micros = 0;
  private refusedAt: Micros = Number.NEGATIVE_INFINITY;

  constructor(parts: BandwidthParts) {
    this.parts = parts;
  }

  /** Whether the coordinator says that its links are full. */
  get isReported(): boolean {
    return this.report !== null;
  }

  onCoordination(): void {
    this.report = null;
    this.speed = Number.POSITIVE_INFINITY;
  }

  onReport(from: Address, report: LinkReport): void {
    const { driver, clock, proposals } = this.parts;
    if (from === driver.replica.announced.coordinator) {
      this.report = report.bytesASecond === 0 ? null : { ...report, from, at: clock.nowMicros(), forwardedBytes: proposals.forwardedBytes };
    }
  }

  /** A write that was forwarded can no longer be refused, so it cannot wait for the next tick. */
  beforeForward(): void {
    const { report, parts } = this;
    if (report !== null && parts.proposals.writes.hasWork && parts.network.batchBytes(report.from) > 0) {
      this.refuseLate(parts.clock.nowMicros(), false);
    }
  }

  tick(now: Micros): void {
    if (now < this.nextCheck) {
      return;
    }
    this.nextCheck = now + CHECK_INTERVAL;
    this.report = this.report !== null && now - this.report.at <= MEMORY ? this.report : null;
    const speed = this.report?.bytesASecond ?? this.ownSpeed();
    if (Number.isFinite(speed)) {
      this.refuseLate(now, true);
    }
    if (Number.isFinite(speed) || this.informed.length > 0) {
      this.sendReports(speed);
    }
    this.speed = speed;
    const warning = this.report === null && Number.isFinite(speed) ? this.describe(speed) : null;
    if (warning !== null && this.warnings.length === 0) {
      this.parts.log.log("warn", "link", warning);
    }
    this.warnings = warning === null ? [] : [warning];
  }

  /** A `measure` of the links that writes take from here: to the coordinator, or from it to its best quorum. */
  private ofOwnLinks(measure: (peer: Address) => number): number | undefined {
    const { replica } = this.parts.driver;
    const { coordinator, active } = replica.announced;
    return active ? ofBestQuorum(replica, measure) : coordinator === null ? undefined : measure(coordinator);
  }

  private ownSpeed(): number {
    return this.ofOwnLinks((peer) => this.parts.network.flow(peer).bytesASecond) ?? Number.POSITIVE_INFINITY;
  }

  private refuseLate(now: Micros, withAllHeld: boolean): void {
    const { report, parts } = this;
    let speed = this.ownSpeed();
    let seconds = -(this.ofOwnLinks((peer) => -parts.network.flow(peer).pendingBytes) ?? 0) / speed;
    if (report !== null) {
      const waitingBytes = report.waitingBytes + parts.proposals.forwardedBytes - report.forwardedBytes;
      seconds += Math.max(0, waitingBytes / report.bytesASecond - (now - report.at) / MICROS_A_SECOND);
      speed = Math.min(speed, report.bytesASecond);
    }
    const isOverloaded = now - this.refusedAt <= MEMORY;
    parts.proposals.writes.refuseLate(({ waiters, arrival }, bytes) => {
      const wait = (seconds + bytes / speed) * MICROS_A_SECOND;
      const left = waiters.reduce((most, { deadline }) => Math.max(most, deadline - now), 0);
      const isNew = now - (arrival?.at ?? 0) <= 2 * CHECK_INTERVAL;
      const isLate = wait > left * (isOverloaded && isNew ? OVERLOAD_WAIT_SHARE : WAIT_SHARE);
      // A client whose deadline is far too short says nothing about the load.
      this.refusedAt = isLate && wait < 2 * left ? now : this.refusedAt;
      return isLate;
    }, withAllHeld);
  }

  /**
   * A server answers a write only once it has the slot itself, so its own link counts, even if a quorum is faster. Its reports therefore
   * go on until that link has recovered too. A speed of 0 ends them.
   */
  private sendReports(quorumSpeed: number): void {
    const { driver, network, proposals } = this.parts;
    const peers = !proposals.coordinates ? [] : Number.isFinite(quorumSpeed) ? peersAtLevel(driver.replica) : this.informed;
    this.informed = peers.filter((peer) => {
      const flow = network.flow(peer);
      const speed = Number.isFinite(quorumSpeed) ? quorumSpeed : flow.bytesASecond;
      const bytesASecond = Number.isFinite(speed) ? speed : 0;
      const waitingBytes = proposals.writes.queuedBytes + Math.ceil(flow.pendingBytes * Math.max(1, bytesASecond / flow.bytesASecond));
      driver.send(peer, { kind: "linkReport", bytesASecond, waitingBytes });
      return bytesASecond > 0;
    });
  }

  private describe(speed: number): string {
    const { driver, network } = this.parts;
    const full = otherVoters(driver.replica).flatMap(({ address }) => (Number.isFinite(network.flow(address).bytesASecond) ? address : []));
    const route = `from ${driver.replica.options.address} to ${full.join(" and ")}`;
    return `Writes queue, because replication ${route} reaches only ${formatBytes(speed)} a second. ${SLOW_REPLICATION_REMEDY}`;
  }
}
