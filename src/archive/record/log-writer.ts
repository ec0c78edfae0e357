/** Gathers the revisions of a timeline into parts, and writes those in order. What it has taken stays until it is written. */
import { createHash } from "node:crypto";
import type { LeaseId } from "../../kv/model.js";
import { partName } from "../format/names.js";
import type { Header, Link, PartHeader } from "../format/object.js";
import { encodePart, frameEvents, type Mark, nextDigest } from "../format/part.js";
import type { Change, Reading } from "./source.js";

/** Pieces and parts are about this large before compression. Several copies of each are in memory while it is written. */
export const OBJECT_BYTES = 8 * 2 ** 20;
/** With this much unwritten, the archiver takes no more. */
const BUFFER_BYTES_MAX = 4 * OBJECT_BYTES;
/** The memory that a revision takes beside its events, and that the question about a lease takes. */
const REVISION_BYTES = 128;
const LEASE_BYTES = 4096;
/** An idle cluster gets a part this often. */
const IDLE_MS = 600_000;
/** Revisions that arrive within this time share a mark. */
const MARK_MS = 10;
/** How far the anchors lie behind a part's end. The first tells a restored cluster best; the others outlast a compaction. */
const ANCHOR_DISTANCES = [1024, 256, 64, 16, 4, 1] as const;

/** Writes an object, and gives its checksum and size. */
export type Put = (name: string, header: Header, content?: Uint8Array) => Promise<{ readonly checksum: string; readonly bytes: number }>;

export type LogOptions = {
  readonly timeline: string;
  readonly writer: string;
  readonly salt: string;
  readonly put: Put;
  /** Never rejects. Undefined if the lease is gone. */
  readonly ttlOf: (lease: LeaseId) => Promise<number | undefined>;
};

type Draft = {
  readonly before: Link;
  readonly framed: Uint8Array[];
  readonly leases: Map<LeaseId, Promise<number | undefined>>;
  readonly arrivals: Mark[];
  bytes: number;
};
type Part = Draft & { readonly name: string; readonly header: PartHeader; readonly last: number; readonly reads: readonly Mark[] };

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
  /** The bucket has all up to `revision`, and every later one was written after `completeMs`. `bytes` counts the parts. */
  readonly stored: { revision: number; completeMs: number; bytes: number };
  private readonly options: LogOptions;
  private digest: string;
  /** The latest digests by revision. */
  private readonly digests = new Map<number, string>();
  private draft: Draft;
  private reads: Mark[] = [];
  private readonly queue: Part[] = [];
  private cutMs = 0;
  private writing: Promise<unknown> = Promise.resolve();

  /** `links` ascend, and the log goes on after the last. */
  constructor(options: LogOptions, links: readonly Link[]) {
    this.options = options;
    [this.revision, this.digest] = links.at(-1) as Link;
    this.stored = { revision: this.revision, completeMs: 0, bytes: 0 };
    this.draft = this.newDraft();
    for (const [revision, digest] of links) {
      this.digests.set(revision, digest);
    }
  }

  /** Whether it has caught up with a read that no part tells of yet. */
  get hasMarks(): boolean {
    return this.reads.some(([revision]) => revision <= this.revision);
  }

  get isFull(): boolean {
    return this.queue.reduce((sum, part) => sum + part.bytes, 0) >= BUFFER_BYTES_MAX;
  }

  /** `change` is the next revision, and has just arrived. True if it completes a part, which `drain` writes. */
  add({ revision, events, leases }: Change): boolean {
    const { draft } = this;
    const framed = frameEvents(events);
    this.revision = revision;
    this.digest = nextDigest(this.options.salt, this.digest, framed);
    this.digests.set(revision, this.digest).delete(revision - ANCHOR_DISTANCES[0] - 1);
    draft.framed.push(framed);
    draft.bytes += framed.length + REVISION_BYTES;
    // Each part asks anew, since an id may be granted again with another time.
    for (const lease of leases) {
      if (!draft.leases.has(lease)) {
        draft.leases.set(lease, this.options.ttlOf(lease));
        draft.bytes += LEASE_BYTES;
      }
    }
    const [, latestMs = 0] = draft.arrivals.at(-1) ?? [];
    const nowMs = Math.max(latestMs, Date.now());
    if (Math.floor(nowMs / MARK_MS) === Math.floor(latestMs / MARK_MS)) {
      draft.arrivals.pop();
    }
    draft.arrivals.push([revision, nowMs]);
    if (draft.bytes >= OBJECT_BYTES) {
      this.cut();
    }
    return draft !== this.draft;
  }

  note({ revision, askedMs }: Reading): void {
    if (this.reads.at(-1)?.[0] === revision) {
      this.reads.pop();
    }
    this.reads.push([revision, askedMs]);
  }

  /** Writes the parts that are complete. After a failure it may be called again. */
  drain(): Promise<void> {
    const written = this.writing.then(async () => {
      for (let left = this.queue.length; left > 0; left--) {
        await this.write(this.queue[0] as Part);
        this.queue.shift();
      }
    });
    this.writing = written.catch(() => "its caller is told");
    return written;
  }

  /** Writes all that was taken. `isLast` also writes the marks of an idle cluster. */
  async flush(isLast = false): Promise<void> {
    await this.drain();
    if (this.draft.framed.length > 0 || (this.hasMarks && (isLast || Date.now() - this.cutMs >= IDLE_MS))) {
      this.cut();
    }
    await this.drain();
    this.cover(this.reads);
  }

  private newDraft(): Draft {
    return { before: [this.revision, this.digest], framed: [], leases: new Map(), arrivals: [], bytes: 0 };
  }

  private cut(): void {
    const { draft, revision: last, options } = this;
    const reads = this.reads.filter(([revision]) => revision <= last);
    this.reads = this.reads.filter(([revision]) => revision > last);
    this.cutMs = Math.max(Date.now(), draft.arrivals.at(-1)?.[1] ?? 0, ...reads.map(([, timeMs]) => timeMs));
    const known = [...this.digests].filter(([revision]) => revision < last);
    const anchors = new Set(ANCHOR_DISTANCES.map((distance) => known.find(([revision]) => revision >= last - distance)));
    const header: PartHeader = {
      kind: "part",
      before: draft.before[1],
      after: this.digest,
      anchors: [...anchors].filter((anchor) => anchor !== undefined),
      saltDigest: digestOf(options.salt),
    };
    this.queue.push({
      ...draft,
      name: partName({ ...options, first: draft.before[0] + 1, last, timeMs: this.cutMs }),
      header,
      last,
      reads,
    });
    this.draft = this.newDraft();
  }

  private async write(part: Part): Promise<void> {
    const leases = new Map<LeaseId, number>();
    for (const [lease, asked] of part.leases) {
      const ttl = await asked;
      if (ttl !== undefined) {
        leases.set(lease, ttl);
      }
    }
    const { bytes } = await this.options.put(part.name, part.header, encodePart({ ...part, salt: this.options.salt, leases }, part.framed));
    this.stored.revision = part.last;
    this.stored.bytes += bytes;
    this.cover(part.reads);
  }

  private cover(reads: readonly Mark[]): void {
    this.stored.completeMs = reads.findLast(([revision]) => revision <= this.stored.revision)?.[1] ?? this.stored.completeMs;
  }
}
