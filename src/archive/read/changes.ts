/** Sums up each revision of the log, so that a person can find the one that did harm. */

import { hasPrefix } from "../../base/compare-bytes.ts";
import type { Pair } from "../../core/kv/model.ts";
import type { Timeline } from "../format/catalog.ts";
import type { ArchiveReader, OpenPart } from "./reader.ts";
import { BrokenLog, replay } from "./replay.ts";

export type ChangeFilter = { readonly prefix: Uint8Array; readonly sinceMs: number; readonly untilMs: number };

/** What one revision did under the prefix. It was written after `afterMs`, if that is known, and by `writtenMs`. */
export type Change = {
  readonly revision: number;
  readonly afterMs: number | undefined;
  readonly writtenMs: number;
  readonly puts: number;
  readonly deletes: number;
  /** What all of its keys begin with. */
  readonly prefix: Uint8Array;
};

/** Yields the revisions that may have been written between the two times, a part at a time, and each place where the log is broken. */
export async function* changesOf(archive: ArchiveReader, timeline: Timeline, filter: ChangeFilter) {
  // One part early, for the time that the next revision came after.
  const since = (await timeline.log.firstOf(({ lastMs }) => lastMs >= filter.sinceMs))?.first ?? timeline.last + 1;
  const early = await timeline.log.firstOf(({ first, last }) => first < since && last >= since - 1 && first <= last);
  let from = (early?.first ?? since) - 1;
  const onProgress = archive.progress("Reading the log");
  const start = from;
  const clock = { afterMs: undefined as number | undefined };
  while (from < timeline.last) {
    try {
      for await (const { part, pairs } of replay(archive, { timeline, from, last: timeline.last })) {
        from = part.last;
        const changes = timed(summed(pairs, filter.prefix), part, clock);
        yield changes.filter(({ afterMs, writtenMs }) => writtenMs >= filter.sinceMs && (afterMs ?? writtenMs) <= filter.untilMs);
        onProgress(from - start, timeline.last - start);
        if ((clock.afterMs ?? 0) > filter.untilMs) {
          return;
        }
      }
    } catch (error) {
      if (!(error instanceof BrokenLog)) {
        throw error;
      }
      const next = await timeline.log.firstOf(
        ({ last }) => last > from + 1,
        ({ first }) => first > from + 1,
      );
      from = next === undefined ? timeline.last : next.first - 1;
      yield error;
    }
  }
}

type Sum = { revision: number; puts: number; deletes: number; prefix: Uint8Array };

function summed(pairs: Iterable<Pair>, prefix: Uint8Array): readonly Sum[] {
  const sums: Sum[] = [];
  for (const { key, modRevision, version } of pairs) {
    if (!hasPrefix(key, prefix)) {
      continue;
    }
    if (sums.at(-1)?.revision !== modRevision) {
      sums.push({ revision: modRevision, puts: 0, deletes: 0, prefix: key });
    }
    const sum = sums.at(-1) as Sum;
    const shared = sum.prefix.findIndex((byte, at) => key[at] !== byte);
    sum.prefix = shared < 0 ? sum.prefix : sum.prefix.subarray(0, shared);
    sum[version === 0 ? "deletes" : "puts"]++;
  }
  return sums;
}

/** `clock` carries the time of the last read from one part to the next. */
function timed(sums: readonly Sum[], { arrivals, reads, timeMs }: OpenPart, clock: { afterMs: number | undefined }): readonly Change[] {
  const changes = sums.map((sum) => ({
    ...sum,
    afterMs: reads.findLast(([revision]) => revision < sum.revision)?.[1] ?? clock.afterMs,
    writtenMs: arrivals.find(([revision]) => revision >= sum.revision)?.[1] ?? timeMs,
  }));
  clock.afterMs = reads.at(-1)?.[1] ?? clock.afterMs;
  return changes;
}
