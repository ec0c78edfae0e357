/**
 * The last half minute of writes: their latencies, and the gaps without any. It must never show one gap twice: several faults may share it.
 */

import type { Cost, ProgressResponse } from "../../../src/api/gen/trial_pb.ts";

/** As `synod up` counts: a twentieth of a second. */
export const PIECE_MS = 50;
export const SHOWN_PIECES = 600;
/** A shorter gap is not caused by a fault. */
const GAP_MS_MIN = 20;

/** `slowestUs`: one for each piece, the last of which ends at `endMs` by the clock of `synod up`; 0 where no write was answered. */
export type Latencies = { readonly slowestUs: readonly number[]; readonly end: number };
export type Gap = { readonly fromMs: number; readonly endMs: number; readonly isOpen: boolean };

export const NO_LATENCIES: Latencies = { slowestUs: [], end: 0 };

export const endMsOf = ({ end }: Latencies): number => end * PIECE_MS;

/** Merges the newest answer into `kept`. */
export function added(kept: Latencies, { slowestUs, firstPiece }: Pick<ProgressResponse, "slowestUs" | "firstPiece">): Latencies {
  const first = Number(firstPiece);
  const before = first === kept.end ? kept.slowestUs : [];
  return { slowestUs: [...before, ...slowestUs].slice(-SHOWN_PIECES), end: first + slowestUs.length };
}

/** `costs`: the newest first. Gaps that overlap or touch are one outage. */
export function gapsOf(costs: readonly Pick<Cost, "gapFromMs" | "gapMs" | "isOpen">[]): readonly Gap[] {
  const gaps: Gap[] = [];
  for (const { gapFromMs, gapMs, isOpen } of costs.filter((cost) => cost.gapMs >= GAP_MS_MIN).toReversed()) {
    const fromMs = Number(gapFromMs);
    const before = fromMs <= Math.ceil(gaps.at(-1)?.endMs ?? 0) ? gaps.pop() : undefined;
    gaps.push({ fromMs: before?.fromMs ?? fromMs, endMs: fromMs + gapMs, isOpen });
  }
  return gaps;
}
