/** Finds all that is wrong with an archive, before the day of the restore. */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import type { Base } from "../format/bases.ts";
import type { Timeline } from "../format/catalog.ts";
import { type ArchiveReader, Damage, orDamage } from "./reader.ts";
import { BrokenLog, replay } from "./replay.ts";
import { hashOfKeys, stateFrom } from "./state.ts";

export type Verdict = {
  /** A sentence for each. */
  readonly problems: Set<string>;
  /** The first one in the last timeline that has any: nothing is known against its revisions up to `goodLast`. */
  worst: { readonly damage: Damage; readonly timeline: Timeline; readonly goodLast: number } | undefined;
  objects: number;
  bytes: number;
  /** The bases that were found equal to the one before plus the log. */
  rebuilt: number;
  /** Some objects are encrypted and no key was given, so only their checksums were verified. */
  isLocked: boolean;
};

type Report = (damage: Damage, goodLast: number) => void;

/** Whether retention has deleted one of the bases since `archive` was opened. What is missing from it then is no damage. */
export async function hasExpiredSince({ bucket, catalog }: ArchiveReader): Promise<boolean> {
  for (const oldest of catalog.timelines.flatMap(({ bases }) => bases.slice(0, 1))) {
    if ((await bucket.get(oldest.manifest)) === undefined) {
      return true;
    }
  }
  return false;
}

/** Rejects with a `CliError` if the bucket fails, or if a key was given that does not fit. */
export async function verifyArchive(archive: ArchiveReader, timelines: readonly Timeline[]): Promise<Verdict> {
  const verdict: Verdict = { problems: new Set(), worst: undefined, objects: 0, bytes: 0, rebuilt: 0, isLocked: false };
  const all = timelines.flatMap(({ bases, log }) => [...bases, ...log.runs]).reduce((sum, { bytes }) => sum + bytes, 0);
  const onProgress = archive.progress("Verifying checksums");
  const count = (objects: number, bytes: number): void => {
    verdict.objects += objects;
    verdict.bytes += bytes;
    onProgress(verdict.bytes, all);
  };
  for (const timeline of timelines) {
    const report: Report = (damage, goodLast) => {
      verdict.problems.add(damage.message);
      if (verdict.worst?.timeline !== timeline || goodLast < verdict.worst.goodLast) {
        verdict.worst = { damage, timeline, goodLast };
      }
    };
    for (const loss of timeline.losses) {
      report(new Damage(loss), timeline.spans[0]?.last ?? 0);
    }
    if ((await checkObjects(archive, timeline, report, count)) && archive.options.decrypt === undefined) {
      verdict.isLocked = true;
    } else {
      verdict.rebuilt += await checkContents(archive, timeline, report);
    }
  }
  return verdict;
}

/** Checksums, names, and the digests where parts meet. Resolves to whether the timeline is encrypted. */
async function checkObjects(archive: ArchiveReader, timeline: Timeline, report: Report, count: (objects: number, bytes: number) => void) {
  let isEncrypted = false;
  for (const base of timeline.bases.filter(({ flaw }) => flaw === undefined)) {
    const checkPieces = async (): Promise<void> => {
      for await (const piece of archive.pieces(base)) {
        isEncrypted ||= piece.isEncrypted;
      }
    };
    const damage = await orDamage(checkPieces());
    if (damage !== undefined) {
      report(damage, base === timeline.bases[0] ? base.last - 1 : timeline.last);
    }
    count(base.pieces.size + 1, base.bytes);
  }
  const links = new Map<number, { readonly digest: string; readonly name: string }>();
  for await (const [{ name, first, last, bytes }, checked] of archive.checkParts(timeline.log.parts())) {
    count(1, bytes);
    // No later part meets these.
    for (const revision of [...links.keys()].filter((one) => one < first - 1)) {
      links.delete(revision);
    }
    if (checked instanceof Damage) {
      report(checked, first <= last ? first - 1 : timeline.last);
      continue;
    }
    isEncrypted ||= checked.isEncrypted;
    for (const [revision, digest] of [[first - 1, checked.header.before] as const, [last, checked.header.after] as const]) {
      const other = links.get(revision);
      if (other !== undefined && other.digest !== digest) {
        report(new Damage(`${other.name} and ${name} are of different histories`), first - 1);
      }
      links.set(revision, { digest, name });
    }
  }
  return isEncrypted;
}

/** Opens everything. Resolves to the number of bases that could be rebuilt. */
async function checkContents(archive: ArchiveReader, timeline: Timeline, report: Report): Promise<number> {
  const attempt = <T>(work: Promise<T>, goodLast: number): Promise<T | undefined> =>
    work.catch((error) => {
      if (!(error instanceof Damage)) {
        throw error;
      }
      report(error, error instanceof BrokenLog ? error.goodLast : goodLast);
      return undefined;
    });
  const hashFrom = async (base: Base, revision: number) =>
    hashOfKeys((await stateFrom(archive, base, { timeline, revision }, EMPTY_BYTES)).store);
  let rebuilt = 0;
  for (const { bases, last } of timeline.spans) {
    let before: Base | undefined;
    for (const base of bases) {
      const own = await attempt(hashFrom(base, base.last), before === undefined ? base.last - 1 : last);
      const expected = before && (await attempt(hashFrom(before, base.last), last));
      if (before !== undefined && own !== undefined && expected !== undefined) {
        rebuilt += Number(own === expected);
        if (own !== expected) {
          report(new Damage(`${base.manifest} differs from the base before it plus the log`), before.last);
        }
      }
      before = own === undefined ? before : base;
    }
    await attempt(readThrough(archive, timeline, bases.at(-1)?.last ?? last, last), last);
  }
  return rebuilt;
}

async function readThrough(archive: ArchiveReader, timeline: Timeline, from: number, last: number): Promise<void> {
  const onProgress = archive.progress("Reading the log");
  for await (const { part, pairs } of replay(archive, { timeline, from, last })) {
    while (pairs.next().done !== true) {
      // Each event must be readable.
    }
    onProgress(part.last - from, last - from);
  }
}
