/** All that rests on one watch: runs the jobs that `nextStep` asks for, which write parts, bases and the head. */

import { Compacted, type Source } from "../../follow/cluster.ts";
import type { Manifests } from "../format/bases.ts";
import { listTimelines, readBases, readTail } from "../format/catalog.ts";
import { CAUSES } from "../format/causes.ts";
import { parseTimeline, rivalName } from "../format/names.ts";
import { BaseKeeper, type KeeperOptions } from "./base-keeper.ts";
import { Follower } from "./follower.ts";
import { type LogOptions, LogWriter } from "./log-writer.ts";
import { hasOlderUsers, otherCluster, readCluster, readUsers } from "./reading.ts";
import type { Retention } from "./retention.ts";
import type { RetentionRules } from "./retention-rules.ts";
import { type BaseRules, type Job, nextStep, type RecordingState } from "./schedule.ts";
import type { Start } from "./start.ts";

const SURVEY_EVERY_MS = 600_000;
/** The rest after a base, which doubles while bases fail. */
const REST_MS = 1000;
const REST_MS_MAX = 60_000;
/** At a stop, the time that the watch gets to catch up, and that a base gets to be saved or read back. */
const CATCH_UP_MS = 5000;
const LAST_BASE_MS = 15_000;

export type RecordingOptions = Omit<LogOptions, "askUsers"> &
  KeeperOptions &
  BaseRules & {
    readonly retention: Retention;
    readonly rules: RetentionRules;
    readonly manifests: Manifests;
    readonly everyMs: number;
    readonly stop: AbortSignal;
    /** Reports a failure before the next attempt, or throws it if that would be of no use. */
    readonly reportOrThrow: (error: unknown) => void;
  };

export class Recording {
  private readonly options: RecordingOptions;
  private source: Source;
  private readonly start: Start;
  private readonly log: LogWriter;
  private follower: Follower;
  private readonly bases: BaseKeeper;
  /** Aborts when the recording ends: with the failure of a job as its reason, if that is why. */
  private readonly ending = new AbortController();
  private wake = new AbortController();
  private readonly running = new Map<Job, Promise<void>>();
  private readonly notBeforeMs: Record<Job, number> = { flush: 0, base: 0, survey: 0 };
  private baseRestMs: number;
  /** As in `Findings`. */
  private oldest = 0;
  private isBucketUp = true;
  private isAnnounced = false;
  private isSuperseded = false;
  private isListedAtStop = false;
  private stopRevision = Number.POSITIVE_INFINITY;

  constructor(source: Source, start: Start, options: RecordingOptions) {
    const { signal } = this.ending;
    const askUsers = () => readUsers(this.source, options.clock, start.reading.clusterId).catch(() => undefined);
    this.options = options;
    this.source = source;
    this.start = start;
    this.baseRestMs = Math.min(REST_MS, options.everyMs);
    this.log = new LogWriter({ ...options, askUsers }, start);
    this.bases = new BaseKeeper(options, this.log, signal);
    const hooks = { signal, isCopying: () => this.running.has("base"), onRead: () => this.wake.abort() };
    this.follower = new Follower(source, start, this.log, { ...options, ...hooks });
  }

  /** What the archive may lack of all that the cluster had at the stop. `check`: nothing that is known, but it was not read back. */
  get lack(): "writes" | "check" | "users" | undefined {
    if (this.bases.current === undefined || !this.follower.isVerified || this.log.stored.revision < this.stopRevision) {
      return "writes";
    }
    if (!this.isListedAtStop || !this.bases.isReadBack) {
      return "check";
    }
    return this.hasNewUsers ? "users" : undefined;
  }

  /** Resolves at a stop, and when another archiver has begun a later timeline. However it ends, `store` must follow. */
  async run(): Promise<void> {
    const wake = (): void => this.wake.abort();
    this.options.stop.addEventListener("abort", wake);
    if (this.start.continued !== undefined) {
      this.bases.choose(this.start.continued, this.log.revision);
    }
    const tasks = [this.follower.watch(), this.follower.poll(), this.work()];
    try {
      await Promise.race(tasks);
    } catch (error) {
      throw this.ending.signal.reason ?? error;
    } finally {
      this.options.stop.removeEventListener("abort", wake);
      this.ending.abort();
      this.source.close();
      wake();
      // At a stop, a piece that is on its way to a slow bucket must not use up the time for the rest of the log.
      const jobs = this.options.stop.aborted ? [this.running.get("flush")] : this.running.values();
      await Promise.allSettled([...tasks, ...jobs]);
    }
  }

  /** Whether `followAt` may add to the log. */
  get hasRoom(): boolean {
    return this.log.hasBegun && !this.log.isFull;
  }

  /** After `run` has lost its server: goes on filling the log from another, without the bucket. Rejects at the latest when `stop` aborts. */
  async followAt(source: Source, stop: AbortSignal): Promise<void> {
    const ending = new AbortController();
    const end = (): void => {
      ending.abort();
      source.close();
    };
    let tasks: readonly Promise<never>[] = [];
    stop.addEventListener("abort", end);
    try {
      stop.throwIfAborted();
      const reading = await readCluster(source, this.options.clock);
      const { oldest, log } = this;
      const { usersVersion } = this.follower;
      const links = log.changeWatch().filter(([revision]) => revision + 1 >= oldest);
      if (
        reading.clusterId !== this.start.reading.clusterId ||
        reading.revision < log.revision ||
        hasOlderUsers(reading, usersVersion) ||
        links.length < 2
      ) {
        throw otherCluster(source);
      }
      const hooks = { signal: ending.signal, isCopying: () => false, onRead: () => (this.source = source) };
      this.follower = new Follower(source, { ...this.start, links, reading, usersVersion, oldest }, log, { ...this.options, ...hooks });
      tasks = [this.follower.watch(), this.follower.poll()];
      await Promise.race(tasks);
    } catch (error) {
      this.oldest = error instanceof Compacted ? error.oldest : this.oldest;
      throw error;
    } finally {
      stop.removeEventListener("abort", end);
      end();
      await Promise.allSettled(tasks);
    }
  }

  /** Writes what the watch has delivered, and then the head. After a failure it may be called again. */
  async store(isLast = false): Promise<void> {
    const { timeline, objects, rules, status } = this.options;
    if (!this.log.hasBegun) {
      return;
    }
    this.announce();
    await rules.save(timeline, this.start.continued === undefined && this.start.cause === "empty");
    await this.log.flush(isLast);
    const [base, { revision }, { complete, totals }] = [this.bases.current, this.log.stored, this.log];
    if (base !== undefined && complete !== undefined) {
      const { timeMs: completeMs, writer } = complete;
      const hasHead = await objects.putHead({ kind: "head", timeline, baseRevision: base.last, revision, completeMs, writer, totals });
      Object.assign(status, {
        revision,
        baseMs: base.timeMs,
        completeMs: hasHead ? completeMs : (this.log.stored.complete?.timeMs ?? status.completeMs),
      });
    }
  }

  private get hasNewUsers(): boolean {
    return this.follower.usersVersion > (this.bases.state?.usersVersion ?? Number.POSITIVE_INFINITY);
  }

  private get state(): RecordingState {
    return {
      nowMs: this.options.clock.steadyMs(),
      isStopping: this.options.stop.aborted,
      hasBegun: this.log.hasBegun,
      isCaughtUp: this.follower.position >= this.start.reading.revision,
      isBucketUp: this.isBucketUp,
      running: this.running,
      notBeforeMs: this.notBeforeMs,
      base: this.bases.state,
      usersVersion: this.follower.usersVersion,
    };
  }

  /** It looks at the state after each read and each job, and when a flush is due. */
  private async work(): Promise<void> {
    while (!this.isSuperseded) {
      this.ending.signal.throwIfAborted();
      const { state } = this;
      const step = nextStep(state, this.options);
      if (step === "stop") {
        return await this.finish();
      }
      if (step === undefined) {
        const untilFlushMs = state.notBeforeMs.flush - state.nowMs;
        this.wake = new AbortController();
        await this.options.clock.pause(untilFlushMs > 0 ? Math.min(untilFlushMs, REST_MS) : REST_MS, this.wake.signal);
      } else {
        this.begin(step);
      }
    }
  }

  private begin(job: Job): void {
    const work = job === "flush" ? this.flush() : job === "base" ? this.takeBase() : this.survey();
    const done = work
      .catch((error) => this.ending.abort(error))
      .finally(() => {
        this.running.delete(job);
        this.wake.abort();
      });
    this.running.set(job, done);
  }

  private async flush(): Promise<void> {
    this.notBeforeMs.flush = this.options.clock.steadyMs() + this.options.everyMs;
    this.isBucketUp = await this.attempt(() => this.store());
  }

  /** A base counts only once the same watch has reached its revision. */
  private async takeBase(): Promise<void> {
    const { clock, everyMs } = this.options;
    const persist = async (write: () => Promise<unknown>): Promise<void> => {
      while (!(await this.attempt(write))) {
        await clock.pause(REST_MS, this.ending.signal);
      }
    };
    const storeLog = async (revision: number): Promise<void> => {
      while (this.follower.position < revision) {
        await this.follower.reach(revision, REST_MS_MAX);
      }
      await persist(() => this.log.flush());
    };
    const isSaved = await this.attempt(() => this.bases.take(this.source, { persist, storeLog }));
    this.baseRestMs = isSaved ? Math.min(REST_MS, everyMs) : Math.min(2 * this.baseRestMs, REST_MS_MAX);
    // The head tells of the new base, and retention clears away what it replaces or has left behind.
    Object.assign(this.notBeforeMs, { flush: 0, survey: 0, base: clock.steadyMs() + this.baseRestMs });
  }

  /** Others may have changed the archive. */
  private async survey(): Promise<void> {
    const { bucket, clock, manifests, retention, timeline, baseEveryMs } = this.options;
    this.notBeforeMs.survey = clock.steadyMs() + Math.min(SURVEY_EVERY_MS, baseEveryMs);
    await this.attempt(async () => {
      const newest = (await listTimelines(bucket)).at(-1) ?? timeline;
      this.isSuperseded = newest > timeline && (await readBases(bucket, newest, manifests)).some(({ isFinished }) => isFinished);
      await this.bases.readBack(await this.chooseBase());
      // The true history is here, and goes on. A rival that still tries notes itself again.
      if ((await bucket.get(rivalName(timeline))) !== undefined) {
        await bucket.delete(rivalName(timeline)).catch(() => "then a gap needs the operator's word");
      }
    });
    await this.attempt(() => retention.apply(this.ending.signal));
  }

  /** Goes by what the bucket lists now. Resolves to the revision to which the log had to lead. */
  private async chooseBase(): Promise<number> {
    const { bucket, manifests, timeline } = this.options;
    const [base, { revision }] = [this.bases.current, this.log.stored];
    const own = await readTail(bucket, timeline, { manifests });
    // A listing may be older than the base that this archiver has taken.
    if (this.bases.current === base) {
      this.bases.choose(own, revision);
    }
    return revision;
  }

  /** At a stop, all that was acknowledged before it goes into the archive, if the cluster answers in time. */
  private async finish(): Promise<void> {
    const { clock } = this.options;
    const reading = await this.follower.read();
    this.stopRevision = reading.revision;
    await this.follower.reach(reading.revision, CATCH_UP_MS);
    this.follower.note(reading);
    const endsAtMs = clock.steadyMs() + LAST_BASE_MS;
    // The log first, since the process may be killed before the base is done.
    this.isListedAtStop = this.log.hasBegun && (await this.attempt(() => this.store().then(() => this.chooseBase())));
    while (this.isListedAtStop && (this.hasNewUsers || !this.bases.isReadBack) && clock.steadyMs() < endsAtMs) {
      this.ending.signal.throwIfAborted();
      const job = this.hasNewUsers || this.bases.current === undefined ? "base" : "survey";
      if (!this.running.has(job)) {
        this.begin(job);
      }
      await clock.pause(REST_MS / 10, this.ending.signal);
    }
  }

  private announce(): void {
    const { note, status, timeline } = this.options;
    const { continued, cause = "empty", links } = this.start;
    if (this.isAnnounced) {
      return;
    }
    this.isAnnounced = true;
    status.timeline = parseTimeline(timeline).number;
    status.timelines += continued === undefined ? 1 : 0;
    note(
      continued === undefined
        ? `Beginning timeline ${timeline} from ${this.source.endpoint}, because ${CAUSES[cause]}.`
        : `Continuing timeline ${timeline} after revision ${links.at(-1)?.[0]}, from ${this.source.endpoint}.`,
    );
  }

  private async attempt(work: () => Promise<unknown>): Promise<boolean> {
    this.ending.signal.throwIfAborted();
    try {
      await work();
      return true;
    } catch (error) {
      this.ending.signal.throwIfAborted();
      this.options.reportOrThrow(error);
      return false;
    }
  }
}
