/**
 * Deletes what is not needed to restore any time after a cutoff. It takes only names that an archiver writes, and lets go of a base only
 * for a later one that it has read back whole. It goes through the log page by page.
 */
import { BucketFailure } from "../bucket/failure.js";
import { type Base, objectsOf, recordedMsOf } from "../format/bases.js";
import { listTimelines, readBases, readTail, type Timeline } from "../format/catalog.js";
import { logParts } from "../format/log-index.js";
import { rivalName } from "../format/names.js";
import type { BaseVerdicts } from "./base-keeper.js";
import type { ArchiveClock } from "./clock.js";
import { isRefusal } from "./object-writer.js";
import { logReaches, readsBack } from "./read-back.js";
import { type UnconfirmedOptions, unconfirmedEnds } from "./unconfirmed.js";

/** A base that has had no manifest for this long has lost its archiver. */
const ABANDONED_MS = 6 * 3_600_000;

export type RetentionOptions = UnconfirmedOptions & {
  /** Infinity deletes nothing. */
  readonly keepMs: number;
  readonly clock: Pick<ArchiveClock, "now" | "recordedMs">;
  readonly verdicts: BaseVerdicts;
  readonly warn: (text: string) => void;
};

type Names = AsyncIterable<string> | readonly string[];

export class Retention {
  private readonly options: RetentionOptions;
  /** Whether an expired base can be restored, by its manifest. The verdict from the day when it was written is too old for that. */
  private readonly isWhole = new Map<string, boolean>();
  /** The timelines of which it has said that they outlast `keepMs`. */
  private readonly reported = new Set<string>();

  constructor(options: RetentionOptions) {
    this.options = options;
  }

  /** An interruption leaves no hole in what can be restored. */
  async apply(signal: AbortSignal): Promise<void> {
    const { bucket, clock, keepMs, manifests, verdicts } = this.options;
    if (keepMs === Number.POSITIVE_INFINITY) {
      return;
    }
    const now = { timeMs: clock.now().timeMs, recordedMs: clock.recordedMs() };
    const isAbandoned = ({ isFinished, manifest, timeMs }: Base): boolean =>
      !isFinished && (verdicts.has(manifest) ? verdicts.get(manifest) === "given-up" : now.timeMs - timeMs > ABANDONED_MS);
    const [expired, abandoned]: [Names[], Names[]] = [[], []];
    let isReplaced = false;
    const names = await listTimelines(bucket);
    const unconfirmed = names.length > 1 ? await unconfirmedEnds(names, this.options) : [];
    for (const name of names.toReversed()) {
      const all = await readBases(bucket, name, manifests);
      if (isReplaced && now.timeMs - lastMsOf(await readTail(bucket, name, { manifests })) >= keepMs) {
        if (!unconfirmed.includes(name)) {
          expired.unshift(all.flatMap(objectsOf), this.allParts(name), [rivalName(name)]);
          continue;
        }
        this.reportKept(name);
      }
      const oldest = await this.newestWhole(
        all.filter((base) => base.isFinished && hasExpired(base, now, keepMs)),
        signal,
      );
      expired.unshift(
        ...(oldest === undefined
          ? []
          : this.namesBefore(
              oldest,
              all.filter((base) => !isAbandoned(base)),
            )),
      );
      abandoned.push(all.filter(isAbandoned).flatMap(objectsOf));
      isReplaced ||= oldest !== undefined;
    }
    try {
      await this.deleteAll(expired, signal);
    } finally {
      await this.deleteAll(abandoned, signal);
    }
  }

  private reportKept(timeline: string): void {
    if (!this.reported.has(timeline)) {
      this.reported.add(timeline);
      this.options.warn(
        `The end of timeline ${timeline} is kept beyond --keep, because nothing shows that the cluster still has its data. ` +
          `If it has, add --end-timeline ${timeline}.`,
      );
    }
  }

  private async deleteAll(lists: readonly Names[], signal: AbortSignal): Promise<void> {
    for (const names of lists) {
      for await (const name of names) {
        signal.throwIfAborted();
        await this.delete(name);
      }
    }
  }

  /** A refusal costs only space, so it must not end the recording. */
  private async delete(name: string): Promise<void> {
    const { bucket, manifests, verdicts } = this.options;
    await bucket.delete(name).catch((cause) => {
      throw isRefusal(cause) ? new BucketFailure("unavailable", `old objects stay: ${cause.message}`, { cause }) : cause;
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

/** By both clocks: the time of day may be ahead, and the other may have been set by an archiver of 0.3.0. */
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
