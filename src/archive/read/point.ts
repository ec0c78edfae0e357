/** Finds the revision and the timeline that a user means. In doubt it refuses. */
import { badArgument, CliError, EXIT } from "#client";
import { formatDuration } from "../../base/quantities.js";
import { newestTimeline, type Part, type Span, type Timeline } from "../format/catalog.js";
import type { Mark, Marks } from "../format/part.js";
import { type ArchiveReader, Damage, orDamage } from "./reader.js";
import { hashOfKeys, type Place, readState } from "./state.js";

/** An archiver leaves a trace this often, even of an idle cluster. */
const ALIVE_MS = 11 * 60_000;
/** Times that contradict each other by less than this are put down to the clocks of two machines. */
const SKEW_MS_MAX = 60_000;
export const NO_HEAD = "The archive's head is missing or damaged, so it is not known whether its newest objects are all there.";
const SEE_LIST = "synod archive list shows what can be restored";

/** Without `revision` and `timeMs`, the newest revision. `timeline` is a name, or the number that it begins with. */
export type Wanted = { readonly revision?: number; readonly timeMs?: number; readonly timeline?: string | undefined };

/** Times are the archiver's. */
export type Point = Place & {
  readonly clusterId: string;
  /** The revision had been written by this time. */
  readonly writtenMs: number;
  /** Every later revision was written after this time, if one is known. */
  readonly completeMs: number | undefined;
  /** The time that was asked for. */
  readonly askedMs: number | undefined;
};

export function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}

/** Rejects with a `CliError` that names the nearest revision that can be restored. */
export async function resolvePoint(archive: ArchiveReader, wanted: Wanted): Promise<Point> {
  const timelines = timelinesNamed(archive, wanted.timeline);
  const { timeMs, revision } = wanted;
  const place =
    timeMs !== undefined
      ? await placeAt(archive, timelines, timeMs)
      : revision !== undefined
        ? await placeOf(archive, timelines, revision)
        : newestPlace(archive, timelines);
  for (const loss of place.timeline.losses) {
    archive.warn(`The archive is incomplete: ${loss}.`);
  }
  const point = { ...place, clusterId: place.timeline.clusterId, askedMs: timeMs, ...(await timesOf(archive, place, timeMs)) };
  if (timeMs !== undefined && (await isOutOfOrder(archive, point))) {
    throw new CliError(`the archiver's clock was wrong, so it is not known which revision the cluster had at ${isoTime(timeMs)}`, {
      exitCode: EXIT.io,
      hint: "--rev in place of --at\nsynod archive changes, without --since and --until, shows the revisions",
    });
  }
  return point;
}

/** Two sentences: the revision, and how well its time is known. */
export function describePoint({ revision, clusterId, writtenMs, completeMs, askedMs }: Point): string {
  const what = `Revision ${revision} of cluster ${clusterId}, written by ${isoTime(writtenMs)}.`;
  if (askedMs === undefined) {
    return completeMs === undefined ? what : `${what}\nIt has every write made before ${isoTime(completeMs)}.`;
  }
  if (completeMs !== undefined && completeMs >= askedMs) {
    return `${what}\nIt is exactly the state at ${isoTime(askedMs)}.`;
  }
  const doubt = completeMs === undefined ? "earlier ones" : `those of the ${formatDuration(askedMs - completeMs)} before`;
  return `${what}\nIt has no write made after ${isoTime(askedMs)}, and may lack ${doubt}.`;
}

/** All timelines, or those that `name` stands for. */
export function timelinesNamed({ catalog }: ArchiveReader, name: string | undefined): readonly Timeline[] {
  const named = catalog.timelines.filter((one) => name === undefined || one.name === name || one.number === Number(name));
  if (named.length === 0) {
    throw badArgument(`the archive has no timeline ${name}`, `--timeline ${catalog.timelines.at(-1)?.name}\n${SEE_LIST}`);
  }
  return named;
}

function newestPlace(archive: ArchiveReader, timelines: readonly Timeline[]): Place {
  const { head } = archive.catalog;
  const newest = newestTimeline(archive.catalog);
  const timeline = newest !== undefined && timelines.includes(newest) ? newest : (timelines.at(-1) as Timeline);
  const span = timeline.spans.at(-1);
  if (span === undefined || span.last < timeline.last) {
    throw lossIn(archive, timeline, timeline.last);
  }
  const sinceMs = Math.max(span.firstMs, span.lastMs - ALIVE_MS);
  checkOneCluster(
    timelines.filter((one) => one === timeline || one.spans.some(({ lastMs }) => lastMs > sinceMs)),
    "lately",
  );
  if (head === undefined) {
    archive.warn(NO_HEAD);
  }
  for (const { name } of timelines.filter((one) => one.number > timeline.number && one.bases.length === 0)) {
    archive.warn(`The later timeline ${name} has no finished base, so nothing of it can be restored.`);
  }
  return { timeline, revision: span.last };
}

/** After a cluster was restored, its revisions may be used again for other writes. */
async function placeOf(archive: ArchiveReader, timelines: readonly Timeline[], revision: number): Promise<Place> {
  const firstOf = ({ bases, parts }: Timeline): number => Math.min(bases[0]?.last ?? Number.POSITIVE_INFINITY, parts[0]?.first ?? 2 ** 53);
  const holders = timelines.filter((one) => firstOf(one) <= revision && revision <= one.last);
  const restoring = holders.filter(({ spans }) => spans.some(({ first, last }) => first <= revision && revision <= last));
  const timeline = restoring.at(-1);
  if (timeline === undefined) {
    const lossy = holders.findLast(({ losses }) => losses.length > 0);
    throw lossy === undefined
      ? outside(archive, timelines, `revision ${revision}`, (span) => span.last < revision)
      : lossIn(archive, lossy, revision);
  }
  // The log of a timeline may begin before its first base, with revisions that an earlier timeline holds by right.
  const isLost = (one: Timeline): boolean => one.losses.length > 0 || (one.bases.length === 0 && one.number !== timeline.number);
  const rivals = holders.filter((one) => restoring.includes(one) || isLost(one));
  // A cluster that went back may have used the revision again before its archiver began.
  const later = timelines.filter(({ number }) => number > timeline.number);
  const rewound = later.filter(({ bases: [base] }) => base !== undefined && revision < base.last && base.last < timeline.last);
  if (rewound.length > 0) {
    throw ambiguous(`the cluster went back, and may have used revision ${revision} again; only its first use is archived`, [timeline]);
  }
  if (rivals.length > 1 && (rivals.length > restoring.length || !(await haveSameKeys(archive, rivals, revision)))) {
    throw ambiguous(`revision ${revision} is in ${rivals.length} timelines, and not known to be the same in them`, rivals);
  }
  if (later.length > 0) {
    archive.warn(`Revision ${revision} is taken from ${timeline.name}, which is not the newest timeline.`);
  }
  return { timeline, revision };
}

async function haveSameKeys(archive: ArchiveReader, timelines: readonly Timeline[], revision: number): Promise<boolean> {
  const hashes = new Set<string>();
  for (const timeline of timelines) {
    hashes.add(hashOfKeys(await readState(archive, { timeline, revision })));
  }
  return hashes.size === 1;
}

async function placeAt(archive: ArchiveReader, timelines: readonly Timeline[], timeMs: number): Promise<Place> {
  const spanIn = ({ spans }: Timeline) => spans.findLast(({ firstMs, lastMs }) => firstMs <= timeMs && timeMs <= lastMs);
  const holders = timelines.filter((one) => spanIn(one) !== undefined);
  const timeline = holders.at(-1);
  const span = timeline && spanIn(timeline);
  if (timeline === undefined || span === undefined) {
    throw outside(archive, timelines, isoTime(timeMs), ({ lastMs }) => lastMs < timeMs);
  }
  checkOneCluster(holders, `at ${isoTime(timeMs)}`);
  const named = [...span.bases, ...span.parts].filter((one) => one.timeMs <= timeMs);
  const floor = named.reduce((highest, { last }) => Math.max(highest, last), span.first);
  const next = await marksOf(archive, holding(span.parts, floor + 1));
  if (next instanceof Damage) {
    // The state before it may need that part too, and then names an earlier revision.
    await readState(archive, { timeline, revision: floor });
    throw archive.refusal(next, timeline, floor);
  }
  return { timeline, revision: next.arrivals.reduce((highest, [at, ms]) => (ms <= timeMs ? Math.max(highest, at) : highest), floor) };
}

async function timesOf(archive: ArchiveReader, { timeline, revision }: Place, askedMs: number | undefined) {
  const { head } = archive.catalog;
  const idle = timeline.parts.filter(({ first, last }) => last === revision && first > last);
  const nearIdle = askedMs === undefined ? undefined : idle.find(({ timeMs }) => timeMs >= askedMs);
  const marks: Marks[] = [];
  for (const part of new Set([...holding(timeline.parts, revision), ...holding(timeline.parts, revision + 1), nearIdle ?? idle.at(-1)])) {
    // If the state needs a part that is damaged, reading the state will say so.
    const found = part && (await orDamage(archive.part(part)));
    marks.push(...(found === undefined || found instanceof Damage ? [] : [found]));
  }
  const named = [...timeline.bases, ...timeline.parts].map(({ last, timeMs }): Mark => [last, timeMs]);
  const arrivals = [...named, ...marks.flatMap((one) => one.arrivals)].filter(([at]) => at >= revision);
  const ofHead: readonly Mark[] = head?.timeline === timeline.name ? [[head.revision, head.completeMs]] : [];
  const reads = [...ofHead, ...marks.flatMap((one) => one.reads)].filter(([at, ms]) => at <= revision && ms > 0);
  return {
    writtenMs: arrivals.reduce((earliest, [, ms]) => Math.min(earliest, ms), Number.POSITIVE_INFINITY),
    completeMs: reads.length === 0 ? undefined : reads.reduce((latest, [, ms]) => Math.max(latest, ms), 0),
  };
}

/**
 * Whether the cluster was read at one revision long after a later one had arrived. A late part alone shows nothing: a second archiver may
 * have lagged. Its reads are true however late it writes them.
 */
async function isOutOfOrder(archive: ArchiveReader, { timeline, revision, writtenMs, completeMs = 0 }: Point): Promise<boolean> {
  const isLate = (ms: number): boolean => ms > writtenMs + SKEW_MS_MAX;
  for (const part of timeline.parts.filter(({ last, timeMs }) => last < revision && isLate(timeMs))) {
    const found = await orDamage(archive.part(part));
    if (!(found instanceof Damage) && found.reads.some(([, ms]) => isLate(ms))) {
      return true;
    }
  }
  return timeline.parts.some(({ last, timeMs }) => last > revision && completeMs > timeMs + SKEW_MS_MAX);
}

function holding(parts: readonly Part[], revision: number): readonly Part[] {
  return parts.filter(({ first, last }) => first <= revision && revision <= last);
}

/** `Damage` if all of `parts` have some. */
async function marksOf(archive: ArchiveReader, parts: readonly Part[]): Promise<Pick<Marks, "arrivals"> | Damage> {
  const read = await Promise.all(parts.map((part) => orDamage(archive.part(part))));
  const whole = read.flatMap((one) => (one instanceof Damage ? [] : [one]));
  return whole.length === 0 && read[0] instanceof Damage ? read[0] : { arrivals: whole.flatMap((one) => one.arrivals) };
}

function checkOneCluster(timelines: readonly Timeline[], when: string): void {
  if (new Set(timelines.map(({ clusterId }) => clusterId)).size > 1) {
    throw ambiguous(`more than one cluster was recorded into this archive ${when}`, timelines);
  }
}

function ambiguous(problem: string, timelines: readonly Timeline[]): CliError {
  const choices = timelines.map(({ name }) => `--timeline ${name}`);
  return badArgument(problem, `${choices.join("\nor ")}\n${SEE_LIST}`);
}

function lossIn(archive: ArchiveReader, timeline: Timeline, revision: number): CliError {
  const loss = timeline.losses.join("; ") || `${timeline.name} has no finished base`;
  return archive.refusal(new Damage(loss), timeline, revision);
}

/** The error for a time or a revision that no span holds. */
function outside(archive: ArchiveReader, timelines: readonly Timeline[], what: string, isBefore: (span: Span) => boolean): CliError {
  const spans = timelines.flatMap((one) => one.spans);
  const before = spans.findLast(isBefore);
  const after = spans.find((span) => !isBefore(span));
  const where = before === undefined ? "before all that can be restored" : after ? "in a gap of the archive" : "after the archive's end";
  const sentences = [
    spans.length === 0 ? "nothing in the archive can be restored" : `${what} is ${where}`,
    before && `The last good revision is ${before.last}, as of ${isoTime(before.lastMs)}`,
    after && `The ${before ? "next" : "first"} good revision is ${after.first}, as of ${isoTime(after.firstMs)}`,
  ];
  const choices = [before && archive.flagsFor(before.last, before.timeline), after && archive.flagsFor(after.first, after.timeline)];
  const hint = [...choices.filter((one) => one !== undefined).map((one, at) => (at === 0 ? one : `or ${one}`)), SEE_LIST].join("\n");
  return new CliError(sentences.filter((one) => one !== undefined).join(". "), { exitCode: EXIT.io, hint });
}
