/**
 * Writes a second and their latency, from what all servers counted. It must never show a mean: one slow write among a thousand is what people
 * look for.
 */
import type { Gap, ObserveResponse, Piece } from "../../../../src/api/gen/recording_pb.ts";

export const PIECE_MS = 250;
const US_A_MS = 1000;
export const PIECES_A_SECOND = 4;
/** The last two minutes. */
export const SHOWN_PIECES = 480;
/** The first bucket ends here, each next one at twice that. */
const FIRST_BUCKET_US = 64;
const HALF = 0.5;
const P99 = 0.99;
/** A gap must be longer than this many typical writes. Otherwise each write of a single client on slow disks would count as one. */
const GAP_WRITES = 4;
/** On a busy machine there are many. The longest are what clients felt; more marks would hide the lines. */
const PAUSES_MAX = 5;
/** Clients try a refused write again within this time. */
const RETRY_MS = 1000;

/** Few writes are counted over a longer time, or their rate would jump between 0 and twice its value. */
const QUIET_PIECES = 5 * PIECES_A_SECOND;
const QUIET_WRITES_MAX = 100;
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
/** A period in which writes waited and none was answered. */
export type Pause = { readonly fromMs: number; readonly endMs: number; readonly isOpen: boolean };

export type Series = {
  /** The oldest first; the last one ends at `endMs`. */
  readonly points: readonly Point[];
  readonly endMs: number;
  readonly pauses: readonly Pause[];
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

/** `lists` come from all servers. A dead server's list ends early, but is still used. */
export function seriesOf(lists: readonly Told[]): Series {
  const newest = lists.reduce((most, one) => (one.newest > most ? one.newest : most), 0n);
  const byPlace = Array.from({ length: SHOWN_PIECES }, (): Piece[] => []);
  for (const piece of lists.flatMap(({ pieces }) => pieces)) {
    byPlace[SHOWN_PIECES - 1 - Number(newest - piece.number)]?.push(piece);
  }
  const endMs = Number(newest + 1n) * PIECE_MS;
  return { points: byPlace.map(pointOf), endMs, pauses: pausesOf(lists, newest, endMs) };
}

/** Combines pieces, from one interval or several, into a point. */
export function pointOf(pieces: readonly Piece[]): Point {
  const writes = pieces.reduce((sum, piece) => sum + piece.writes, 0);
  return { writes, medianUs: quantile(pieces, HALF), p99Us: quantile(pieces, P99) };
}

/** Writes a second at each point. */
export function ratesOf(points: readonly Point[]): readonly number[] {
  return points.map(({ writes }, index) => {
    const lately = points.slice(Math.max(0, index + 1 - QUIET_PIECES), index + 1).reduce((sum, point) => sum + point.writes, 0);
    return (lately > QUIET_WRITES_MAX ? writes : lately / QUIET_PIECES) * PIECES_A_SECOND;
  });
}

/** The last second of all servers, for the numbers; with few writes, the last five. `writes` is the rate. */
export function lastSecond(lists: readonly Told[]): Point {
  const newest = lists.reduce((most, one) => (one.newest > most ? one.newest : most), 0n);
  // Each server by its own newest piece: one that answers late has not stopped writing.
  const living = lists.filter((one) => newest - one.newest <= BEHIND_PIECES_MAX);
  const last = (count: number): Point => pointOf(living.flatMap((one) => one.pieces.filter(({ number }) => one.newest - number < count)));
  const quiet = last(QUIET_PIECES);
  return quiet.writes > QUIET_WRITES_MAX ? last(PIECES_A_SECOND) : { ...quiet, writes: (quiet.writes * PIECES_A_SECOND) / QUIET_PIECES };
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
function pausesOf(lists: readonly Told[], newest: bigint, endMs: number): readonly Pause[] {
  const over = lists
    .flatMap(({ gaps }) => gaps)
    .map(({ fromMs, lengthMs }): Pause => ({ fromMs: Number(fromMs), endMs: Number(fromMs) + lengthMs, isOpen: false }))
    .filter((pause) => pause.endMs > endMs - SHOWN_PIECES * PIECE_MS); // a dead server's list keeps its old gaps
  const open = lists.flatMap(({ waitingSinceMs, newest: last }): Pause[] =>
    waitingSinceMs === undefined || newest - last > PIECES_A_SECOND ? [] : [{ fromMs: waitingSinceMs, endMs, isOpen: true }],
  );
  const commonMs =
    (quantile(
      lists.flatMap(({ pieces }) => pieces),
      HALF,
    ) ?? 0) / US_A_MS;
  const answered = new Set(lists.flatMap(({ pieces }) => pieces.flatMap(({ number, writes }) => (writes > 0 ? [Number(number)] : []))));
  const gaps = joined([...over, ...open], answered).filter((pause) => pause.endMs - pause.fromMs > commonMs * GAP_WRITES);
  const kept: Pause[] = [];
  for (const pause of gaps.sort((a, b) => b.endMs - b.fromMs - (a.endMs - a.fromMs))) {
    if (!kept.some(({ fromMs, endMs: end }) => pause.fromMs < end && fromMs < pause.endMs)) {
      kept.push(pause);
    }
  }
  // The longest come first. An ongoing gap is always shown.
  return kept.filter(({ isOpen }, index) => isOpen || index < PAUSES_MAX).sort((a, b) => a.fromMs - b.fromMs);
}

/** A server's gap also ends when it refuses what waited. For clients it goes on, up to the first answer. `answered`: the pieces with writes. */
function joined(pauses: readonly Pause[], answered: ReadonlySet<number>): readonly Pause[] {
  const whole: Pause[] = [];
  for (const pause of pauses.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = whole.at(-1);
    if (last !== undefined && pause.fromMs - last.endMs < RETRY_MS && !hasAnswer(answered, last.endMs, pause.fromMs)) {
      whole[whole.length - 1] = { fromMs: last.fromMs, endMs: Math.max(last.endMs, pause.endMs), isOpen: last.isOpen || pause.isOpen };
    } else {
      whole.push(pause);
    }
  }
  return whole;
}

function hasAnswer(answered: ReadonlySet<number>, aMs: number, bMs: number): boolean {
  const last = Math.floor(Math.max(aMs, bMs) / PIECE_MS);
  for (let piece = Math.floor(Math.min(aMs, bMs) / PIECE_MS); piece <= last; piece += 1) {
    if (answered.has(piece)) {
      return true;
    }
  }
  return false;
}
