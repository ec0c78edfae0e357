/** `synod archive list`. Monitoring reads its exit status. */

import { type Catalog, newestTimeline, type Span, type Timeline } from "../../archive/format/catalog.ts";
import { completeMsOf, readLastHeaders } from "../../archive/read/age.ts";
import { repeatedTimes } from "../../archive/read/clock.ts";
import { formatKeep, keptTimelines, nextExpiry } from "../../archive/read/expiry.ts";
import { downtimesOf, type Gap, gapsOf } from "../../archive/read/gaps.ts";
import { describeCause, isoTime } from "../../archive/read/point.ts";
import { formatBytes, formatDuration } from "../../base/quantities.ts";
import { CliError, EXIT } from "../../terminal/errors.ts";
import { renderTable } from "../../terminal/output/table.ts";
import type { Job } from "../frame/command.ts";
import { openFor, warnOfStrays } from "./open.ts";
import { durationFlag } from "./options.ts";

const STALE_AFTER_MS = 5 * 60_000;
const HEADINGS = ["TIMELINE", "REVISIONS", "FROM", "TO", "BASES", "SIZE"];

export async function runList(job: Job): Promise<void> {
  const { flags } = job;
  const [url = ""] = job.args;
  const staleAfterMs = durationFlag(flags, "stale-after", { allowsForever: true }) ?? STALE_AFTER_MS;
  const archive = await openFor(url, flags);
  const { timelines, foreign } = archive.catalog;
  const newest = newestTimeline(archive.catalog)?.spans.at(-1);
  const nowMs = Date.now();
  const headers = await readLastHeaders(archive);
  const lastMs = completeMsOf(archive, headers);
  const ageMs = lastMs && Math.abs(nowMs - lastMs);
  const isAhead = (lastMs ?? 0) > nowMs;
  const isStale = ageMs === undefined || ageMs > staleAfterMs;
  const spans = timelines.flatMap((timeline) => timeline.spans);
  const asOf = ageMs === undefined ? "" : `, as of ${formatDuration(ageMs)} ${isAhead ? "from now" : "ago"}`;
  const age = newest && `The newest revision is ${newest.last}${asOf}.`;
  const causes = timelines.map((timeline) => headers.get(timeline)?.cause);
  const beginnings = timelines.flatMap((timeline, at) => (timeline.number > 1 ? describeCause(timeline, causes[at]) : []));
  const gaps = gapsOf(timelines, headers);
  const table = (): string =>
    renderTable(
      HEADINGS,
      spans.flatMap((_, at) => rowsOf(spans, at, gaps)),
      [4, 5],
    ).trimEnd();
  const result = {
    simple: () =>
      spans.length === 0
        ? []
        : [table(), ...beginnings, ...describeDowntimes(spans), ...describeRetention(archive.catalog), ...(age ? [age] : [])],
    json: () => ({
      url: archive.bucket.url,
      revision: newest?.last,
      ageMs,
      isStale,
      timelines: timelines.map((one, at) => ({ ...jsonOf(one), cause: causes[at] })),
      retention: retentionJsonOf(archive.catalog),
      foreign,
    }),
  };
  await job.show(result);
  warnOfStrays(archive);
  for (const { firstMs, lastMs } of spans.flatMap(repeatedTimes)) {
    archive.warn(
      `The times from ${isoTime(firstMs)} to ${isoTime(lastMs)} were recorded twice, as after a jump of the clock. They may need --rev.`,
    );
  }
  const losses = timelines.flatMap((timeline) => timeline.losses);
  if (losses.length > 0) {
    const hint = "another copy of the archive; the revisions that are listed do not need the missing objects";
    throw new CliError(`the archive is incomplete: ${losses.join("; ")}`, { exitCode: EXIT.io, hint });
  }
  if (isStale && isAhead) {
    throw new CliError(`the archive is dated ${formatDuration(ageMs ?? 0)} in the future, so its age is not known`, {
      exitCode: EXIT.unhealthy,
      hint: "setting the clock of the archiver's machine, or of this one; then check that synod archive run is running",
    });
  }
  if (isStale) {
    const lack = newest === undefined ? "the archive has no finished base" : "nothing shows that the archive has caught up";
    const problem = ageMs === undefined ? lack : `the archive is stale: it is ${formatDuration(ageMs)} old`;
    throw new CliError(problem, { exitCode: EXIT.unhealthy, hint: "the log of synod archive run; start it if it does not run" });
  }
}

function describeDowntimes(spans: readonly Span[]): readonly string[] {
  const downtimes = spans.flatMap(downtimesOf);
  const last = downtimes.at(-1);
  if (last === undefined) {
    return [];
  }
  const allMs = downtimes.reduce((sum, { fromMs, untilMs }) => sum + untilMs - fromMs, 0);
  const often = downtimes.length === 1 ? "" : ` It is the last of ${downtimes.length} such times, ${formatDuration(allMs)} in all.`;
  return [`No archiver is known to have run from ${isoTime(last.fromMs)} to ${isoTime(last.untilMs)}, so that time needs --rev.${often}`];
}

function describeRetention(catalog: Catalog): readonly string[] {
  const { keepMs } = catalog;
  if (keepMs === undefined) {
    return ["The archive stores no --keep, so nothing expires until synod archive run gets that flag."];
  }
  const next = nextExpiry(catalog);
  const what = next?.before ? `timeline ${next.timeline} before revision ${next.before.last}` : `all of timeline ${next?.timeline}`;
  const kept = Number.isFinite(keepMs) ? keptTimelines(catalog) : [];
  return [
    `The archive keeps ${formatKeep(keepMs)}.${next ? ` Next to expire, not before ${isoTime(next.atMs)}: ${what}.` : ""}`,
    ...kept.map((name) => `The last state of timeline ${name} is kept until --end-timeline names it.`),
  ];
}

function retentionJsonOf(catalog: Catalog): object {
  const [{ keepMs }, next] = [catalog, nextExpiry(catalog)];
  return {
    keepMs: keepMs === Number.POSITIVE_INFINITY ? "forever" : keepMs,
    next: next && { timeline: next.timeline, beforeRevision: next.before?.last, notBefore: isoTime(next.atMs) },
    keptTimelines: keptTimelines(catalog),
  };
}

/** With a row for the gap before it. */
function rowsOf(spans: readonly Span[], at: number, gaps: readonly Gap[]): readonly (readonly string[])[] {
  const span = spans[at] as Span;
  const { timeline, first, last, firstMs, lastMs, bases } = span;
  const endMs = gaps.find(({ after }) => after.spans[0] === span)?.fromMs ?? Math.max(...spans.slice(0, at).map((one) => one.lastMs));
  const gap = [`(gap of ${formatDuration(firstMs - endMs)})`, "", isoTime(Math.max(0, endMs)), isoTime(firstMs)];
  const row = [timeline, `${first} to ${last}`, isoTime(firstMs), isoTime(lastMs), String(bases.length), formatBytes(span.bytes)];
  return at > 0 && firstMs > endMs ? [gap, row] : [row];
}

function jsonOf({ name, clusterId, spans, unfinished, losses }: Timeline): object {
  return {
    name,
    clusterId,
    spans: spans.map((span) => ({
      firstRevision: span.first,
      lastRevision: span.last,
      from: isoTime(span.firstMs),
      to: isoTime(span.lastMs),
      bases: span.bases.map(({ last, timeMs, bytes }) => ({ revision: last, time: isoTime(timeMs), bytes })),
      bytes: span.bytes,
      downtimes: downtimesOf(span).map(({ fromMs, untilMs }) => ({ from: isoTime(fromMs), to: isoTime(untilMs) })),
      repeatedTimes: repeatedTimes(span).map(({ firstMs, lastMs }) => ({ from: isoTime(firstMs), to: isoTime(lastMs) })),
    })),
    unfinishedBases: unfinished.length,
    losses,
  };
}
