/**
 * Finds the revision that a span had when the archiver's clock showed a time. A clock that jumped has shown some times twice and others
 * never. Those are refused; the times before and after are not.
 */
import type { Span, Timeline } from "../format/catalog.ts";
import type { Era } from "../format/log-index.ts";
import type { Mark } from "../format/part.ts";
import { type ArchiveReader, Damage, type OpenPart, orDamage } from "./reader.ts";

/** Archivers that ran at once may contradict each other by this much, which is put down to the clocks of two machines. */
export const SKEW_MS_MAX = 60_000;

/** `revision` had arrived by the time. `parts` are those around it, whose marks go by the same clock. */
export type AtTime = { readonly revision: number; readonly parts: readonly OpenPart[]; readonly reads: readonly Mark[] };

/** With `damage`, the part that tells the time cannot be read, and `revision` is the last before it. */
type Answer = AtTime & { readonly era: Era; readonly damage?: Damage };

export function covers({ firstMs, lastMs }: Pick<Era, "firstMs" | "lastMs">, timeMs: number): boolean {
  return firstMs <= timeMs && timeMs <= lastMs;
}

/** The times that two eras share, of which one followed the other. */
export function repeatedTimes(span: Span): readonly Pick<Era, "firstMs" | "lastMs">[] {
  const repeated: Pick<Era, "firstMs" | "lastMs">[] = [];
  let open: readonly Era[] = [];
  for (const era of span.eras.filter(({ from, last }) => from < last).sort((a, b) => a.firstMs - b.firstMs)) {
    open = open.filter(({ lastMs }) => lastMs > era.firstMs);
    for (const { lastMs } of open.filter((other) => precedes(other, era) || precedes(era, other))) {
      repeated.push({ firstMs: era.firstMs, lastMs: Math.min(lastMs, era.lastMs) });
    }
    open = [...open, era];
  }
  return repeated;
}

/** Undefined if the clock was wrong around that time. */
export async function revisionAt(
  archive: ArchiveReader,
  timeline: Timeline,
  span: Span,
  timeMs: number,
): Promise<Omit<Answer, "era"> | undefined> {
  const ask = (era: Era): Promise<Answer> => askEra(archive, { timeline, span, era }, timeMs);
  const [nextEra] = span.eras.filter(({ firstMs }) => firstMs > timeMs).sort((a, b) => a.firstMs - b.firstMs);
  const next = nextEra && (await ask(nextEra));
  const found = await Promise.all(span.eras.filter((era) => covers(era, timeMs)).map(ask));
  // An era is dated by the end of its first part, which may tell of earlier times.
  if (next?.parts.some((part) => hasMarkBy(part, timeMs))) {
    found.push(next);
  }
  const whole = found.filter(({ damage }) => damage === undefined);
  // A damaged part matters unless another archiver ran at the same time.
  const isCovered = ({ era }: Answer): boolean => whole.some((other) => !precedes(era, other.era) && !precedes(other.era, era));
  const missed = (found.length > 0 ? found : [next]).find((one) => one?.damage !== undefined && !isCovered(one));
  return missed ?? (whole.length > 0 ? agreed(whole, timeMs) : await between(span, next, timeMs, ask));
}

/** All of `a` was written before `b` began. */
function precedes(a: Era, b: Era): boolean {
  return a.last <= b.from && a.from < b.last;
}

function hasMarkBy({ arrivals, reads }: OpenPart, timeMs: number): boolean {
  return [...arrivals, ...reads].some(([, ms]) => ms <= timeMs);
}

/** Reads the era's last part up to the time, and the one after it. */
async function askEra(
  archive: ArchiveReader,
  { timeline, span, era }: { timeline: Timeline; span: Span; era: Era },
  timeMs: number,
): Promise<Answer> {
  const [before, after] = await timeline.log.around(era, timeMs);
  const bases = span.bases.filter((base) => base.writer === era.writer && covers(era, base.timeMs) && base.timeMs <= timeMs);
  const floor = Math.max(before?.last ?? era.from, ...bases.map(({ last }) => last));
  const [early, late] = await Promise.all([before, after].map((part) => part && orDamage(archive.part(part))));
  if (late instanceof Damage) {
    return { era, revision: floor, parts: [], reads: [], damage: late };
  }
  const parts = [early, late].filter((part): part is OpenPart => part !== undefined && !(part instanceof Damage));
  const { head } = archive.catalog;
  const isOwnHead = head?.timeline === timeline.name && covers(era, head.completeMs) && (head.writer ?? era.writer) === era.writer;
  const reads = [...parts.flatMap((part) => part.reads), ...(isOwnHead ? [[head.revision, head.completeMs] as const] : [])];
  const revision = (late?.arrivals ?? []).reduce((highest, [at, ms]) => (ms <= timeMs ? Math.max(highest, at) : highest), floor);
  return { era, revision, parts, reads };
}

/** Undefined if the eras contradict each other. */
function agreed(answers: readonly Answer[], timeMs: number): AtTime | undefined {
  const contradicts = (a: Answer, b: Answer): boolean =>
    b.revision > a.revision &&
    (precedes(a.era, b.era) || a.reads.some(([revision, ms]) => revision < b.revision && ms > timeMs + SKEW_MS_MAX));
  if (answers.some((a) => answers.some((b) => contradicts(a, b)))) {
    return undefined;
  }
  // What the earlier clock read says nothing of the time when the later one showed the same.
  const latest = answers.filter((a) => !answers.some((b) => precedes(a.era, b.era)));
  return {
    revision: Math.max(...answers.map(({ revision }) => revision)),
    parts: answers.flatMap(({ parts }) => parts),
    reads: latest.flatMap(({ reads }) => reads),
  };
}

/** No archiver ran at the time. Undefined if the clock skipped it, or if the next era by the clock is not the next by revisions. */
async function between(span: Span, next: Answer | undefined, timeMs: number, ask: (era: Era) => Promise<Answer>) {
  const earlier = span.eras.filter(({ lastMs }) => lastMs < timeMs);
  const [last] = earlier.toSorted((a, b) => b.lastMs - a.lastMs);
  if (last === undefined || next === undefined || next.parts.some(({ header }) => header.clockStepMs !== undefined)) {
    return undefined;
  }
  // Of two archivers, the one that stopped last may have lagged.
  const revision = Math.max(...earlier.filter((era) => !precedes(last, era)).map((era) => era.last));
  if (next.era.from > revision || precedes(next.era, last)) {
    return undefined;
  }
  const sides = [await ask(last), next];
  return { revision, parts: sides.flatMap(({ parts }) => parts), reads: sides.flatMap(({ reads }) => reads) };
}
