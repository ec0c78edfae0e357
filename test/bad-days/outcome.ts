/** What a client got on a bad day, and when that is worse than what it got from etcd. Pure. */
import type { Call } from "./writer.js";

/** Noise: an election of etcd takes 1 to 2 s at random, and the trials share the machine. */
export const TOLERANCE = { gapMs: 2000, servedPercent: 10 } as const;

/** `servedPercent` is 0 if the store never answered. */
export type Service = { readonly servedPercent: number; readonly gapMs: number };
export type Outcome = Service & { readonly lost: number };

/** When the first of the calls that were sent after `from` succeeded; Infinity if none has. */
export function firstAnswerAt(calls: readonly Call[], from: number): number {
  return Math.min(...calls.flatMap(({ sentAt, answeredAt }) => (sentAt >= from ? (answeredAt ?? []) : [])));
}

/** The longest time without an answer between `from` and `end`, and the share of calls that succeeded once the store answered again. */
export function serviceOf(calls: readonly Call[], from: number, end: number, servesFrom = from): Service {
  const answers = calls.flatMap(({ answeredAt }) => answeredAt ?? []).filter((at) => at > from && at < end);
  const moments = [from, ...answers.sort((a, b) => a - b), end];
  const gapMs = Math.max(...moments.slice(1).map((at, i) => at - (moments[i] ?? at)));
  const backAt = firstAnswerAt(calls, servesFrom);
  const later = calls.filter(({ sentAt }) => sentAt >= backAt && sentAt < end);
  const served = later.filter(({ answeredAt }) => answeredAt !== undefined);
  return { servedPercent: later.length === 0 ? 0 : (100 * served.length) / later.length, gapMs };
}

/** How `ours` is worse than `theirs`: in a way that noise may explain, in a way that it cannot, or not at all. */
export function compare(ours: Outcome, theirs: Outcome): "slower" | "failed" | "no worse" {
  if (ours.lost > theirs.lost || (ours.servedPercent === 0 && theirs.servedPercent > 0)) {
    return "failed";
  }
  const isSlower = ours.gapMs > theirs.gapMs + TOLERANCE.gapMs || ours.servedPercent < theirs.servedPercent - TOLERANCE.servedPercent;
  return isSlower && theirs.servedPercent > 0 ? "slower" : "no worse";
}

/** A cell of the table. */
export function outcomeText({ servedPercent, lost, gapMs }: Outcome): string {
  const service = servedPercent === 0 ? "**blocked**" : `${Math.floor(servedPercent)} %, ${(gapMs / 1000).toFixed(1)} s`;
  return `${service}, ${lost === 0 ? "0 lost" : `**${lost} lost**`}`;
}
