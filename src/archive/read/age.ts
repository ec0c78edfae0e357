/** How fresh an archive is. The time in a part's name does not tell: an archiver that is far behind writes parts all the time. */
import { newestTimeline, type Timeline } from "../format/catalog.ts";
import type { PartHeader } from "../format/object.ts";
import { type ArchiveReader, Damage, orDamage } from "./reader.ts";

/** The header of each timeline's last part. Undefined if that part is missing or damaged. */
export type LastHeaders = ReadonlyMap<Timeline, PartHeader | undefined>;

/** The archive can restore all that was written before this time. Undefined if nothing tells of such a time. */
export function completeMsOf(archive: ArchiveReader, headers: LastHeaders): number | undefined {
  const timeline = newestTimeline(archive.catalog);
  const span = timeline?.spans.at(-1);
  if (timeline === undefined || span === undefined) {
    return undefined;
  }
  const { head } = archive.catalog;
  const ofHead = head?.timeline === timeline.name ? head.completeMs : 0;
  // The head may be a day old. An earlier release tells no better time than that of the last part.
  const last = headers.get(timeline);
  const ofLog = last === undefined || span.last < timeline.last ? 0 : (last.completeMs ?? span.lastMs);
  // A wrong clock leaves parts in the future for good, but the head is replaced once the clock is right again.
  const isAhead = ofHead > 0 && ofLog > (archive.options.nowMs ?? ofLog);
  return Math.max(ofHead, isAhead ? 0 : ofLog) || undefined;
}

/** It needs no key. */
export async function readLastHeaders(archive: ArchiveReader): Promise<LastHeaders> {
  const entries = archive.catalog.timelines.map(async (timeline) => {
    const { lastPart } = timeline.log;
    const checked = lastPart && (await orDamage(archive.check(lastPart.name, "part")));
    return [timeline, checked instanceof Damage ? undefined : checked?.header] as const;
  });
  return new Map(await Promise.all(entries));
}
