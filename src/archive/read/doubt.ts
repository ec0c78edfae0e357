/** Whether the state that was found for a time may lack earlier writes of some keys, because the archiver was down or behind then. */

import { hasPrefix } from "../../base/compare-bytes.ts";
import type { Span } from "../format/catalog.ts";
import { covers } from "./clock.ts";
import { DOUBT_MS_MAX } from "./gaps.ts";
import { type Point, resolvePoint } from "./point.ts";
import type { ArchiveReader } from "./reader.ts";
import { BrokenLog, replay } from "./replay.ts";

/** A revision after the point that may have written under the prefix. Without `writtenMs`, the archive lacks it. */
type NextWrite = { readonly revision: number; readonly writtenMs?: number | undefined };

/**
 * For how long before the time that was asked for `point` may lack writes under `prefix`. It is 0 if the point is as exact as a running
 * archiver makes it, and infinite if nothing tells.
 */
export async function doubtMsOf(archive: ArchiveReader, point: Point, prefix: Uint8Array): Promise<number> {
  const { timeline, askedMs, completeMs = Number.NEGATIVE_INFINITY } = point;
  const span = timeline.spans.find(({ last }) => last >= point.revision);
  if (askedMs === undefined || completeMs >= askedMs || span === undefined) {
    return 0;
  }
  const next = await nextWriteOf(archive, { ...point, askedMs, span }, prefix);
  if (next === undefined) {
    return 0;
  }
  const before = await resolvePoint(archive, { revision: next.revision - 1, timeline: timeline.name });
  const afterMs = Math.max(completeMs, before.completeMs ?? completeMs);
  const wasRecording = span.eras.some((era) => covers(era, askedMs)) && (next.writtenMs ?? askedMs) - afterMs <= DOUBT_MS_MAX;
  return wasRecording ? 0 : Math.max(0, askedMs - afterMs);
}

/** Undefined if a read shows that the next write under the prefix came after `askedMs`. */
async function nextWriteOf(
  archive: ArchiveReader,
  { timeline, revision: from, askedMs, span }: Point & { readonly askedMs: number; readonly span: Span },
  prefix: Uint8Array,
): Promise<NextWrite | undefined> {
  try {
    for await (const { part, pairs } of replay(archive, { timeline, from, last: span.last })) {
      const lastByThen = part.reads.find(([at, ms]) => at > from && ms >= askedMs)?.[0];
      for (const { key, modRevision: revision } of pairs) {
        if (revision <= (lastByThen ?? part.last) && hasPrefix(key, prefix)) {
          return { revision, writtenMs: part.arrivals.find(([at]) => at >= revision)?.[1] };
        }
      }
      if (lastByThen !== undefined) {
        return undefined;
      }
    }
  } catch (error) {
    if (!(error instanceof BrokenLog)) {
      throw error;
    }
    return { revision: Math.max(from, error.goodLast) + 1 };
  }
  return { revision: span.last + 1 };
}
