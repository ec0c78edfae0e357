/**
 * Deletes what is not needed to restore any time within --keep, and the last state of an ended timeline only if the operator has named
 * it. It takes only names that an archiver writes, and lets go of a base only for a later one that it has read back whole.
 */
import { formatDuration } from "../../base/quantities.ts";
import type { Bucket } from "../bucket/bucket.ts";
import { BucketFailure } from "../bucket/failure.ts";
import { type Base, type Manifests, objectsOf, recordedMsOf } from "../format/bases.ts";
import { listTimelines, readBases, readTail, type Timeline } from "../format/catalog.ts";
import { logParts } from "../format/log-index.ts";
import { expireName, rivalName } from "../format/names.ts";
import { isoTime } from "../read/point.ts";
import type { BaseVerdicts } from "./base-keeper.ts";
import type { ArchiveClock } from "./clock.ts";
import { isRefusal } from "./object-writer.ts";
import { logReaches, readsBack } from "./read-back.ts";
import type { RetentionRules } from "./retention-rules.ts";
import type { RunStatus } from "./status.ts";

/** A base that has had no manifest for this long has lost its archiver. */
const ABANDONED_MS = 6 * 3_600_000;

export type RetentionOptions = {
  readonly bucket: Bucket;
  readonly rules: RetentionRules;
  readonly clock: Pick<ArchiveClock, "now" | "recordedMs">;
  readonly manifests: Manifests;
  readonly verdicts: BaseVerdicts;
  readonly status: RunStatus;
  readonly note: (text: string) => void;
  readonly warn: (text: string) => void;
};

type Names = AsyncIterable<string> | readonly string[];

/** `what` follows the word "Deleting" in the log. */
type Deletion = { readonly what: string; readonly lists: readonly Names[] };

/** `expired` has the oldest first. `kept` has the timelines that would expire if the operator named them. */
type Plan = { readonly expired: readonly Deletion[]; readonly abandoned: readonly Deletion[]; readonly kept: readonly string[] };

const NO_PLAN: Plan = { expired: [], abandoned: [], kept: [] };

export class Retention {
  private readonly options: RetentionOptions;
  /** Whether an expired base can be restored, by its manifest. The verdict from the day when it was written is too old for that. */
  private readonly isWhole = new Map<string, boolean>();
  /** The warnings, and the deletions that are not finished. Each is logged once. */
  private readonly logged = new Set<string>();

  constructor(options: RetentionOptions) {
    this.options = options;
  }

  /** An interruption leaves no hole in what can be restored. */
  async apply(signal: AbortSignal): Promise<void> {
    const { rules, status, warn } = this.options;
    const keepMs = await rules.keepMs();
    if (keepMs === undefined) {
      this.logOnce(warn, "The archive stores no --keep, so nothing is deleted. Give it once, such as --keep 7d or --keep forever.");
    }
    const { expired, abandoned, kept } =
      keepMs === undefined || keepMs === Number.POSITIVE_INFINITY ? NO_PLAN : await this.plan(keepMs, signal);
    Object.assign(status, { keepMs: keepMs ?? 0, keptTimelines: kept.length });
    for (const name of kept) {
      this.logOnce(warn, `The last state of timeline ${name} is kept beyond --keep. To delete it, add --end-timeline ${name}.`);
    }
    try {
      await this.deleteAll(expired, signal);
    } finally {
      await this.deleteAll(abandoned, signal);
    }
  }

  private async plan(keepMs: number, signal: AbortSignal): Promise<Plan> {
    const { bucket, clock, manifests, rules, verdicts } = this.options;
    const now = { timeMs: clock.now().timeMs, recordedMs: clock.recordedMs() };
    const isAbandoned = ({ isFinished, manifest, timeMs }: Base): boolean =>
      !isFinished && (verdicts.has(manifest) ? verdicts.get(manifest) === "given-up" : now.timeMs - timeMs > ABANDONED_MS);
    const [expired, abandoned, kept]: [Deletion[], Deletion[], string[]] = [[], [], []];
    const why = `which is older than --keep (${formatDuration(keepMs)})`;
    let isReplaced = false;
    const names = await listTimelines(bucket);
    for (const name of names.toReversed()) {
      const all = await readBases(bucket, name, manifests);
      const finished = all.filter(({ isFinished }) => isFinished);
      if (isReplaced && now.timeMs - lastMsOf(await readTail(bucket, name, { manifests })) >= keepMs) {
        if (await rules.letsExpire(name)) {
          const lists = [all.flatMap(objectsOf), this.allParts(name), [rivalName(name), expireName(name)]];
          expired.unshift({ what: `all of timeline ${name}, ${why}`, lists });
          continue;
        }
        kept.unshift(name);
      }
      const old = finished.filter((base) => hasExpired(base, now, keepMs));
      const oldest = await this.newestWhole(old, signal);
      if (oldest !== undefined) {
        const others = all.filter((base) => !isAbandoned(base));
        const what = `timeline ${name} before its base at revision ${oldest.last} of ${isoTime(oldest.timeMs)}, ${why}`;
        expired.unshift({ what, lists: this.namesBefore(oldest, others) });
        isReplaced = true;
      }
      // The last base of an ended timeline may only have lost its manifest.
      for (const base of finished.length > 0 || name === names.at(-1) ? all.filter(isAbandoned) : []) {
        abandoned.push({ what: `an unfinished base of timeline ${name}, at revision ${base.last}`, lists: [objectsOf(base)] });
      }
    }
    return { expired, abandoned, kept };
  }

  private logOnce(log: (text: string) => void, text: string): void {
    if (!this.logged.has(text)) {
      this.logged.add(text);
      log(text);
    }
  }

  /** The line comes first, so that a kill leaves no deletion without one. */
  private async deleteAll(deletions: readonly Deletion[], signal: AbortSignal): Promise<void> {
    for (const { what, lists } of deletions) {
      const line = `Deleting ${what}.`;
      for (const names of lists) {
        for await (const name of names) {
          signal.throwIfAborted();
          this.logOnce(this.options.note, line);
          await this.delete(name);
        }
      }
      this.logged.delete(line);
    }
  }

  /** A refusal costs only space, so it must not end the recording. */
  private async delete(name: string): Promise<void> {
    const { bucket, manifests, verdicts } = this.options;
    await bucket.delete(name).catch((cause) => {
      throw isRefusal(cause)
        ? new BucketFailure("unavailable", `old objects stay: ${cause.message}`, { code: `expire ${cause.code}`, cause })
        : cause;
    });
    for (const known of [manifests, verdicts, this.isWhole]) {
      known.delete(name);
    }
  }

  private async newestWhole(bases: readonly Base[], signal: AbortSignal): Promise<Base | undefined> {
    for (const base of bases.toReversed()) {
      if (!this.isWhole.has(base.manifest)) {
        const { header, flaw } = base;
        const hasPieces = header !== undefined && flaw === undefined && (await readsBack(this.options.bucket, base, header, signal));
        const isWhole = hasPieces && (await logReaches(this.options.bucket, { ...base, header }, base.last, signal));
        this.isWhole.set(base.manifest, isWhole);
        if (!isWhole) {
          this.options.warn(`The base at revision ${base.last} is damaged, so older objects are kept. Run synod archive verify.`);
        }
      }
      if (this.isWhole.get(base.manifest)) {
        return base;
      }
    }
    return undefined;
  }

  /** Each old base, and then the log up to the next: a bucket with a lock refuses from some age on. */
  private namesBefore(oldest: Base, bases: readonly Base[]): readonly Names[] {
    const finished = bases.filter(({ isFinished }) => isFinished);
    const unfinished = bases.filter(({ isFinished }) => !isFinished);
    const old = finished.slice(0, finished.indexOf(oldest));
    const partsBefore = (at: number): Names => {
      const from = Math.min(...[...unfinished, ...finished.slice(at)].map(({ first }) => first));
      return this.partsBefore(oldest.timeline, from, finished[at]?.timeMs ?? 0);
    };
    return [partsBefore(0), ...old.flatMap((base, at) => [objectsOf(base), partsBefore(at + 1)])];
  }

  /** The last part stays in any case: an archiver resumes from it. */
  private async *partsBefore(timeline: string, from: number, idleUntilMs: number): AsyncGenerator<string> {
    let pending: string | undefined;
    for await (const { name, first, last, timeMs } of logParts(this.options.bucket, timeline)) {
      if (pending !== undefined) {
        yield pending;
      }
      const isIdleAtFrom = last === from && first > last;
      if (first > from && !(isIdleAtFrom && timeMs < idleUntilMs)) {
        return;
      }
      pending = last < from || isIdleAtFrom ? name : undefined;
    }
  }

  private async *allParts(timeline: string): AsyncGenerator<string> {
    for await (const { name } of logParts(this.options.bucket, timeline)) {
      yield name;
    }
  }
}

/** By both clocks: the time of day may be ahead, and in a base without totals the other is only a time of day too. */
function hasExpired(base: Base, now: { readonly timeMs: number; readonly recordedMs: number }, keepMs: number): boolean {
  return now.timeMs - base.timeMs >= keepMs && now.recordedMs - recordedMsOf(base) >= keepMs;
}

function lastMsOf({ bases, unfinished, log }: Timeline): number {
  const times = [
    ...[...bases, ...unfinished].map(({ timeMs }) => timeMs),
    ...log.runs.flatMap(({ eras }) => eras.map(({ lastMs }) => lastMs)),
  ];
  return times.reduce((latest, timeMs) => Math.max(latest, timeMs), 0);
}
