/** The times of which an archive knows little or nothing, judged by the names of its objects. */
import type { Span, Timeline } from "../format/catalog.js";
import { isoTime } from "./point.js";

/** An archiver that keeps up reads the cluster each second, so it knows the time of a write better than this. */
export const DOUBT_MS_MAX = 3000;

export type Period = { readonly fromMs: number; readonly untilMs: number };

/** The archive may lack writes of this time. `after` is the timeline that follows it. */
export type Gap = Period & { readonly after: string };

/** The times that a timeline covers. Without a finished base it still has its log. */
export function periodOf({ spans, log }: Timeline): Period | undefined {
  const stretches = spans.length > 0 ? spans : log.runs.flatMap(({ eras }) => eras);
  const fromMs = stretches.reduce((earliest, { firstMs }) => Math.min(earliest, firstMs), Number.POSITIVE_INFINITY);
  return stretches.length === 0 ? undefined : { fromMs, untilMs: stretches.reduce((latest, { lastMs }) => Math.max(latest, lastMs), 0) };
}

/** The gaps between timelines. One within a timeline is a loss. */
export function gapsOf(timelines: readonly Timeline[]): readonly Gap[] {
  const gaps: Gap[] = [];
  let endMs: number | undefined;
  for (const timeline of timelines) {
    const period = periodOf(timeline);
    if (period !== undefined && endMs !== undefined && period.fromMs > endMs) {
      gaps.push({ fromMs: endMs, untilMs: period.fromMs, after: timeline.name });
    }
    endMs = period === undefined ? endMs : Math.max(endMs ?? 0, period.untilMs);
  }
  return gaps;
}

export function describeGap({ fromMs, untilMs, after }: Gap): string {
  return `The archive has a gap from ${isoTime(fromMs)} to ${isoTime(untilMs)}, before timeline ${after}, and may lack the writes of that time.`;
}

/** When no archiver ran, oldest first. The span has the revisions of those times, but not when they were written. */
export function downtimesOf({ eras, firstMs }: Span): readonly Period[] {
  const downtimes: Period[] = [];
  let endMs = firstMs;
  for (const era of eras.toSorted((a, b) => a.firstMs - b.firstMs)) {
    if (era.firstMs - endMs > DOUBT_MS_MAX) {
      downtimes.push({ fromMs: endMs, untilMs: era.firstMs });
    }
    endMs = Math.max(endMs, era.lastMs);
  }
  return downtimes;
}
