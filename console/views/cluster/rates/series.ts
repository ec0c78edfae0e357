/**
 * Writes a second and their latency, from what all servers counted. It must never show a mean: one slow write among a thousand is what people
 * look for.
 */
import type { Gap, ObserveResponse, Piece } from "../../../../src/api/gen/recording_pb.ts";

const PIECE_MS = 250;
const US_A_MS = 1000;
const PIECES_A_SECOND = 4;
/** The last two minutes. */
export const SHOWN_PIECES = 480;
export const SHOWN_MS = SHOWN_PIECES * PIECE_MS;
/** The first bucket ends here, each next one at twice that. */
const FIRST_BUCKET_US = 64;
const HALF = 0.5;
const P99 = 0.99;
/** A gap must be longer than this many typical writes. Otherwise each write of a single client on slow disks would count as one. */
const GAP_WRITES = 4;
/** On a busy machine there are many. The longest are what clients felt; more marks would hide the lines. */
const PAUSES_MAX = 5;
/** A server times the end of a gap a moment after the answer that has ended it, so perhaps in the next piece. */
const GAP_END_LATE_MS = 10;

/** The figures beside the strips cover this time. In a shorter one, the rate of few writes would jump. */
export const RECENT_SECONDS = 5;
/** A server whose answers end earlier than this before the newest is taken for dead. */
const BEHIND_PIECES_MAX = 3 * PIECES_A_SECOND;

/** All answers of one server, joined. */
export type Told = {
  readonly pieces: readonly Piece[];
  readonly gaps: readonly Gap[];
  readonly newest: bigint;
  /** Since when a write has waited and none was answered, by the clock of the server; undefined where none waits. */
  readonly waitingSinceMs: number | undefined;
};

/** One quarter of a second of the whole cluster. */
export type Point = {
  readonly writes: number /** Undefined where nothing was written. */;
  readonly medianUs: number | undefined;
  readonly p99Us: number | undefined;
};
export type Period = { readonly fromMs: number; readonly endMs: number };

export type Series = {
  /** The oldest first; the last one ends at `endMs`. */
  readonly points: readonly Point[];
  readonly endMs: number;
  /** Times in which writes waited, and none was answered. An outage may have begun earlier, and ended later. */
  readonly pauses: readonly Period[];
};

/** Merges a server's newest answer into `kept`. */
export function added(kept: Told | undefined, { pieces, gaps, newest, waitingMs }: ObserveResponse): Told {
  const oldest = newest - BigInt(SHOWN_PIECES);
  const oldestMs = Number(oldest) * PIECE_MS;
  const endMs = Number(newest + 1n) * PIECE_MS;
  return {
    pieces: [...(kept?.pieces ?? []), ...pieces].filter(({ number }) => number > oldest),
    gaps: [...(kept?.gaps ?? []), ...gaps].filter(({ fromMs, lengthMs }) => Number(fromMs) + lengthMs > oldestMs),
    newest,
    waitingSinceMs: waitingMs === 0 ? undefined : endMs - waitingMs,
  };
}

/** `lists` come from all servers. A dead server's list ends early, but is still used. `isBlocked`: a write would wait now. */
export function seriesOf(lists: readonly Told[], isBlocked = false): Series {
  const newest = newestOf(lists);
  const byPlace = Array.from({ length: SHOWN_PIECES }, (): Piece[] => []);
  for (const piece of lists.flatMap(({ pieces }) => pieces)) {
    byPlace[SHOWN_PIECES - 1 - Number(newest - piece.number)]?.push(piece);
  }
  const endMs = Number(newest + 1n) * PIECE_MS;
  const points = byPlace.map(pointOf);
  return { points, endMs, pauses: pausesOf(lists, silencesOf(points, endMs), endMs, isBlocked) };
}

/** Combines pieces, from one interval or several, into a point. */
export function pointOf(pieces: readonly Piece[]): Point {
  const writes = pieces.reduce((sum, piece) => sum + piece.writes, 0);
  return { writes, medianUs: quantile(pieces, HALF), p99Us: quantile(pieces, P99) };
}

/** The writes of the second up to each point. */
export function ratesOf(points: readonly Point[]): readonly number[] {
  return points.map((_, index) =>
    points.slice(Math.max(0, index + 1 - PIECES_A_SECOND), index + 1).reduce((sum, { writes }) => sum + writes, 0),
  );
}

/** The last RECENT_SECONDS of all servers. */
export function recentOf(lists: readonly Told[]): Point {
  // Each server by its own newest piece: one that answers late has not stopped writing.
  const living = lists.filter(({ newest }) => newestOf(lists) - newest <= BEHIND_PIECES_MAX);
  return pointOf(living.flatMap(({ pieces, newest }) => pieces.filter(({ number }) => newest - number < RECENT_SECONDS * PIECES_A_SECOND)));
}

function newestOf(lists: readonly Told[]): bigint {
  return lists.reduce((most, { newest }) => (newest > most ? newest : most), 0n);
}

/** The latency below which `share` of the writes lie, interpolated within a bucket. */
function quantile(pieces: readonly Piece[], share: number): number | undefined {
  const buckets: number[] = [];
  for (const { latencies } of pieces) {
    latencies.forEach((many, index) => {
      buckets[index] = (buckets[index] ?? 0) + many;
    });
  }
  const longestUs = Math.max(0, ...pieces.map((piece) => piece.longestUs));
  let wanted = buckets.reduce((sum, many) => sum + many, 0) * share;
  if (wanted === 0) {
    return undefined;
  }
  for (const [index, many] of buckets.entries()) {
    if (wanted <= many) {
      const [fromUs, endUs] = [index === 0 ? 0 : FIRST_BUCKET_US * 2 ** (index - 1), FIRST_BUCKET_US * 2 ** index];
      return Math.min(longestUs, fromUs + (wanted / many) * (endUs - fromUs));
    }
    wanted -= many;
  }
  return longestUs;
}

/** Several servers report the same gap. The longest report is what clients felt. */
function pausesOf(lists: readonly Told[], silences: readonly Period[], nowMs: number, isBlocked: boolean): readonly Period[] {
  const reported = lists.flatMap(({ gaps, waitingSinceMs, newest }): Period[] => [
    ...gaps.map(({ fromMs, lengthMs }) => ({ fromMs: Number(fromMs), endMs: Number(fromMs) + lengthMs })),
    ...(waitingSinceMs === undefined ? [] : [{ fromMs: waitingSinceMs, endMs: Number(newest + 1n) * PIECE_MS }]),
  ]);
  const shown = reported.filter(({ endMs }) => endMs > nowMs - SHOWN_MS); // a dead server's list keeps its old gaps
  const bySilence = Map.groupBy(shown, (gap) => silences.find((one) => overlaps(one, { ...gap, endMs: gap.endMs - GAP_END_LATE_MS })));
  // A short gap fits between the writes of two pieces. During a longer one, other servers answered.
  const pauses = [...bySilence].flatMap(([silence, gaps]) =>
    silence === undefined ? gaps.filter((gap) => lengthOf(gap) < 2 * PIECE_MS) : pauseIn(silence, gaps, nowMs, isBlocked),
  );
  const commonMs = (pointOf(lists.flatMap(({ pieces }) => pieces)).medianUs ?? 0) / US_A_MS;
  const kept: Period[] = [];
  for (const pause of pauses.sort((a, b) => lengthOf(b) - lengthOf(a))) {
    if (lengthOf(pause) > commonMs * GAP_WRITES && !kept.some((other) => overlaps(pause, other))) {
      kept.push(pause);
    }
  }
  // The longest come first. An ongoing gap is always shown.
  return kept.filter(({ endMs }, index) => endMs === nowMs || index < PAUSES_MAX).sort((a, b) => a.fromMs - b.fromMs);
}

/** The runs of pieces in which no server answered a write. */
function silencesOf(points: readonly Point[], nowMs: number): readonly Period[] {
  const silences: Period[] = [];
  for (const [index, { writes }] of points.entries()) {
    const startMs = nowMs - SHOWN_MS + index * PIECE_MS;
    if (writes === 0) {
      const before = points[index - 1]?.writes === 0 ? silences.pop() : undefined;
      silences.push({ fromMs: before?.fromMs ?? startMs, endMs: startMs + PIECE_MS });
    }
  }
  return silences;
}

/** A gap also ends when its writes are refused or given up, so all `gaps` of one silence are one pause. The rest of it may be idleness. */
function pauseIn(silence: Period, gaps: readonly Period[], nowMs: number, isBlocked: boolean): Period {
  const fromMs = Math.max(nowMs - SHOWN_MS, silence.fromMs - PIECE_MS, Math.min(...gaps.map((gap) => gap.fromMs)));
  // A server that is cut off goes on waiting while the others answer.
  const lastMs = Math.max(...gaps.map(({ endMs }) => (endMs > silence.endMs + PIECE_MS + GAP_END_LATE_MS ? silence.endMs : endMs)));
  const isOpen = silence.endMs === nowMs && (isBlocked || lastMs >= nowMs - PIECE_MS);
  return { fromMs, endMs: isOpen ? nowMs : lastMs };
}

function overlaps(a: Period, b: Period): boolean {
  return a.fromMs < b.endMs && b.fromMs < a.endMs;
}

export function lengthOf({ fromMs, endMs }: Period): number {
  return endMs - fromMs;
}
