/** How fresh an archive is. The time in a part's name does not tell: an archiver that is far behind writes parts all the time. */
import { newestTimeline, type Timeline } from "../format/catalog.js";
import type { PartHeader } from "../format/object.js";
import { type ArchiveReader, Damage, orDamage } from "./reader.js";

/** The archive can restore all that was written before this time. Undefined if nothing tells of such a time. It needs no key. */
export async function completeMsOf(archive: ArchiveReader): Promise<number | undefined> {
  const timeline = newestTimeline(archive.catalog);
  const span = timeline?.spans.at(-1);
  if (timeline === undefined || span === undefined) {
    return undefined;
  }
  const { head } = archive.catalog;
  const ofHead = head?.timeline === timeline.name ? head.completeMs : 0;
  // The head may be a day old. An earlier release tells no better time than that of the last part.
  const last = await lastHeaderOf(archive, timeline);
  const ofLog = last === undefined || span.last < timeline.last ? 0 : (last.completeMs ?? span.lastMs);
  // A wrong clock leaves parts in the future for good, but the head is replaced once the clock is right again.
  const isAhead = ofHead > 0 && ofLog > (archive.options.nowMs ?? ofLog);
  return Math.max(ofHead, isAhead ? 0 : ofLog) || undefined;
}

/** Undefined if the last part is missing or damaged. */
export async function lastHeaderOf(archive: ArchiveReader, { log: { lastPart } }: Timeline): Promise<PartHeader | undefined> {
  const checked = lastPart && (await orDamage(archive.check(lastPart.name, "part")));
  return checked instanceof Damage ? undefined : checked?.header;
}
