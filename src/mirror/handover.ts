/** The end of a move: notices the source's fence, sees that it holds, and waits until every old server has stopped. */
import { Maintenance } from "../client/wire/etcd.ts";
import type { Feed } from "./feed.ts";
import { readFence } from "./fence.ts";
import type { Leases } from "./leases.ts";
import { CHECK_MS, every, GLANCE_MS, type Mirror, pause } from "./mirror.ts";
import { describe, findServers, lookAt, type OldServer, type Sighting } from "./old-servers.ts";
import { stop } from "./stops.ts";

const FENCED_CHECK_MS = 250;
const REPORT_MS = 3000;
/** Twice the time for which an etcd waits for its clients when it stops. */
const CLOSING_MS_MAX = 15_000;

export class Handover {
  private readonly mirror: Mirror;
  private servers: readonly OldServer[] = [];
  /** Up to this moment the source is known to have taken no write behind its fence. */
  private seenAt = 0;
  /** When a voter last answered. */
  private servedAt = 0;

  constructor(mirror: Mirror) {
    this.mirror = mirror;
  }

  /** Learns where the members answer, and warns once of each that does not. */
  async findServers(): Promise<void> {
    const known = this.servers;
    this.servers = await findServers(this.mirror, known);
    for (const { name } of this.servers.filter(({ id, address }) => address === undefined && !known.some((one) => one.id === id))) {
      this.mirror.note(
        `Warning: the member ${name} does not answer, so its end cannot be seen. Start it, remove it, or add its address to --endpoints.`,
      );
    }
  }

  /** A list of alarms is a write to etcd's log. So between checks it asks for the status, and only while no revision comes. */
  watchFence(): Promise<never> {
    const { source, status, clock } = this.mirror;
    let [revision, checkAt] = [0, 0];
    return every(GLANCE_MS, this.mirror, async () => {
      const isQuiet = status.fence === undefined && revision === status.sourceRevision;
      revision = status.sourceRevision;
      if (
        clock.steadyMs() >= checkAt ||
        (isQuiet && (await source.read(Maintenance.status, {})).errors.some((text) => /CORRUPT/.test(text)))
      ) {
        await this.checkFence();
        checkAt = clock.steadyMs() + (status.fence === undefined ? CHECK_MS : FENCED_CHECK_MS);
      }
    });
  }

  /** Throws if a fence that was seen no longer stands. */
  async checkFence(): Promise<void> {
    const { source, status, clock, say } = this.mirror;
    const [askedAt, fence] = await source.insist(async (caller) => [clock.steadyMs(), await readFence(caller)] as const);
    if (status.fence === undefined && fence !== undefined) {
      status.fence = fence;
      status.sourceRevision = Math.max(status.sourceRevision, fence);
      say(`The source is fenced at revision ${fence}; backlog ${fence - status.revision}`);
    }
    if (status.fence !== undefined && (fence !== status.fence || status.sourceRevision > fence)) {
      throw stop("fence-lifted", `the fence at revision ${status.fence} was lifted`);
    }
    this.seenAt = Math.max(this.seenAt, askedAt);
    this.servedAt = clock.steadyMs();
  }

  /** Gives the members when all have stopped, and none can have taken a write above `fence`. */
  async awaitEnd(fence: number, feed: Feed, leases: Leases): Promise<readonly OldServer[]> {
    const { source, target, clock, note } = this.mirror;
    let [reportAt, reported, targetRevision] = [clock.steadyMs() + REPORT_MS, "", fence];
    // Apart from the loop, so that a slow target does not take the source out of sight.
    every(GLANCE_MS, source.context, async () => {
      targetRevision = await target.revision();
    }).catch(() => "the regular check of the target meets the same failure");
    for (; ; await pause(GLANCE_MS, this.mirror)) {
      const [askedAt, isWritten] = [clock.steadyMs(), targetRevision > fence];
      const sightings = await Promise.all(this.servers.map((server) => lookAt(this.mirror, server)));
      const left = sightings.filter(({ state }) => state !== "stopped");
      const names = left.map(describe).join(", ");
      if (left.some(({ state, answer }) => state === "serves" && (answer?.revision ?? 0) > fence)) {
        throw stop("fence-lifted", `the source made a revision after its fence at ${fence}`);
      }
      const isInSight = this.keepsInSight(sightings, askedAt);
      if (left.length === 0) {
        if (!isInSight) {
          throw stop("end-unseen", `the source was out of sight before it stopped, so it may have taken writes after revision ${fence}`);
        }
        return this.servers;
      }
      leases.throwIfLapsed();
      if (isWritten) {
        await leases.renewAll(); // it throws if the write was an expiry
        throw stop("early-write", `the target was written after revision ${fence}, before the end of ${names}`);
      }
      if (left.some(({ state }) => state === "closing")) {
        feed.server?.close(); // etcd waits for open watches
      }
      if (askedAt >= reportAt && names !== reported) {
        [reportAt, reported] = [askedAt + REPORT_MS, names];
        note(`Waiting for the end of ${names}`);
      }
    }
  }

  /** A minority of the voters can take no write. Once the source was out of sight, only a new reading of its fence brings it back. */
  private keepsInSight(sightings: readonly Sighting[], askedAt: number): boolean {
    const [now, voters] = [this.mirror.clock.steadyMs(), sightings.filter(({ isLearner }) => !isLearner)];
    this.servedAt = voters.some(({ state }) => state === "serves") ? now : this.servedAt;
    const seen = voters.filter(
      ({ state }) => state === "serves" || state === "stopped" || (state === "closing" && now - this.servedAt < CLOSING_MS_MAX),
    );
    const isInSight = 2 * seen.length >= voters.length && Math.max(askedAt - this.seenAt, now - askedAt) <= this.mirror.pace.unseenMsMax;
    this.seenAt = isInSight ? now : this.seenAt;
    return isInSight;
  }
}
