/** What retention deletes next, and what it keeps until the operator names it. The times are the earliest possible. */
import { formatDuration } from "../../base/quantities.ts";
import { type Base, recordedMsOf } from "../format/bases.ts";
import type { Catalog } from "../format/catalog.ts";

/** All of a timeline that lies before a base, or without one the whole timeline. */
export type Expiry = { readonly timeline: string; readonly before?: Base; readonly atMs: number };

/** It follows "The archive keeps". */
export function formatKeep(keepMs: number): string {
  return keepMs > Number.MAX_SAFE_INTEGER ? "everything" : formatDuration(keepMs);
}

export function nextExpiry(catalog: Catalog): Expiry | undefined {
  const { head, timelines, expiring, keepMs = Number.POSITIVE_INFINITY } = catalog;
  // Age is counted only while an archiver runs.
  const pausedMs = (base: Base): number =>
    head?.totals ? head.completeMs - base.timeMs - (head.totals.recordedMs - recordedMsOf(base)) : 0;
  const dueMs = (base: Base): number => base.timeMs + Math.max(0, pausedMs(base)) + keepMs;
  const expiries = timelines.flatMap(({ name, bases, spans }, at): Expiry[] => {
    const replacedMs = Math.min(...timelines.slice(at + 1).flatMap((later) => later.bases.slice(0, 1).map(dueMs)));
    const wholeMs = Math.max(replacedMs, (spans.at(-1)?.lastMs ?? 0) + keepMs);
    return [
      ...bases.slice(1).flatMap((before) => (before.flaw === undefined ? { timeline: name, before, atMs: dueMs(before) } : [])),
      ...(expiring.includes(name) ? [{ timeline: name, atMs: wholeMs }] : []),
    ];
  });
  return expiries.filter(({ atMs }) => !Number.isNaN(new Date(atMs).getTime())).sort((a, b) => a.atMs - b.atMs)[0];
}

/** The timelines that have ended, and that the operator has not named. */
export function keptTimelines({ timelines, expiring }: Catalog): readonly string[] {
  const ended = timelines.filter((_, at) => timelines.slice(at + 1).some(({ bases }) => bases.length > 0));
  return ended.map(({ name }) => name).filter((name) => !expiring.includes(name));
}
