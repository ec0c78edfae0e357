/** The times of which an archive knows little or nothing. */
import type { Span, Timeline } from "../format/catalog.ts";
import type { LastHeaders } from "./age.ts";
import { isoTime } from "./point.ts";

/** An archiver that keeps up reads the cluster each second, so it knows the time of a write better than this. */
export const DOUBT_MS_MAX = 3000;

export type Period = { readonly fromMs: number; readonly untilMs: number };

/** The archive may lack writes between `before` and `after`. If a clock was set back, `fromMs` is the later time. */
export type Gap = Period & { readonly before: Timeline; readonly after: Timeline };

/** The times of which a timeline has every write. Without a finished base it still has its log. */
export function periodOf(timeline: Timeline, headers: LastHeaders): Period | undefined {
  const stretches = timeline.spans.length > 0 ? timeline.spans : timeline.log.runs.flatMap(({ eras }) => eras);
  const fromMs = stretches.reduce((earliest, { firstMs }) => Math.min(earliest, firstMs), Number.POSITIVE_INFINITY);
  const lastMs = stretches.reduce((latest, stretch) => Math.max(latest, stretch.lastMs), 0);
  // An archiver that is behind writes its last parts long after their revisions.
  return stretches.length === 0 ? undefined : { fromMs, untilMs: headers.get(timeline)?.completeMs || lastMs };
}

/** The gaps between timelines. One within a timeline is a loss. */
export function gapsOf(timelines: readonly Timeline[], headers: LastHeaders): readonly Gap[] {
  const recorded = timelines.flatMap((timeline) => {
    const period = periodOf(timeline, headers);
    return period === undefined ? [] : { timeline, ...period };
  });
  return recorded.flatMap(({ timeline: after, fromMs: untilMs }, at) => {
    const earlier = recorded[at - 1];
    if (earlier === undefined) {
      return [];
    }
    const { timeline: before, untilMs: fromMs } = earlier;
    const cause = headers.get(after)?.cause;
    const skipsRevisions = (after.log.first ?? after.last + 1) > before.last + 1;
    const followsOtherHistory = (cause === "other-cluster" || cause === "other-history") && fromMs < untilMs;
    return skipsRevisions || followsOtherHistory ? { fromMs, untilMs, before, after } : [];
  });
}

export function mayOverlap(gap: Gap, { fromMs, untilMs }: Period): boolean {
  return gap.fromMs > gap.untilMs || (gap.untilMs >= fromMs && gap.fromMs <= untilMs);
}

export function describeGap({ fromMs, untilMs, before, after }: Gap): string {
  const when = fromMs > untilMs ? "" : ` from ${isoTime(fromMs)} to ${isoTime(untilMs)},`;
  return `The archive has a gap${when} between revision ${before.last} and timeline ${after.name}. It may lack the writes of that time.`;
}

/** When no archiver is known to have run, oldest first. The span has the revisions of those times, but not when they were written. */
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
