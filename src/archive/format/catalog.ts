/** What an archive holds, judged by its head, its manifests and its listing. Whether objects are whole shows only when they are read. */
import { CliError, EXIT } from "../../terminal/errors.ts";
import type { Bucket } from "../bucket/bucket.ts";
import { type Base, BaseList, type Manifests, recordedMsOf } from "./bases.ts";
import { type Era, LogIndex, logPages, partsIn, type Run } from "./log-index.ts";
import { expireName, HEAD, isTimeline, parseKeep, parseName, parseTimeline, rivalName } from "./names.ts";
import { type HeadHeader, NewerFormat, readIfWhole } from "./object.ts";

export const NEWER_RELEASE = "the release of Synod that wrote the archive, or a later one";

/** The revisions from `first` to `last` can be restored, and so can the times from `firstMs` to `lastMs`, unless a clock jumped. */
export type Span = {
  readonly timeline: string;
  readonly first: number;
  readonly last: number;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly bases: readonly Base[];
  readonly eras: readonly Era[];
  readonly bytes: number;
};

/** All lists ascend by revision. */
export type Timeline = {
  readonly name: string;
  readonly number: number;
  readonly clusterId: string;
  /** The highest revision that is known to have been archived. */
  readonly last: number;
  readonly bases: readonly Base[];
  readonly unfinished: readonly Base[];
  readonly log: LogIndex;
  readonly spans: readonly Span[];
  /** A sentence for each object that is known to be missing or damaged. */
  readonly losses: readonly string[];
};

export type Catalog = {
  /** Undefined if it is missing or damaged. */
  readonly head: HeadHeader | undefined;
  /** Oldest first. One that only the head names is among them. */
  readonly timelines: readonly Timeline[];
  /** Undefined if the archive stores no --keep. */
  readonly keepMs: number | undefined;
  /** The timelines whose last state the operator has let expire. */
  readonly expiring: readonly string[];
  /** The names that no archiver writes. */
  readonly foreign: readonly string[];
};

/** Lists the whole archive. Rejects with a `CliError` if the bucket fails, or if a later release wrote the head. */
export async function readCatalog(bucket: Bucket): Promise<Catalog> {
  // The head first, because it speaks of objects that were written before it.
  const head = await readHead(bucket);
  const found = new Map<string, { readonly bases: BaseList; readonly log: LogIndex }>();
  const open = (name: string) => found.get(name) ?? { bases: new BaseList(), log: new LogIndex(bucket, name) };
  const others: string[] = [];
  for await (const page of bucket.pages("")) {
    for (const { name, size } of page) {
      const parsed = parseName(name);
      if (parsed !== undefined) {
        found.set(parsed.timeline, open(parsed.timeline));
      } else {
        others.push(name);
      }
      if (parsed !== undefined && parsed.kind !== "part") {
        open(parsed.timeline).bases.add(parsed, size);
      }
    }
    const parts = partsIn(page);
    for (const timeline of new Set(parts.map((part) => part.timeline))) {
      open(timeline).log.add(parts.filter((part) => part.timeline === timeline));
    }
  }
  const timelines: Timeline[] = [];
  for (const name of withHead([...found.keys()], head)) {
    const { bases, log } = open(name);
    timelines.push(timelineOf(name, await bases.read(bucket), log, head));
  }
  return {
    head,
    timelines,
    keepMs: others.flatMap((name) => parseKeep(name) ?? []).at(-1)?.keepMs,
    expiring: timelines.flatMap(({ name }) => (others.includes(expireName(name)) ? name : [])),
    foreign: others.filter(isForeign),
  };
}

function isForeign(name: string): boolean {
  const [folder = ""] = name.split("/");
  return ![HEAD, rivalName(folder), expireName(folder)].includes(name) && parseKeep(name) === undefined;
}

/** The names of all timelines, oldest first. */
export async function listTimelines(bucket: Bucket, head?: HeadHeader): Promise<readonly string[]> {
  return withHead((await bucket.folders()).filter(isTimeline), head);
}

export type TailOptions = { readonly head?: HeadHeader | undefined; readonly manifests?: Manifests; readonly isWhole?: boolean };

/** Oldest first, finished or not. */
export async function readBases(bucket: Bucket, timeline: string, manifests?: Manifests): Promise<readonly Base[]> {
  const list = new BaseList();
  for await (const page of bucket.pages(`${timeline}/base/`)) {
    for (const { name, size } of page) {
      const parsed = parseName(name);
      if (parsed !== undefined) {
        list.add(parsed, size);
      }
    }
  }
  return await list.read(bucket, manifests);
}

/** All bases of a timeline, and its log from the newest of them on, unless `isWhole`. Only its last span counts, and not its losses. */
export async function readTail(bucket: Bucket, name: string, { head, manifests, isWhole = false }: TailOptions = {}): Promise<Timeline> {
  const bases = await readBases(bucket, name, manifests);
  const from = isWhole ? undefined : bases.findLast(({ header }) => header !== undefined)?.header?.partBefore;
  const log = new LogIndex(bucket, name);
  for await (const page of logPages(bucket, name, from)) {
    log.add(partsIn(page));
  }
  return timelineOf(name, bases, log, head);
}

/** Rejects with a `CliError` if a later release wrote it. */
export async function readHead(bucket: Bucket): Promise<HeadHeader | undefined> {
  try {
    return (await readIfWhole(bucket, HEAD, "head"))?.header;
  } catch (error) {
    throw error instanceof NewerFormat
      ? new CliError(`${bucket.url} cannot be read: ${error.message}`, { exitCode: EXIT.io, hint: NEWER_RELEASE })
      : error;
  }
}

/** A head that cannot be replaced outlives its timeline, which retention deletes once a later one has taken over. */
function withHead(names: readonly string[], head: HeadHeader | undefined): readonly string[] {
  const isExpired = head === undefined || (names[0] ?? "") > head.timeline;
  return [...new Set([...names, ...(isExpired ? [] : [head.timeline])])].sort();
}

function timelineOf(name: string, all: readonly Base[], log: LogIndex, anyHead: HeadHeader | undefined): Timeline {
  const head = anyHead?.timeline === name ? anyHead : undefined;
  const bases = all.filter(({ isFinished }) => isFinished);
  const spans = spansOf(
    bases.filter(({ flaw }) => flaw === undefined),
    log.runs,
    head,
  );
  const last = Math.max(log.lastPart?.last ?? 0, spans.at(-1)?.last ?? 0, head?.revision ?? 0);
  const losses = bases.flatMap(({ flaw }) => flaw ?? []);
  if (head !== undefined && !bases.some((base) => base.last >= head.baseRevision)) {
    losses.push(`the base of ${name} at revision ${head.baseRevision} is missing`);
  }
  // What lies before the first base is no loss: retention is deleting it.
  let reached = bases.length === 0 ? last : Math.min(...bases.map((base) => base.first));
  for (const run of [...log.runs, { from: last, last }]) {
    if (run.from > reached) {
      losses.push(`the log of ${name} lacks ${run.from > reached + 1 ? `revisions ${reached + 1} to` : "revision"} ${run.from}`);
    }
    reached = Math.max(reached, run.last);
  }
  return { name, ...parseTimeline(name), last, bases, unfinished: all.filter(({ isFinished }) => !isFinished), log, spans, losses };
}

function spansOf(bases: readonly Base[], runs: readonly Run[], head: HeadHeader | undefined): readonly Span[] {
  const groups = new Map<number, { readonly run: Run | undefined; readonly bases: [Base, ...Base[]] }>();
  for (const base of bases) {
    const run = runs.find(({ from, last }) => from <= base.first && base.first <= last);
    const last = run?.last ?? base.first;
    if (last >= base.last && groups.get(last)?.bases.push(base) === undefined) {
      groups.set(last, { run, bases: [base] });
    }
  }
  return [...groups].map(([last, group]) => {
    const [{ timeline, last: first, timeMs: firstMs }] = group.bases;
    let eras = group.run?.eras ?? [];
    for (const base of group.bases) {
      eras = withSight(eras, base.writer, base.last, base.timeMs);
    }
    if (head !== undefined && first <= head.revision && head.revision <= last) {
      const writer = head.writer ?? eras.findLast((era) => era.last >= head.revision)?.writer ?? "";
      eras = withSight(eras, writer, head.revision, head.completeMs);
    }
    const lastMs = eras.reduce((latest, era) => (era.last === last ? Math.max(latest, era.lastMs) : latest), 0);
    const bytes = group.bases.reduce((sum, base) => sum + base.bytes, group.run?.bytes ?? 0);
    return { timeline, first, last, firstMs, lastMs, bases: group.bases, eras: eras.filter((era) => era.last >= first), bytes };
  });
}

/** Adds that `writer` saw `revision` at a time, which may lie before or after its parts. */
function withSight(eras: readonly Era[], writer: string, revision: number, timeMs: number): readonly Era[] {
  const at = eras.findLastIndex((one) => one.writer === writer && one.from <= revision);
  const era = eras[at];
  if (era === undefined) {
    return [...eras, { writer, from: revision, last: revision, firstMs: timeMs, lastMs: timeMs }];
  }
  const last = Math.max(era.last, revision);
  return eras.with(at, { ...era, last, firstMs: Math.min(era.firstMs, timeMs), lastMs: Math.max(era.lastMs, timeMs) });
}

/**
 * The timeline that was written last, of those that have had a base. That is the one with the highest number, unless a second archiver
 * has gone on with an earlier one.
 */
export function newestTimeline({ head, timelines }: Catalog): Timeline | undefined {
  const highest = timelines.findLast(({ name, bases }) => bases.length > 0 || name === head?.timeline);
  const span = highest?.spans.at(-1);
  const isLater = (base: Base): boolean => recordedMsOf(base) > (head?.totals?.recordedMs ?? Number.POSITIVE_INFINITY);
  const wentOn = head !== undefined && span !== undefined && head.completeMs > span.lastMs && !span.bases.some(isLater);
  return (wentOn ? timelines.find(({ name }) => name === head.timeline) : undefined) ?? highest;
}
