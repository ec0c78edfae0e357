/**
 * One unbroken watch at one server, and the reads beside it that tell times and users. The log gets nothing before the watch has shown
 * that the cluster has the timeline's history.
 */
import { Compacted, hasCode, type Source, StoreError } from "#client";
import { hasAuth, type Link } from "../format/object.js";
import { frameEvents, nextDigest } from "../format/part.js";
import type { ArchiveClock } from "./clock.js";
import type { LogWriter } from "./log-writer.js";
import { hasOlderUsers, otherCluster, type Reading, readCluster } from "./reading.js";
import type { Start } from "./start.js";

const READ_EVERY_MS = 1000;
/** A watch that is behind and does not move for this long is given up. */
const STALL_MS = 30_000;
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

export type FollowerOptions = {
  readonly clock: ArchiveClock;
  readonly salt: string;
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
  private readonly waiting = new Set<{ readonly revision: number; readonly wake: AbortController }>();

  constructor(source: Source, start: Start, log: LogWriter, options: FollowerOptions) {
    this.source = source;
    this.start = start;
    this.log = log;
    this.options = options;
    this.position = (start.links[0] as Link)[0];
    this.usersVersion = start.reading.users[3];
  }

  get isVerified(): boolean {
    return this.position === this.log.revision;
  }

  /** Resolves once the watch has delivered `revision`, or after `timeoutMs`. */
  async reach(revision: number, timeoutMs: number): Promise<void> {
    const { clock, signal } = this.options;
    if (this.position < revision) {
      const waiter = { revision, wake: new AbortController() };
      const end = (): void => waiter.wake.abort();
      signal.throwIfAborted();
      signal.addEventListener("abort", end);
      this.waiting.add(waiter);
      await clock.pause(timeoutMs, waiter.wake.signal);
      this.waiting.delete(waiter);
      signal.removeEventListener("abort", end);
    }
    signal.throwIfAborted();
  }

  watch(): Promise<never> {
    return this.takeChanges().catch((error) => {
      this.noteIfLockedOut(error);
      throw error;
    });
  }

  private async takeChanges(): Promise<never> {
    const { log } = this;
    let [, digest] = this.start.links[0] as Link;
    const [end, expected] = this.start.links.at(-1) as Link;
    const first = this.position + 1;
    for await (const change of this.source.changes(first)) {
      const { revision } = change;
      if (revision !== this.position + 1) {
        throw new Compacted(revision); // a jump, or a compaction that an old etcd does not report
      }
      if (revision <= end) {
        digest = nextDigest(this.options.salt, digest, frameEvents(change.events));
        if (revision === end && digest !== expected) {
          // An old etcd drops a deletion at the revision of a compaction, so that revision proves nothing.
          throw first === this.start.oldest ? new Compacted(first + 1) : new Diverged(`has other writes up to revision ${end}`);
        }
      }
      if (revision === end) {
        this.checkUsers();
      }
      this.position = revision;
      const isPartComplete = revision > end && log.add(change);
      for (const waiter of this.waiting) {
        if (waiter.revision <= revision) {
          waiter.wake.abort();
        }
      }
      if (isPartComplete) {
        const written = log.drain();
        await (log.isFull ? written : void written.catch(() => "the next flush tries again, and reports it"));
      }
    }
    throw new StoreError(`${this.source.endpoint} ended the watch`, { code: "unavailable" });
  }

  async poll(): Promise<never> {
    const { clock, everyMs, signal } = this.options;
    let moved = { position: this.position, atMs: clock.steadyMs() };
    for (let { reading } = this.start; ; reading = await this.read()) {
      await this.reach(this.log.revision, READ_EVERY_MS);
      this.note(reading);
      if (this.position >= reading.revision || this.position > moved.position) {
        moved = { position: this.position, atMs: clock.steadyMs() };
      } else if (clock.steadyMs() - moved.atMs > STALL_MS) {
        // An old etcd drops a deletion at the revision of a compaction without a word.
        throw this.position + 1 === this.start.oldest
          ? new Compacted(this.position + 2)
          : new StoreError(`the watch at ${this.source.endpoint} hangs at revision ${this.position}`, { code: "timeout" });
      }
      await clock.pause(Math.min(READ_EVERY_MS, everyMs), signal);
      signal.throwIfAborted();
    }
  }

  note({ revision, asked, users }: Reading): void {
    this.usersVersion = Math.max(this.usersVersion, users[3]);
    if (this.isVerified) {
      this.log.noteRead(revision, asked);
      this.log.noteUsers(users);
      this.options.onRead();
    }
  }

  async read(): Promise<Reading> {
    const { position, source, usersVersion } = this;
    for (let timeouts = 0; ; timeouts++) {
      try {
        const reading = await readCluster(source, this.options.clock);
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

  private checkUsers(): void {
    if (hasOlderUsers(this.start.reading, this.start.usersVersion)) {
      throw new UsersWentBack();
    }
  }

  /** A refusal means that authentication was turned on. No base may get those users, so the archive must at least tell that it lacks them. */
  private noteIfLockedOut(error: unknown): void {
    const { timeMs } = this.options.clock.now();
    if (hasCode(error, "permission-denied", "unauthenticated") && this.isVerified && !hasAuth(this.usersVersion)) {
      this.usersVersion++;
      this.log.noteUsers([this.position, timeMs, timeMs, this.usersVersion]);
    }
  }
}
