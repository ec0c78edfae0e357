/**
 * One unbroken watch at one server, and the reads beside it that tell times and users. The log gets nothing before the watch has shown
 * that the cluster has the timeline's history.
 */
import { hasCode } from "../../client/checks.ts";
import { waitFor } from "../../client/waiting.ts";
import { Compacted, type RevisionSlice, type Source, whileAlive } from "../../follow/cluster.ts";
import { UnbrokenWatch } from "../../follow/unbroken-watch.ts";
import { parseTimeline } from "../format/names.ts";
import { hasAuth, type Link } from "../format/object.ts";
import type { ArchiveClock } from "./clock.ts";
import { type IncomingOptions, IncomingRevision } from "./incoming.ts";
import type { LogWriter } from "./log-writer.ts";
import { hasOlderUsers, otherCluster, type Reading, readCluster } from "./reading.ts";
import type { Start } from "./start.ts";

const READ_EVERY_MS = 1000;
/** This many reads in a row may time out while a base is copied, which would otherwise have to begin again. */
const TIMEOUTS_MAX = 3;

/** The cluster's history is not, or no longer, that of the timeline. */
export class Diverged extends Error {
  override readonly name = "Diverged";
}

/** The cluster has the timeline's keys, but older users. Within a timeline their version must only rise. */
export class UsersWentBack extends Error {
  override readonly name = "UsersWentBack";
}

/** The cluster has the timeline's history, and another id. */
export class Moved extends Error {
  override readonly name = "Moved";
}

export type FollowerOptions = IncomingOptions & {
  readonly clock: ArchiveClock;
  readonly stop: AbortSignal;
  readonly everyMs: number;
  readonly signal: AbortSignal;
  readonly isCopying: () => boolean;
  /** Called after each read that the log has taken. */
  readonly onRead: () => void;
};

export class Follower {
  /** The last revision that the watch has delivered. */
  position: number;
  /** The latest that was read. */
  usersVersion: number;
  private readonly source: Source;
  private readonly start: Start;
  private readonly log: LogWriter;
  private readonly options: FollowerOptions;
  private readonly changes: UnbrokenWatch;
  /** The revision after `position`. */
  private incoming: IncomingRevision;
  private readonly waiting = new Set<{ readonly revision: number; wake(): void }>();

  constructor(source: Source, start: Start, log: LogWriter, options: FollowerOptions) {
    this.source = source;
    this.start = start;
    this.log = log;
    this.options = options;
    const [position, digest] = start.links[0] as Link;
    this.position = position;
    this.incoming = new IncomingRevision(digest, options);
    this.changes = new UnbrokenWatch(source, this.position, options.clock);
    this.usersVersion = start.reading.users[3];
  }

  get isVerified(): boolean {
    return this.position === this.log.revision;
  }

  /** Resolves once the watch has delivered `revision`, or after `timeoutMs`. */
  async reach(revision: number, timeoutMs: number): Promise<void> {
    const { clock, signal } = this.options;
    if (this.position < revision) {
      const waiter = { revision, wake: (): void => {} };
      this.waiting.add(waiter);
      await waitFor({ endsAt: clock.steadyMs() + timeoutMs, signal, clock }, (wake) => (waiter.wake = wake));
      this.waiting.delete(waiter);
    }
    signal.throwIfAborted();
  }

  watch(): Promise<never> {
    return this.changes
      .run((slice) => this.take(slice))
      .catch((error) => {
        this.noteIfLockedOut(error);
        throw error;
      });
  }

  private async take(slice: RevisionSlice): Promise<void> {
    if (!slice.isLast) {
      return await this.incoming.add(slice);
    }
    const [{ log, start }, { revision }] = [this, slice];
    const [end, expected] = start.links.at(-1) as Link;
    const change = this.incoming.end(slice);
    this.incoming = new IncomingRevision(change.digest, this.options);
    if (revision === end) {
      if (change.digest !== expected) {
        // An old etcd drops a deletion at the revision of a compaction, so that revision proves nothing.
        const first = (start.links[0] as Link)[0] + 1;
        throw first === start.oldest ? new Compacted(first + 1) : new Diverged(`has other writes up to revision ${end}`);
      }
      this.checkCluster();
    }
    this.position = revision;
    const isPartComplete = revision > end && log.add(change);
    for (const waiter of this.waiting) {
      if (waiter.revision <= revision) {
        waiter.wake();
      }
    }
    if (isPartComplete) {
      const written = log.drain();
      await (log.isFull ? written : void written.catch(() => "the next flush tries again, and reports it"));
    }
  }

  async poll(): Promise<never> {
    const { clock, everyMs, signal } = this.options;
    for (let { reading } = this.start; ; reading = await this.read()) {
      await this.reach(this.log.revision, READ_EVERY_MS);
      this.note(reading);
      const stall = this.changes.stallAt(reading.revision);
      if (stall !== undefined) {
        // An old etcd drops a deletion at the revision of a compaction without a word.
        throw this.position + 1 === this.start.oldest ? new Compacted(this.position + 2) : stall;
      }
      await clock.pause(Math.min(READ_EVERY_MS, everyMs), signal);
      signal.throwIfAborted();
    }
  }

  note({ revision, asked, users }: Reading): void {
    this.usersVersion = Math.max(this.usersVersion, users[3]);
    if (this.isVerified) {
      this.log.noteRead(revision, asked);
      this.log.noteUsers(users, asked);
      this.options.onRead();
    }
  }

  async read(): Promise<Reading> {
    const { position, source, usersVersion } = this;
    for (let timeouts = 0; ; timeouts++) {
      try {
        const reading = await whileAlive(source, () => readCluster(source, this.options.clock), this.options.stop);
        if (reading.clusterId !== this.start.reading.clusterId || reading.revision < position || hasOlderUsers(reading, usersVersion)) {
          throw otherCluster(source);
        }
        return reading;
      } catch (error) {
        this.noteIfLockedOut(error);
        if (hasCode(error, "busy")) {
          // For etcd the question about users is a proposal, which it refuses under load. The watch goes on.
          await this.options.clock.pause(READ_EVERY_MS, this.options.signal);
          this.options.signal.throwIfAborted();
        } else if (!(this.options.isCopying() && timeouts < TIMEOUTS_MAX && hasCode(error, "timeout"))) {
          throw error;
        }
      }
    }
  }

  private checkCluster(): void {
    const { reading, usersVersion, timeline } = this.start;
    if (hasOlderUsers(reading, usersVersion)) {
      throw new UsersWentBack();
    }
    if (reading.clusterId !== parseTimeline(timeline).clusterId) {
      throw new Moved();
    }
  }

  /** A refusal means that authentication was turned on. No base may get those users, so the archive must at least tell that it lacks them. */
  private noteIfLockedOut(error: unknown): void {
    const now = this.options.clock.now();
    if (hasCode(error, "permission-denied", "unauthenticated") && this.isVerified && !hasAuth(this.usersVersion)) {
      this.usersVersion++;
      this.log.noteUsers([this.position, now.timeMs, now.timeMs, this.usersVersion], now);
    }
  }
}
