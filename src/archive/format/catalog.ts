/** What an archive holds, judged by its head and the names of its objects. Whether they are whole shows only when they are read. */
import { CliError, EXIT } from "#client";
import { MalformedBytes } from "../../base/bytes.js";
import { listAll } from "../bucket/bucket.js";
import type { Bucket, StoredObject } from "../bucket/open.js";
import { type Extent, HEAD, manifestName, parseName, parseTimeline, pieceName } from "./names.js";
import { checkObject, type HeadHeader, NewerFormat } from "./object.js";

export const NEWER_RELEASE = "the release of Synod that wrote the archive, or a later one";

export type Part = Extent & { readonly name: string; readonly bytes: number };

/** `objects` are those that exist. The manifest is the last, if there is one. */
export type Base = Extent & { readonly manifest: string; readonly objects: readonly string[]; readonly bytes: number };

/** Parts without a gap, which lead from revision `from` to `last`. They overlap where two archivers ran. */
export type Run = { readonly from: number; readonly last: number; readonly parts: readonly Part[] };

/** The revisions from `first` to `last` can be restored, and so can the times from `firstMs` to `lastMs`. */
export type Span = {
  readonly timeline: string;
  readonly first: number;
  readonly last: number;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly bases: readonly Base[];
  readonly parts: readonly Part[];
};

/** All lists ascend by revision. */
export type Timeline = {
  readonly name: string;
  readonly number: number;
  readonly clusterId: string;
  /** The highest revision that is known to have been archived. */
  readonly last: number;
  readonly bases: readonly Base[];
  /** Bases without a manifest: one is being written, or its archiver was killed. */
  readonly unfinished: readonly Base[];
  readonly parts: readonly Part[];
  readonly runs: readonly Run[];
  readonly spans: readonly Span[];
  /** A sentence for each object that is known to be missing. */
  readonly losses: readonly string[];
};

export type Catalog = {
  /** Undefined if it is missing or damaged. */
  readonly head: HeadHeader | undefined;
  /** Oldest first. One that only the head names is among them. */
  readonly timelines: readonly Timeline[];
  /** The names that no archiver writes. */
  readonly foreign: readonly string[];
};

type Found = { readonly parts: Part[]; readonly bases: Map<string, Base> };

/** Rejects with a `CliError` if the bucket fails, or if a later release wrote the head. */
export async function readCatalog(bucket: Bucket): Promise<Catalog> {
  // The head first, because it speaks of objects that were written before it.
  const head = await readHead(bucket);
  return catalogOf(await listAll(bucket, ""), head);
}

async function readHead(bucket: Bucket): Promise<HeadHeader | undefined> {
  const bytes = await bucket.get(HEAD);
  try {
    return bytes && checkObject(HEAD, "head", bytes).header;
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return undefined;
    }
    throw error instanceof NewerFormat
      ? new CliError(`${bucket.url} cannot be read: ${error.message}`, { exitCode: EXIT.io, hint: NEWER_RELEASE })
      : error;
  }
}

/** `objects` are sorted by name. */
export function catalogOf(objects: readonly StoredObject[], head?: HeadHeader): Catalog {
  const timelines = new Map<string, Found>(head === undefined ? [] : [[head.timeline, { parts: [], bases: new Map() }]]);
  const foreign: string[] = [];
  for (const { name, size } of objects.filter((object) => object.name !== HEAD)) {
    const parsed = parseName(name);
    if (parsed === undefined) {
      foreign.push(name);
      continue;
    }
    const { timeline, first, last, timeMs, writer } = parsed;
    const extent = { timeline, first, last, timeMs, writer };
    const found: Found = timelines.get(timeline) ?? { parts: [], bases: new Map() };
    timelines.set(timeline, found);
    if (parsed.kind === "part") {
      found.parts.push({ ...extent, name, bytes: size });
    } else {
      const manifest = manifestName(extent);
      const { objects: names = [], bytes = 0 } = found.bases.get(manifest) ?? {};
      found.bases.set(manifest, { ...extent, manifest, objects: [...names, name], bytes: bytes + size });
    }
  }
  const sorted = [...timelines].sort(([a], [b]) => (a < b ? -1 : 1));
  return { head, timelines: sorted.map(([name, found]) => timelineOf(name, found, head?.timeline === name ? head : undefined)), foreign };
}

function timelineOf(name: string, found: Found, head: HeadHeader | undefined): Timeline {
  const { parts } = found;
  const all = [...found.bases.values()].sort((a, b) => a.last - b.last || a.timeMs - b.timeMs);
  const bases = all.filter((base) => base.objects.includes(base.manifest));
  const runs = runsOf(parts);
  const spans = spansOf(bases.filter(hasPieces), runs, head);
  const last = Math.max(runs.at(-1)?.last ?? 0, spans.at(-1)?.last ?? 0, head?.revision ?? 0);
  const losses = bases.filter((base) => !hasPieces(base)).map((base) => `a piece of ${base.manifest} is missing`);
  if (head !== undefined && !bases.some((base) => base.last >= head.baseRevision)) {
    losses.push(`the base of ${name} at revision ${head.baseRevision} is missing`);
  }
  // What lies before the first base is no loss: retention is deleting it.
  let reached = bases.length === 0 ? last : Math.min(...bases.map((base) => base.first));
  for (const run of [...runs, { from: last, last }]) {
    if (run.from > reached) {
      losses.push(`the log of ${name} lacks ${run.from > reached + 1 ? `revisions ${reached + 1} to` : "revision"} ${run.from}`);
    }
    reached = Math.max(reached, run.last);
  }
  return { name, ...parseTimeline(name), last, bases, unfinished: all.filter((base) => !bases.includes(base)), parts, runs, spans, losses };
}

/** Only the manifest tells whether the last piece is there. */
function hasPieces(base: Base): boolean {
  return base.objects.length > 1 && base.objects.slice(0, -1).every((name, at) => name === pieceName(base, at + 1));
}

function runsOf(parts: readonly Part[]): readonly Run[] {
  const runs: { from: number; last: number; parts: Part[] }[] = [];
  for (const part of parts) {
    const run = runs.at(-1);
    if (run === undefined || part.first > run.last + 1) {
      runs.push({ from: part.first - 1, last: part.last, parts: [part] });
    } else {
      run.last = Math.max(run.last, part.last);
      run.parts.push(part);
    }
  }
  return runs;
}

function spansOf(bases: readonly Base[], runs: readonly Run[], head: HeadHeader | undefined): readonly Span[] {
  const spans = new Map<number, Span>();
  for (const base of bases) {
    const run = runs.find(({ from, last }) => from <= base.first && base.first <= last);
    const last = run?.last ?? base.first;
    const parts = run?.parts.filter((part) => part.last >= base.first) ?? [];
    const headMs = head !== undefined && head.revision <= last && head.revision >= base.last ? head.completeMs : 0;
    const lastMs = parts.reduce((latest, part) => Math.max(latest, part.timeMs), Math.max(base.timeMs, headMs));
    const span = spans.get(last) ?? { timeline: base.timeline, first: base.last, last, firstMs: base.timeMs, lastMs, bases: [], parts };
    if (last >= base.last) {
      spans.set(last, { ...span, lastMs: Math.max(span.lastMs, lastMs), bases: [...span.bases, base] });
    }
  }
  return [...spans.values()];
}

/**
 * The timeline that was written last, of those that have had a base. That is the one with the highest number, unless a second archiver
 * has gone on with an earlier one.
 */
export function newestTimeline({ head, timelines }: Catalog): Timeline | undefined {
  const highest = timelines.findLast(({ name, bases }) => bases.length > 0 || name === head?.timeline);
  const wentOn = head !== undefined && head.completeMs > (highest?.spans.at(-1)?.lastMs ?? Number.POSITIVE_INFINITY);
  return wentOn ? timelines.find(({ name }) => name === head.timeline) : highest;
}
