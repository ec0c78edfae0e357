/**
 * The archiver: one recording after another, until it is stopped. It remembers nothing that matters, since each recording finds its start
 * in the bucket. So a lost server, a crash and a second archiver are all the same case. It sees the world only through its options.
 */

import { serverCodeOf } from "../../client/calls/call-error.ts";
import { messageOf } from "../../client/checks.ts";
import { StoreError } from "../../client/error.ts";
import { insist } from "../../client/waiting.ts";
import { explainRequest } from "../../connect/failures.ts";
import { isClusterRefusal } from "../../connect/refusals.ts";
import type { LeaseId } from "../../core/kv/model.ts";
import type { Clock } from "../../core/ports/clock.ts";
import type { Random } from "../../core/ports/random.ts";
import { Compacted, type Source, type SourceCluster } from "../../follow/cluster.ts";
import { badArgument, CliError, EXIT } from "../../terminal/errors.ts";
import { BucketFailure } from "../bucket/failure.ts";
import { listTimelines, NEWER_RELEASE, readHead, readTail } from "../format/catalog.ts";
import { rivalName } from "../format/names.ts";
import { NewerFormat, type Packing } from "../format/object.ts";
import { ArchiveClock } from "./clock.ts";
import { Diverged, Moved, UsersWentBack } from "./follower.ts";
import { saltOf } from "./log-writer.ts";
import { isRefusal, ObjectWriter } from "./object-writer.ts";
import { readCluster } from "./reading.ts";
import { Recording, type RecordingOptions } from "./recording.ts";
import { Retention } from "./retention.ts";
import { checkEndTimelines, putOnce, RetentionRules, type RulesOptions } from "./retention-rules.ts";
import { admitsAfter, type Findings, findStart, OtherHistory, type Start, type StartOptions } from "./start.ts";
import { newStatus } from "./status.ts";

const PAUSE_MS = 500;
/** A refusal may be a token or a key that is being renewed. It ends the archiver when it has come this often within `RECENT_MS`. */
const REFUSALS_MAX = 3;
/** The same failure is reported once in this time. */
const RECENT_MS = 300_000;
/** How long a part waits for the time to live of a lease while the cluster does not answer. */
const LEASE_MS = 30_000;
/** While the rest of a recording cannot be written, retention runs at the first failure and then after this many. */
const FAILURES_PER_RETENTION = 60;
/** Each of those attempts uploads a part again, so the pause between them doubles up to this. */
const PAUSE_MS_MAX = 10_000;
/** The longest wait for a sign of another archiver. */
const OTHER_ARCHIVER_MS_MAX = 70_000;
const NO_FINDINGS: Findings = { oldest: 0 };
/** Several copies of an object are in memory while it is written. */
const SIZES = { objectBytes: 8 * 2 ** 20, logBytesMin: 256 * 2 ** 20 };

export type RunOptions = StartOptions &
  RulesOptions &
  Packing &
  Pick<RecordingOptions, "everyMs" | "baseEveryMs" | "stop" | "note" | "warn" | "onProgress"> & {
    readonly cluster: SourceCluster;
    readonly clock: Clock;
    readonly random: Random;
    readonly sizes?: typeof SIZES;
  };

function adviceOf({ hint }: BucketFailure): string {
  return hint === undefined ? "" : ` If it stays so, try ${hint.replaceAll("\n", "; ")}.`;
}

/** The same for a failure that repeats. Its message is not: names and durations differ from one attempt to the next. */
function kindOf(error: StoreError | BucketFailure): string {
  const details = error instanceof StoreError ? [serverCodeOf(error), Object(error.cause).code] : [error.kind];
  return [error.code, ...details].join(" ");
}

export class Archiver {
  readonly status = newStatus();
  private readonly options: RunOptions;
  /** What all recordings share. */
  private readonly shared: Omit<RecordingOptions, "timeline" | "salt">;
  private findings = NO_FINDINGS;
  /** The failures since `sinceMs`: how often each text came. */
  private recent = { sinceMs: 0, counts: new Map<string, number>() };
  private lack: Recording["lack"] = "writes";
  private hasReadArchive = false;

  constructor(options: RunOptions) {
    const clock = new ArchiveClock(options.clock, options.random);
    const common = { ...options, ...(options.sizes ?? SIZES), clock, status: this.status, manifests: new Map(), verdicts: new Map() };
    const rules = new RetentionRules(options);
    this.options = options;
    this.shared = {
      ...common,
      rules,
      objects: new ObjectWriter(common),
      retention: new Retention({ ...common, rules }),
      ttlOf: (lease) => this.ttlOf(lease),
      reportOrThrow: (error) => this.reportOrThrow(error),
    };
  }

  /** Resolves after a stop, once all that had arrived is written. Rejects on what no retry can mend, and if a stop leaves work undone. */
  async run(): Promise<void> {
    const { stop } = this.options;
    let failure: unknown;
    while (!stop.aborted) {
      try {
        failure = undefined;
        await this.record();
      } catch (error) {
        failure = error;
        await this.recover(error);
      }
    }
    if (failure === undefined && this.lack === "users") {
      throw new CliError(
        "stopped with every write, but the archive lacks the latest changes of users or quotas: there was no time for a base",
        {
          exitCode: EXIT.unhealthy,
          hint: "the same command again, until it has saved a base",
        },
      );
    }
    if (failure === undefined && this.lack === "check") {
      throw new CliError("stopped before it could check that the archive restores the latest writes", {
        exitCode: EXIT.unhealthy,
        hint: "synod archive verify URL",
      });
    }
    if (failure !== undefined || this.lack !== undefined) {
      const why = failure === undefined || failure === stop.reason ? "it had not caught up" : messageOf(failure);
      throw new CliError(`stopped, and the archive may lack the latest writes: ${why}`, { exitCode: EXIT.unhealthy, cause: failure });
    }
  }

  private async record(): Promise<void> {
    const { cluster, recipients, stop } = this.options;
    const source = await cluster.find(stop);
    const start = await this.startAt(source);
    const { timeline } = start;
    this.shared.clock.continueFrom(start.recordedMs);
    const recording = new Recording(source, start, { ...this.shared, timeline, salt: saltOf(timeline, recipients) });
    let hasLostServer = false;
    try {
      await recording.run();
    } catch (error) {
      if (error instanceof Compacted) {
        this.findings = { ...this.findings, oldest: error.oldest };
      } else if (error instanceof Diverged) {
        this.findings = { ...this.findings, diverged: { timeline, difference: error.message } };
      } else if (error instanceof UsersWentBack) {
        this.findings = { ...this.findings, usersWentBack: timeline };
      } else if (error instanceof Moved) {
        this.findings = { ...this.findings, moved: { timeline, clusterId: start.reading.clusterId } };
      } else {
        source.avoid();
        hasLostServer = error instanceof StoreError;
        throw error;
      }
    } finally {
      await (hasLostServer ? this.storeRestAndFollow(recording) : this.storeRest(recording));
      this.lack = recording.lack;
    }
  }

  /**
   * Looks twice before it begins a timeline without a comparison. A listing is not of one moment, and its tail may miss a part, so another
   * archiver's work can look like a loss. And if another archiver goes on with the old timeline, these servers are probably not its.
   */
  private async startAt(source: Source): Promise<Start> {
    const { clock, everyMs, stop, bucket } = this.shared;
    const first = await this.look(source, false);
    if (first.uncompared === undefined) {
      return first;
    }
    const endMsOf = ({ uncompared }: Start): number => uncompared?.spans.at(-1)?.lastMs ?? 0;
    const waitMs = Math.min(2 * everyMs + PAUSE_MS, OTHER_ARCHIVER_MS_MAX);
    const mayBeInUse = this.status.timeline !== first.uncompared.number && Math.abs(clock.now().timeMs - endMsOf(first)) < waitMs;
    await clock.pause(mayBeInUse ? waitMs : 0, stop);
    const second = await this.look(source, first.cause === "damage");
    const timeline = second.uncompared?.name;
    if (!mayBeInUse || timeline !== first.uncompared.name || endMsOf(second) === endMsOf(first) || admitsAfter(timeline, this.options)) {
      return second;
    }
    if (second.cause === "gap") {
      throw new OtherHistory(timeline, "has compacted the revisions that another archiver is recording now");
    }
    throw new BucketFailure("unavailable", `another archiver is writing ${bucket.url}, and this one cannot continue its timeline`, {
      code: "rival",
    });
  }

  /** The archive first, so that the cluster is never behind it only because it was read earlier. */
  private async look(source: Source, isWhole: boolean): Promise<Start> {
    const { bucket, clock, manifests } = this.shared;
    const head = await readHead(bucket);
    const names = await listTimelines(bucket, head);
    checkEndTimelines(this.options.endTimelines, names);
    const newest = names.length === 0 ? undefined : await readTail(bucket, names.at(-1) as string, { head, manifests, isWhole });
    this.status.completeMs ||= head?.completeMs ?? 0;
    const known = { ...this.options, ...this.findings, recorded: this.status.timeline };
    const start = await findStart({ names, newest }, await readCluster(source, clock), known);
    this.hasReadArchive ||= newest !== undefined;
    return start;
  }

  /** The next recording needs the bucket. While that is down, this one follows another server, so that writes keep their times. */
  private async storeRestAndFollow(recording: Recording): Promise<void> {
    const stored = new AbortController();
    let following: Promise<void> | undefined;
    try {
      await this.storeRest(recording, () => {
        following ??= this.followOthers(recording, stored.signal);
      });
    } finally {
      stored.abort();
      await following;
    }
    if (following !== undefined) {
      await this.storeRest(recording);
    }
  }

  /** It leaves any doubt about the history to the next recording. */
  private async followOthers(recording: Recording, signal: AbortSignal): Promise<void> {
    while (!signal.aborted && recording.hasRoom) {
      let source: Source | undefined;
      try {
        source = await this.options.cluster.find(signal);
        await recording.followAt(source, signal);
      } catch (error) {
        if (signal.aborted) {
          return;
        }
        if (!(error instanceof StoreError || error instanceof Compacted)) {
          return this.options.warn(`No other server is followed until the archive can be written again: ${messageOf(error)}`);
        }
        source?.avoid();
        await this.shared.clock.pause(PAUSE_MS, signal);
      }
    }
  }

  /** The cluster may be gone for good, so what has arrived is never dropped. */
  private async storeRest(recording: Recording, onFailure = (): void => {}): Promise<void> {
    const { stop, clock, retention } = this.shared;
    for (let failures = 0; ; failures++) {
      const isLastChance = stop.aborted;
      try {
        return await recording.store(true);
      } catch (error) {
        if (isLastChance) {
          throw error;
        }
        this.reportOrThrow(error);
        onFailure();
        if (failures % FAILURES_PER_RETENTION === 0) {
          await retention.apply(stop).catch((cause) => stop.aborted || this.reportOrThrow(cause));
        }
        await clock.pause(Math.min(PAUSE_MS * 2 ** failures, PAUSE_MS_MAX), stop);
      }
    }
  }

  private async recover(error: unknown): Promise<void> {
    this.findings = NO_FINDINGS;
    if (error instanceof OtherHistory) {
      throw await this.refuse(error);
    }
    if (!this.options.stop.aborted) {
      this.reportOrThrow(error);
      await this.shared.clock.pause(PAUSE_MS);
    }
  }

  /** Leaves a note in the archive, because the difference may be compacted away before the next start. */
  private async refuse({ timeline, message }: OtherHistory): Promise<CliError> {
    const { bucket, warn } = this.options;
    await putOnce(bucket, rivalName(timeline)).catch((error) => warn(`${messageOf(error)}.`));
    return badArgument(
      `these servers have the id of the cluster in ${bucket.url}, but another history: the cluster ${message}`,
      `--new-cluster ${timeline}\nif it was restored or set up anew on purpose; the last state of that timeline is kept\notherwise use another URL`,
    );
  }

  private reportOrThrow(error: unknown): void {
    if (error instanceof NewerFormat) {
      throw badArgument(`${this.options.bucket.url} cannot be continued: ${error.message}`, NEWER_RELEASE);
    }
    if (!(error instanceof StoreError || error instanceof BucketFailure)) {
      throw error;
    }
    const nowMs = this.shared.clock.steadyMs();
    if (nowMs - this.recent.sinceMs > RECENT_MS) {
      this.recent = { sinceMs: nowMs, counts: new Map() };
    }
    const kind = kindOf(error);
    const count = (this.recent.counts.get(kind) ?? 0) + 1;
    this.recent.counts.set(kind, count);
    this.status.failures++;
    // A full bucket, or a proxy without its S3, answers just as wrong settings do. Only an archive shows that the settings were right.
    const isBucketWrong = isRefusal(error) && (error.deniesReading || (!this.hasReadArchive && this.status.writtenBytes === 0));
    if ((isBucketWrong || isClusterRefusal(error)) && count >= REFUSALS_MAX) {
      throw error;
    }
    if (count === 1) {
      // It writes no key, so an unknown outcome needs no warning.
      const { message } = error instanceof StoreError && error.outcome !== "unknown" ? explainRequest(error) : error;
      this.options.warn(`${message.replace(/\.$/, "")}. Trying again.${isRefusal(error) && !isBucketWrong ? adviceOf(error) : ""}`);
    }
  }

  private ttlOf(lease: LeaseId): Promise<number | undefined> {
    const { clock, stop } = this.shared;
    const ask = () => this.options.cluster.ttlOf(lease);
    return insist(ask, { endsAt: clock.steadyMs() + LEASE_MS, clock }, () => !stop.aborted).catch(() => undefined);
  }
}
