/**
 * One unbroken watch at one server, and all that rests on it: parts, bases and the head. Nothing is written before the watch has shown
 * that the cluster has the timeline's history, and a base counts only once the same watch has reached its revision.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { hasCode, StoreError } from "#client";
import { formatBytes } from "../../base/quantities.js";
import type { Bucket } from "../bucket/open.js";
import { type Base, type Catalog, readCatalog } from "../format/catalog.js";
import { HEAD, manifestName } from "../format/names.js";
import type { Link } from "../format/object.js";
import { frameEvents, nextDigest } from "../format/part.js";
import { copySnapshot } from "./base-copy.js";
import { type LogOptions, LogWriter } from "./log-writer.js";
import type { Retention } from "./retention.js";
import { Compacted, type Reading, type Source, type Users } from "./source.js";
import { readIfWhole, type Start } from "./start.js";

const READ_EVERY_MS = 1000;
/** A watch that is behind and does not move for this long is given up. */
const STALL_MS = 30_000;
/** This many reads in a row may time out while a base is copied, which would otherwise have to begin again. */
const TIMEOUTS_MAX = 3;
/** How often the archive is listed, and how soon a change of users gets a base. */
const SURVEY_MS = 600_000;
/** A base is due when the log since the last one outweighs both that and this. */
const LOG_BYTES_MIN = 256 * 2 ** 20;
const PAUSE_MS_MAX = 60_000;
/** At a stop, the time that the watch gets to catch up. */
const CATCH_UP_MS = 5000;
const GLANCE_MS = 20;

/** For metrics. A time is 0 while it is not known. */
export type RunStatus = {
  /** The archive can restore all that was written before this time. */
  completeMs: number;
  revision: number;
  baseMs: number;
  writtenBytes: number;
  failures: number;
  timelines: number;
};

export type RecordingOptions = LogOptions & {
  readonly bucket: Bucket;
  readonly retention: Retention;
  readonly status: RunStatus;
  readonly everyMs: number;
  readonly baseEveryMs: number;
  readonly stop: AbortSignal;
  readonly note: (text: string) => void;
  readonly onProgress: (fileBytes: number) => void;
  /** Reports a failure before the next attempt, or throws it if that would be of no use. */
  readonly tolerate: (error: unknown) => void;
};

/** The cluster's history is not, or no longer, that of the timeline. */
export class Diverged extends Error {
  override readonly name = "Diverged";
}

type LastBase = Users & Pick<Base, "last" | "timeMs" | "bytes"> & { readonly logBytesBefore: number };

export class Recording {
  private readonly options: RecordingOptions;
  private readonly source: Source;
  private readonly start: Start;
  private readonly log: LogWriter;
  /** The last revision that the watch has delivered. */
  private position: number;
  private base: LastBase | undefined;
  private stopRevision = Number.POSITIVE_INFINITY;
  private surveyedMs = Number.NEGATIVE_INFINITY;
  private isCopying = false;
  private isBucketUp = true;

  constructor(source: Source, start: Start, options: RecordingOptions) {
    this.options = options;
    this.source = source;
    this.start = start;
    this.log = new LogWriter(options, start.links);
    this.position = (start.links[0] as Link)[0];
  }

  /** Whether it has stopped, with a base and all that was written before. */
  get isCurrent(): boolean {
    return this.base !== undefined && this.isVerified && this.log.stored.revision >= this.stopRevision;
  }

  /** Resolves at a stop, and when another archiver has begun a later timeline. However it ends, `store` must follow. */
  async run(first: Reading, catalog: Catalog): Promise<void> {
    await this.findBase(catalog, this.log.revision);
    const tasks = [this.follow(), this.poll(first), this.keepStoring(), this.keepBases(first), this.awaitStop()];
    try {
      await Promise.race(tasks);
    } finally {
      this.source.close();
      await Promise.allSettled(tasks);
    }
  }

  /** Writes what the watch has delivered, and then the head. After a failure it may be called again. */
  async store(isLast = false): Promise<void> {
    const { timeline, put, status } = this.options;
    await this.log.flush(isLast);
    const { revision, completeMs } = this.log.stored;
    if (this.base !== undefined && completeMs > 0) {
      const { last: baseRevision, timeMs: baseMs } = this.base;
      await put(HEAD, { kind: "head", timeline, baseRevision, revision, completeMs });
      Object.assign(status, { revision, completeMs, baseMs });
    }
  }

  private get isVerified(): boolean {
    return this.position === this.log.revision;
  }

  private async follow(): Promise<never> {
    const { log } = this;
    let [, digest] = this.start.links[0] as Link;
    const [end, expected] = this.start.links.at(-1) as Link;
    for await (const change of this.source.changes(this.position + 1)) {
      const { revision } = change;
      if (revision !== this.position + 1) {
        throw new Compacted(revision); // a jump, or a compaction that an old etcd does not report
      }
      if (revision <= end) {
        digest = nextDigest(this.options.salt, digest, frameEvents(change.events));
        if (revision === end && digest !== expected) {
          throw new Diverged(`the cluster has other writes up to revision ${end} than the archive, so it was restored`);
        }
      }
      this.position = revision;
      if (revision > end && log.add(change)) {
        const written = log.drain();
        await (log.isFull ? written : void written.catch(() => "the next flush tries again, and reports it"));
      }
    }
    throw new StoreError(`${this.source.endpoint} ended the watch`, { code: "unavailable" });
  }

  private async poll(first: Reading): Promise<never> {
    let moved = { position: this.position, atMs: performance.now() };
    for (let reading = first; ; reading = await this.read(first)) {
      await this.until(() => this.isVerified || Date.now() - reading.askedMs > READ_EVERY_MS);
      if (this.isVerified) {
        this.log.note(reading);
      }
      if (this.position >= reading.revision || this.position > moved.position) {
        moved = { position: this.position, atMs: performance.now() };
      } else if (performance.now() - moved.atMs > STALL_MS) {
        // An old etcd drops a deletion at the revision of a compaction without a word.
        throw this.position + 1 === this.start.oldest
          ? new Compacted(this.position + 2)
          : new StoreError(`the watch at ${this.source.endpoint} hangs at revision ${this.position}`, { code: "timeout" });
      }
      await this.pause(Math.min(READ_EVERY_MS, this.options.everyMs));
    }
  }

  private async read({ clusterId }: Reading): Promise<Reading> {
    const { position } = this;
    for (let timeouts = 0; ; timeouts++) {
      try {
        const reading = await this.source.read();
        if (reading.clusterId !== clusterId || reading.revision < position) {
          throw new StoreError(`${this.source.endpoint} now answers for another cluster`, { code: "unavailable" });
        }
        return reading;
      } catch (error) {
        if (!(this.isCopying && timeouts < TIMEOUTS_MAX && hasCode(error, "timeout"))) {
          throw error;
        }
      }
    }
  }

  private async keepStoring(): Promise<never> {
    const { everyMs, note, timeline } = this.options;
    const [end] = this.start.links.at(-1) as Link;
    await this.until(() => this.log.hasMarks || this.log.revision > end);
    if (this.start.reason === undefined) {
      note(`Continuing timeline ${timeline} after revision ${end}, from ${this.source.endpoint}.`);
    } else {
      this.options.status.timelines++;
      note(`Beginning timeline ${timeline} from ${this.source.endpoint}, because ${this.start.reason}.`);
    }
    for (;;) {
      const dueMs = performance.now() + everyMs;
      this.isBucketUp = await this.attempt(() => this.store());
      await this.pause(dueMs - performance.now());
    }
  }

  /**
   * Bases and retention take turns, so that an unfinished base of this archiver is one that it has given up. Retention comes first and
   * waits for no write, since the bucket may be full.
   */
  private async keepBases(first: Reading): Promise<void> {
    const restMs = Math.min(READ_EVERY_MS, this.options.everyMs);
    // Until it has caught up, the watch may still be refused for a compaction.
    const isReady = (): boolean => this.position >= first.revision && this.isBucketUp;
    let isSuperseded = false;
    const survey = async (): Promise<void> => {
      isSuperseded = this.isSurveyDue && (await this.survey());
    };
    await this.attempt(survey);
    for (let pauseMs = restMs; !isSuperseded; await this.pause(pauseMs)) {
      await this.until(() => isReady() || this.isSurveyDue);
      const isDone = await this.attempt(async () => {
        if (isReady() && (await this.isBaseDue())) {
          this.surveyedMs = Number.NEGATIVE_INFINITY;
          await this.takeBase();
        }
      });
      await this.attempt(survey);
      pauseMs = isDone ? restMs : Math.min(2 * pauseMs, PAUSE_MS_MAX);
    }
  }

  private get isSurveyDue(): boolean {
    return performance.now() - this.surveyedMs >= Math.min(SURVEY_MS, this.options.baseEveryMs);
  }

  private async isBaseDue(): Promise<boolean> {
    const { base } = this;
    const ageMs = Math.abs(Date.now() - (base?.timeMs ?? 0));
    if (base === undefined || ageMs >= this.options.baseEveryMs) {
      return true;
    }
    if (this.log.stored.bytes - base.logBytesBefore > Math.max(base.bytes, LOG_BYTES_MIN)) {
      return true;
    }
    const users = ageMs < SURVEY_MS ? base : await this.source.users();
    return users.authRevision !== base.authRevision || users.hasAuth !== base.hasAuth;
  }

  private async takeBase(): Promise<void> {
    const logBytesBefore = this.log.stored.bytes;
    this.isCopying = true;
    const { extent, header, bytes } = await copySnapshot(this.source, this.options).finally(() => {
      this.isCopying = false;
    });
    await this.until(() => this.position >= extent.last);
    const finish = async (): Promise<void> => {
      await this.log.flush();
      await this.options.put(manifestName(extent), header);
    };
    while (!(await this.attempt(finish))) {
      await this.pause(READ_EVERY_MS);
    }
    this.base = { hasAuth: false, ...header, ...extent, bytes, logBytesBefore };
    this.options.note(`Saved a base at revision ${extent.last}: ${formatBytes(header.fileBytes)}, stored as ${formatBytes(bytes)}.`);
    await this.store();
  }

  /** Looks at the archive, which others may have changed, and applies retention. True if a later timeline has taken over. */
  private async survey(): Promise<boolean> {
    const { bucket, retention, timeline, writer } = this.options;
    const { revision } = this.log.stored;
    this.surveyedMs = performance.now();
    const catalog = await readCatalog(bucket);
    const newest = catalog.timelines.at(-1);
    if (newest !== undefined && newest.name > timeline && newest.bases.length > 0) {
      return true;
    }
    await this.findBase(catalog, revision);
    await retention.apply(catalog, Date.now(), (base) => base.writer === writer, this.source.signal);
    return false;
  }

  /** Takes the newest base from which the log leads to `revision`. If objects were lost there is none, and so one is due. */
  private async findBase({ timelines }: Catalog, revision: number): Promise<void> {
    const span = timelines.find(({ name }) => name === this.options.timeline)?.spans.findLast(({ last }) => last >= revision);
    // One that is dated in the future would be due, and would still come last after the next.
    const base = span?.bases.findLast(({ timeMs }) => timeMs <= Date.now());
    const header = base && (await readIfWhole(this.options.bucket, base.manifest, "manifest"))?.header;
    if (span === undefined || base === undefined || header?.pieces.length !== base.objects.length - 1) {
      this.base = undefined;
      return;
    }
    const logBytes = span.parts.reduce((sum, { last, bytes }) => sum + (last > base.last ? bytes : 0), 0);
    // Two archivers write the log twice, which brings a base sooner.
    this.base = { hasAuth: false, ...header, ...base, logBytesBefore: this.log.stored.bytes - logBytes };
  }

  /** At a stop, all that was acknowledged before it goes into the archive, if the cluster answers in time. */
  private async awaitStop(): Promise<void> {
    await this.until(() => this.options.stop.aborted, 10 * GLANCE_MS);
    const reading = await this.source.read();
    this.stopRevision = reading.revision;
    const endsAt = performance.now() + CATCH_UP_MS;
    await this.until(() => this.position >= reading.revision || performance.now() > endsAt);
    if (this.isVerified) {
      this.log.note(reading);
    }
  }

  private async attempt(work: () => Promise<void>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      this.source.signal.throwIfAborted();
      this.options.tolerate(error);
      return false;
    }
  }

  private async until(isSo: () => boolean, everyMs = GLANCE_MS): Promise<void> {
    while (!isSo()) {
      await this.pause(everyMs);
    }
  }

  private pause(ms: number): Promise<void> {
    return sleep(Math.max(0, ms), undefined, { signal: this.source.signal });
  }
}
