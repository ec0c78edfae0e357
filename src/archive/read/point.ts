/** Finds the revision and the timeline that a user means. In doubt it refuses. */

import { formatDuration } from "../../base/quantities.ts";
import { badArgument, CliError, EXIT } from "../../terminal/errors.ts";
import { newestTimeline, type Span, type Timeline } from "../format/catalog.ts";
import { CAUSES } from "../format/causes.ts";
import type { Part } from "../format/log-index.ts";
import { namesTimeline } from "../format/names.ts";
import type { Cause, UsersMark } from "../format/object.ts";
import type { Mark } from "../format/part.ts";
import { type AtTime, covers, revisionAt } from "./clock.ts";
import { type ArchiveReader, Damage, type OpenPart, orDamage } from "./reader.ts";
import { hashOfKeys, type Place, readState } from "./state.ts";

/** An archiver leaves a trace this often, even of an idle cluster. */
const ALIVE_MS = 11 * 60_000;
/** Each restart on an idle cluster is one more writer, and the last ones know all that the others did. */
const IDLE_WRITERS_MAX = 8;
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
  /** Why the timeline began, if the archive tells. */
  readonly cause: Cause | undefined;
  /** What the parts around it tell of users. */
  readonly users: readonly UsersMark[];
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
      : await withParts(archive, revision !== undefined ? await placeOf(archive, timelines, revision) : newestPlace(archive, timelines));
  const { timeline, parts } = place;
  for (const loss of timeline.losses) {
    archive.warn(`The archive is incomplete: ${loss}.`);
  }
  const upToPlace = (marks: readonly Mark[]): readonly Mark[] => marks.filter(([at, ms]) => at <= place.revision && ms > 0);
  // The parts of an archiver that catches up have no read, but their headers tell of the last one before them.
  const earlierReads = parts.map(
    ({ last, timeMs: partMs, header: { completeMs = 0 } }): Mark => [last, completeMs < partMs ? completeMs : 0],
  );
  const ownReads = upToPlace(place.reads);
  const reads = ownReads.length > 0 ? ownReads : upToPlace(earlierReads);
  return {
    ...{ timeline, revision: place.revision, clusterId: timeline.clusterId, askedMs: timeMs },
    writtenMs: await arrivalOf(archive, place),
    completeMs: reads.length === 0 ? undefined : reads.reduce((latest, [, ms]) => Math.max(latest, ms), 0),
    cause: parts.find(({ header }) => header.cause !== undefined)?.header.cause,
    users: parts.flatMap(({ header }) => header.users ?? []),
  };
}

/** The revision, how well its time is known, and why its timeline began, unless that is the first. A sentence on each line. */
export function describePoint({ revision, clusterId, writtenMs, completeMs, askedMs, timeline, cause }: Point): string {
  const lines = [`Revision ${revision} of cluster ${clusterId}, written by ${isoTime(writtenMs)}.`];
  if (askedMs === undefined) {
    lines.push(...(completeMs === undefined ? [] : [`It has every write made before ${isoTime(completeMs)}.`]));
  } else if (completeMs !== undefined && completeMs >= askedMs) {
    lines.push(`It is exactly the state at ${isoTime(askedMs)}.`);
  } else {
    const doubt = completeMs === undefined ? "earlier ones" : `those of the ${formatDuration(askedMs - completeMs)} before`;
    lines.push(`It has no write made after ${isoTime(askedMs)}, and may lack ${doubt}.`);
  }
  return [...lines, ...(timeline.number > 1 ? [describeCause(timeline, cause)] : [])].join("\n");
}

export function describeCause({ name }: Timeline, cause: Cause | undefined): string {
  const why = cause && CAUSES[cause];
  return `Timeline ${name} began ${why ? `because ${why}` : "after a gap or a restore; it may have another history than the one before"}.`;
}

/** All timelines, or those that `name` stands for. */
export function timelinesNamed({ catalog }: ArchiveReader, name: string | undefined): readonly Timeline[] {
  const named = catalog.timelines.filter((one) => name === undefined || namesTimeline(name, one.name));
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
  const firstOf = ({ bases, log }: Timeline): number => Math.min(bases[0]?.last ?? Number.POSITIVE_INFINITY, log.first ?? 2 ** 53);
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
  if (
    rivals.length > 1 &&
    (rivals.length > restoring.length ||
      !(await haveSameKeys(
        archive,
        rivals.map((one) => ({ timeline: one, revision })),
      )))
  ) {
    throw ambiguous(`revision ${revision} is in ${rivals.length} timelines, and not known to be the same in them`, rivals);
  }
  if (later.length > 0) {
    archive.warn(`Revision ${revision} is taken from ${timeline.name}, which is not the newest timeline.`);
  }
  return { timeline, revision };
}

async function haveSameKeys(archive: ArchiveReader, places: readonly Place[]): Promise<boolean> {
  const hashes = new Set<string>();
  for (const place of places) {
    hashes.add(hashOfKeys(await readState(archive, place)));
  }
  return hashes.size === 1;
}

async function placeAt(archive: ArchiveReader, timelines: readonly Timeline[], timeMs: number): Promise<Place & AtTime> {
  const all = timelines.flatMap((timeline) => timeline.spans.map((span) => ({ timeline, span })));
  const recorded = all.filter(({ span }) => span.eras.some((era) => covers(era, timeMs)));
  const holders = recorded.length > 0 ? recorded : all.filter(({ span }) => covers(span, timeMs));
  const places: (Place & AtTime)[] = [];
  for (const { timeline, span } of holders) {
    const found = await revisionAt(archive, timeline, span, timeMs);
    if (found === undefined || places.at(-1)?.timeline === timeline) {
      throw new CliError(`the archiver's clock was wrong, so it is not known which revision the cluster had at ${isoTime(timeMs)}`, {
        exitCode: EXIT.io,
        hint: "--rev in place of --at\nsynod archive changes, without --since and --until, shows the revisions",
      });
    }
    if (found.damage !== undefined) {
      // The state before it may need that part too, and then names an earlier revision.
      await readState(archive, { timeline, revision: found.revision });
      throw archive.refusal(found.damage, timeline, found.revision);
    }
    // The log begins before the first base.
    places.push(...(found.revision >= span.first ? [{ ...found, timeline }] : []));
  }
  // Archivers that began at once have timelines with one number, and a write reaches one of them first.
  const place = places.toSorted((a, b) => a.timeline.number - b.timeline.number || a.revision - b.revision).at(-1);
  if (place === undefined) {
    throw outside(archive, timelines, isoTime(timeMs), ({ lastMs }) => lastMs < timeMs);
  }
  const rivals = places.map(({ timeline }) => timeline);
  checkOneCluster(rivals, `at ${isoTime(timeMs)}`);
  const catchesUp = ({ timeline: { number, spans }, revision }: Place): boolean =>
    number === place.timeline.number && spans.some(({ first, last }) => first <= revision && place.revision <= last);
  const compared = places.map((one) => (catchesUp(one) ? { ...one, revision: place.revision } : one));
  if (places.length > 1 && !(await haveSameKeys(archive, compared))) {
    throw ambiguous(`${places.length} timelines were recorded at ${isoTime(timeMs)}, and their keys differ`, rivals);
  }
  return place;
}

/** Adds the parts that hold the revision and the next, and each writer's last of the idle cluster between. One that is damaged tells nothing. */
async function withParts(archive: ArchiveReader, place: Place): Promise<Place & AtTime> {
  const { timeline, revision } = place;
  const { head } = archive.catalog;
  const [busy, idle] = [[] as Part[], new Map<string, Part>()];
  for await (const part of timeline.log.parts(({ first, last }) => first <= revision + 1 && revision <= last)) {
    if (part.first <= part.last) {
      busy.push(part);
    } else {
      idle.set(part.writer, part);
    }
  }
  const opened = await Promise.all([...busy, ...[...idle.values()].slice(-IDLE_WRITERS_MAX)].map((part) => orDamage(archive.part(part))));
  const parts = opened.filter((part): part is OpenPart => !(part instanceof Damage));
  const ofHead: readonly Mark[] = head?.timeline === timeline.name ? [[head.revision, head.completeMs]] : [];
  // A clock that was ahead has read the cluster at times that had not come when the next revision arrived, or have not come yet.
  const arrivals = parts.flatMap((part) => part.arrivals).filter(([at]) => at > revision);
  const limitMs = arrivals.reduce((earliest, [, ms]) => Math.min(earliest, ms), archive.options.nowMs ?? Number.POSITIVE_INFINITY);
  return { ...place, parts, reads: [...ofHead, ...parts.flatMap((part) => part.reads)].filter(([, ms]) => ms <= limitMs) };
}

/** The first time at which the archiver is known to have had the revision. */
async function arrivalOf(archive: ArchiveReader, { timeline, revision, parts }: Place & AtTime): Promise<number> {
  const holder = await timeline.log.firstOf(({ last }) => last >= revision);
  const opened = holder && (parts.find(({ name }) => name === holder.name) ?? (await orDamage(archive.part(holder))));
  const own = opened instanceof Damage ? undefined : opened?.arrivals.find(([at]) => at >= revision)?.[1];
  const base = timeline.bases.find(({ last }) => last >= revision);
  const times = [own ?? holder?.timeMs, base?.last === revision || holder === undefined ? base?.timeMs : undefined];
  return Math.min(...times.filter((ms) => ms !== undefined));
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
