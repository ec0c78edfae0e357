/** Gathers the revisions of a timeline into parts, and writes those in order. What it has taken stays until it is written. */

import { createHash } from "node:crypto";
import { type LeaseId, leaseId } from "../../core/kv/model.ts";
import { partName } from "../format/names.ts";
import type { Cause, Content, Link, PartHeader, Totals, UsersMark } from "../format/object.ts";
import { encodePart, type Mark } from "../format/part.ts";
import type { ArchiveClock, Moment } from "./clock.ts";
import type { WholeRevision } from "./incoming.ts";
import type { ObjectWriter } from "./object-writer.ts";

/** With this many full parts unwritten, the archiver takes no more. */
const BUFFER_PARTS_MAX = 4;
/** The memory that a revision takes beside its events, and that the question about a lease takes. */
const REVISION_BYTES = 128;
const LEASE_BYTES = 4096;
/** An idle cluster gets a part this often: with a head that tells of it meanwhile, and without. */
const IDLE_MS = 600_000;
const IDLE_WITHOUT_HEAD_MS = 60_000;
/** Revisions that arrive within this time share a mark. */
const MARK_MS = 10;
/** How far the anchors lie behind a part's end. The first tells a restored cluster best; the others outlast a compaction. */
const ANCHOR_DISTANCES = [1024, 256, 64, 16, 4, 1] as const;

export type LogOptions = {
  readonly timeline: string;
  readonly salt: string;
  readonly clock: ArchiveClock;
  readonly objects: ObjectWriter;
  /** Pieces and parts are about this large before compression. */
  readonly objectBytes: number;
  /** Never rejects. Undefined if the lease is gone. */
  readonly ttlOf: (lease: LeaseId) => Promise<number | undefined>;
  /** Never rejects. Undefined if the cluster does not answer. */
  readonly askUsers: () => Promise<UsersMark | undefined>;
};

/** Where a log goes on. `links` ascend, and it ends at the last. */
export type LogEnd = {
  readonly links: readonly Link[];
  readonly cause: Cause | undefined;
  readonly logBytes: number;
  readonly part?: string;
  /** As that part tells. */
  readonly completeMs?: number | undefined;
};

/** Every revision above `revision` was written after `timeMs`, by the clock of `writer`. */
export type Complete = Pick<Moment, "timeMs" | "writer"> & { readonly revision: number };

type Draft = {
  readonly before: Link;
  readonly framed: Content[number][];
  readonly leases: Map<LeaseId, Promise<number | undefined>>;
  readonly arrivals: Mark[];
  bytes: number;
};

type CutPart = Draft & {
  readonly name: string;
  readonly header: PartHeader;
  readonly last: number;
  readonly reads: readonly Complete[];
  /** Asked after the last revision had arrived, so that the part alone tells whether its keys are newer than a base's users. */
  readonly usersAfter: Promise<UsersMark | undefined> | undefined;
};

/** Only those who know all recipients can work it out. */
export function saltOf(timeline: string, recipients: readonly string[]): string {
  return digestOf([timeline, ...new Set(recipients.toSorted())].join());
}

export function digestOf(text: string): string {
  return createHash("sha256").update(text).digest("base64url");
}

export class LogWriter {
  /** The last revision that was taken. */
  revision: number;
  /** The bucket has all up to `revision`, and `part` is the last. `complete` is the latest read that a part tells of. */
  readonly stored: { revision: number; part: string | undefined; complete: Complete | undefined };
  private readonly options: LogOptions;
  private readonly cause: Cause | undefined;
  private readonly earlierCompleteMs: number;
  private digest: string;
  /** The latest digests by revision. */
  private readonly digests = new Map<number, string>();
  private logBytes: number;
  private draft: Draft;
  private reads: Complete[] = [];
  private users: UsersMark[] = [];
  /** The highest that a part tells of. */
  private cutUsersVersion = 0;
  private readonly queue: CutPart[] = [];
  /** Undefined until it has taken something. */
  private seen: Moment | undefined;
  private lastCut: Moment | undefined;
  private writing: Promise<unknown> = Promise.resolve();

  constructor(options: LogOptions, { links, cause, logBytes, part, completeMs = 0 }: LogEnd) {
    this.options = options;
    this.earlierCompleteMs = completeMs;
    this.cause = cause;
    this.logBytes = logBytes;
    [this.revision, this.digest] = links.at(-1) as Link;
    this.stored = { revision: this.revision, part, complete: undefined };
    this.draft = this.newDraft();
    for (const [revision, digest] of links) {
      this.digests.set(revision, digest);
    }
  }

  /** Whether it has taken a revision, or caught up with a read. */
  get hasBegun(): boolean {
    return this.lastCut !== undefined || this.draft.framed.length > 0 || this.hasReads;
  }

  get isFull(): boolean {
    return this.queue.reduce((sum, part) => sum + part.bytes, 0) >= BUFFER_PARTS_MAX * this.options.objectBytes;
  }

  get totals(): Totals {
    return { logBytes: this.logBytes, recordedMs: this.options.clock.recordedMs() };
  }

  /** The latest read that the stored parts have caught up with. It is for the head, since no part may tell of it yet. */
  get complete(): Complete | undefined {
    const isStored = this.queue.length === 0 && !this.hasNewUsers;
    return (isStored ? this.reads.findLast(({ revision }) => revision <= this.stored.revision) : undefined) ?? this.stored.complete;
  }

  /** Forgets the reads that the last watch did not reach. Gives the latest digests, by which another watch shows that it has this history. */
  changeWatch(): readonly Link[] {
    this.reads = this.reads.filter(({ revision }) => revision <= this.revision);
    return [...this.digests];
  }

  /** The next revision, which has just arrived. True if a part is complete, which `drain` writes. */
  add({ revision, digest, framed, bytes, leases }: WholeRevision): boolean {
    const { timeMs } = this.now();
    const { draft } = this;
    this.revision = revision;
    this.digest = digest;
    this.digests.set(revision, this.digest).delete(revision - ANCHOR_DISTANCES[0] - 1);
    draft.framed.push(...framed);
    draft.bytes += bytes + REVISION_BYTES;
    this.logBytes += bytes;
    // Each part asks anew, since an id may be granted again with another time.
    for (const lease of Array.from(leases, leaseId)) {
      if (!draft.leases.has(lease)) {
        draft.leases.set(lease, this.options.ttlOf(lease));
        draft.bytes += LEASE_BYTES;
      }
    }
    if (Math.floor(timeMs / MARK_MS) === Math.floor((draft.arrivals.at(-1)?.[1] ?? 0) / MARK_MS)) {
      draft.arrivals.pop();
    }
    draft.arrivals.push([revision, timeMs]);
    if (draft.bytes >= this.options.objectBytes) {
      this.cut(this.now());
    }
    return draft !== this.draft;
  }

  /** The cluster was at `revision` at some moment after `asked`. If the clock has jumped since, that tells nothing. */
  noteRead(revision: number, { timeMs, writer }: Moment): void {
    if (writer === this.now().writer) {
      this.reads = [...this.reads.filter((read) => read.revision !== revision), { revision, timeMs, writer }];
    }
  }

  /** As with a read, the times of a question from before a jump of the clock tell nothing. */
  noteUsers(mark: UsersMark, asked: Moment): void {
    if (asked.writer === this.now().writer) {
      const isBetween = this.users.length > 1 && this.users.slice(-2).every(([, , , version]) => version === mark[3]);
      this.users = [...(isBetween ? this.users.slice(0, -1) : this.users), mark];
    }
  }

  /** Writes the parts that are complete. After a failure it may be called again. */
  drain(): Promise<void> {
    const written = this.writing.then(async () => {
      for (let left = this.queue.length; left > 0; left--) {
        await this.write(this.queue[0] as CutPart);
        this.queue.shift();
      }
    });
    this.writing = written.catch(() => "its caller is told");
    return written;
  }

  /** Writes all that was taken. `isLast` also writes the reads of an idle cluster. */
  async flush(isLast = false): Promise<void> {
    await this.drain();
    if (this.hasBegun) {
      const now = this.now();
      const idleMs = this.options.objects.isHeadResting ? IDLE_WITHOUT_HEAD_MS : IDLE_MS;
      const isIdleDue = isLast || this.lastCut === undefined || now.steadyMs - this.lastCut.steadyMs >= idleMs;
      if (this.draft.framed.length > 0 || this.hasNewUsers || (this.hasReads && isIdleDue)) {
        this.cut(now);
      }
    }
    await this.drain();
  }

  private get hasReads(): boolean {
    return this.reads.some(({ revision }) => revision <= this.revision);
  }

  private get hasNewUsers(): boolean {
    return this.users.some(([, , , version]) => version > this.cutUsersVersion);
  }

  /**
   * If the clock has jumped, the old writer's parts end and the new one's begin. The jump came at some moment since the last look, so both
   * cover all of that time, each by its clock.
   */
  private now(): Moment {
    const [before, now] = [this.seen, this.options.clock.now()];
    this.seen = now;
    if (before !== undefined && before.writer !== now.writer) {
      const passedMs = Math.ceil(now.steadyMs - before.steadyMs);
      this.cut({ ...before, timeMs: before.timeMs + passedMs });
      [this.reads, this.users] = [[], []];
      this.cut({ ...now, timeMs: now.timeMs - passedMs }, now.timeMs - before.timeMs - passedMs);
    }
    return now;
  }

  private newDraft(): Draft {
    return { before: [this.revision, this.digest], framed: [], leases: new Map(), arrivals: [], bytes: 0 };
  }

  private cut(now: Moment, clockStepMs?: number): void {
    const { draft, revision: last, options, lastCut, users } = this;
    const reads = this.reads.filter(({ revision }) => revision <= last);
    this.reads = this.reads.filter(({ revision }) => revision > last);
    this.users = users.slice(-1);
    this.cutUsersVersion = Math.max(this.cutUsersVersion, ...users.map(([, , , version]) => version));
    // Two parts of an idle cluster differ only in their times.
    this.lastCut = { ...now, timeMs: Math.max(now.timeMs, lastCut?.writer === now.writer ? lastCut.timeMs + 1 : 0) };
    const known = [...this.digests].filter(([revision]) => revision < last);
    const anchors = new Set(ANCHOR_DISTANCES.map((distance) => known.find(([revision]) => revision >= last - distance)));
    const header: PartHeader = {
      kind: "part",
      before: draft.before[1],
      after: this.digest,
      anchors: [...anchors].filter((anchor) => anchor !== undefined),
      saltDigest: digestOf(options.salt),
      cause: this.cause,
      totals: this.totals,
      users,
      ...(clockStepMs !== undefined && { clockStepMs }),
    };
    const name = partName({ ...this.lastCut, timeline: options.timeline, first: draft.before[0] + 1, last });
    const byThisClock = (mark: UsersMark | undefined) => (options.clock.now().writer === now.writer ? mark : undefined);
    const usersAfter = (users.at(-1)?.[0] ?? 0) < last ? options.askUsers().then(byThisClock) : undefined;
    this.queue.push({ ...draft, name, header, last, reads, usersAfter });
    this.draft = this.newDraft();
  }

  private async write(part: CutPart): Promise<void> {
    const leases = new Map<LeaseId, number>();
    for (const [lease, asked] of part.leases) {
      const ttl = await asked;
      if (ttl !== undefined) {
        leases.set(lease, ttl);
      }
    }
    const after = await part.usersAfter;
    const users = [...(part.header.users ?? []), ...(after !== undefined && after[0] >= part.last ? [after] : [])];
    const reads = part.reads.map(({ revision, timeMs }): Mark => [revision, timeMs]);
    const content = encodePart({ salt: this.options.salt, leases, arrivals: part.arrivals, reads }, part.framed);
    const complete = part.reads.at(-1) ?? this.stored.complete;
    await this.options.objects.put(part.name, { ...part.header, users, completeMs: complete?.timeMs ?? this.earlierCompleteMs }, content);
    Object.assign(this.stored, { revision: part.last, part: part.name, complete });
  }
}
