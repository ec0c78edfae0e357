/** Reads a stretch of a timeline's log. It must never skip a revision, nor mix two histories. */
import type { Pair } from "../../core/kv/model.ts";
import type { Timeline } from "../format/catalog.ts";
import { beginDigest, endDigest, eventsIn, frameEvents, pairOf } from "../format/part.ts";
import { type ArchiveReader, Damage, type OpenPart } from "./reader.ts";

/** The revisions above `from`, up to `last`. */
export type Stretch = { readonly timeline: Timeline; readonly from: number; readonly last: number };

/** The log cannot be followed past `goodLast`. */
export class BrokenLog extends Damage {
  override readonly name = "BrokenLog";
  readonly goodLast: number;

  constructor(damage: Damage, goodLast: number) {
    super(damage.message, damage.cause);
    this.goodLast = goodLast;
  }
}

/**
 * Yields each write once, in order, with its part. Parts that overlap are all read: they must agree, and one stands in for another that
 * is damaged. Throws BrokenLog, after which nothing above its `goodLast` may be used.
 */
export async function* replay(archive: ArchiveReader, { timeline, from, last }: Stretch) {
  const parts = timeline.log.parts((part) => Math.max(part.first, from + 1) <= Math.min(part.last, last));
  const damaged: { readonly last: number; readonly damage: Damage }[] = [];
  let reached = from;
  let leading: OpenPart | undefined;
  for await (const [named, part] of archive.openParts(parts)) {
    if (named.first > reached + 1) {
      break;
    }
    if (part instanceof Damage) {
      damaged.push({ last: named.last, damage: part });
      continue;
    }
    if (leading !== undefined) {
      checkAgreement(leading, part, Math.min(reached, part.last));
    }
    if (Math.min(part.last, last) > reached) {
      yield { part, pairs: pairsOf(part, reached, last) };
      [leading, reached] = [part, Math.min(part.last, last)];
    }
  }
  if (reached < last) {
    const cause = damaged.find((one) => one.last > reached)?.damage;
    throw new BrokenLog(cause ?? new Damage(`the log of ${timeline.name} lacks revision ${reached + 1}`), reached);
  }
  for (const { damage } of damaged) {
    archive.warn(`${damage.message}. Other parts hold the same revisions.`);
  }
}

function* pairsOf(part: OpenPart, from: number, last: number): Generator<Pair, void> {
  for (const event of eventsIn(part)) {
    const pair = pairOf(event);
    if (pair.modRevision > from && pair.modRevision <= last) {
      yield pair;
    }
  }
}

/** Both parts know the digest at `revision`, which covers all history up to it. */
function checkAgreement(earlier: OpenPart, later: OpenPart, revision: number): void {
  if (digestAt(earlier, revision) !== digestAt(later, revision)) {
    const [ours, theirs] = [digestsOf(earlier), digestsOf(later)];
    const agreed = [...theirs].findLast(([at, digest]) => ours.get(at) === digest)?.[0] ?? later.first - 1;
    throw new BrokenLog(new Damage(`${earlier.name} and ${later.name} are of different histories`), agreed);
  }
}

function digestAt(part: OpenPart, revision: number): string | undefined {
  return revision === part.last ? part.header.after : revision < part.first ? part.header.before : digestsOf(part).get(revision);
}

/** By revision, from `first` - 1 on. */
function digestsOf(part: OpenPart): ReadonlyMap<number, string> {
  const digests = new Map([[part.first - 1, part.header.before]]);
  let revision = part.first;
  let hash = beginDigest(part.salt, part.header.before);
  for (const event of eventsIn(part)) {
    const { modRevision } = pairOf(event);
    if (modRevision !== revision) {
      const digest = endDigest(hash);
      digests.set(revision, digest);
      [revision, hash] = [modRevision, beginDigest(part.salt, digest)];
    }
    hash.update(frameEvents([event]));
  }
  return part.first > part.last ? digests : digests.set(revision, endDigest(hash));
}
