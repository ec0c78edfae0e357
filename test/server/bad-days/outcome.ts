/** What a client got on a bad day, and when that is worse than what it got from etcd. Pure. */
import type { Call } from "./writer.ts";

/** Noise: an election of etcd takes 1 to 2 s at random, and a few runs cannot average that out. */
export const TOLERANCE = { gapMs: 2000, servedPercent: 10, failedFactor: 1.25, failedCalls: 2 } as const;

/** `elections` is counted only in a row where no server fails. Runs that were recorded without a balancing client lack `failed`. */
export type Service = {
  readonly isBlocked: boolean;
  readonly servedPercent: number;
  readonly gapMs: number;
  readonly failed?: number;
  readonly elections?: number;
  /** The distinct false sentences of Synod, in a row that judges them. */
  readonly falseAdvice?: number;
};
export type Outcome = Service & { readonly lost: number };

/** When the first of the calls that were sent after `from` succeeded; Infinity if none has. */
export function firstAnswerAt(calls: readonly Call[], from: number): number {
  return Math.min(...calls.flatMap(({ sentAt, answeredAt }) => (sentAt >= from ? (answeredAt ?? []) : [])));
}

/** The longest time without an answer between `from` and `end`, and the share of calls that succeeded once the store answered again. */
export function serviceOf(calls: readonly Call[], from: number, end: number, servesFrom = from): Pick<Service, "servedPercent" | "gapMs"> {
  const answers = calls.flatMap(({ answeredAt }) => answeredAt ?? []).filter((at) => at > from && at < end);
  const moments = [from, ...answers.sort((a, b) => a - b), end];
  const gapMs = Math.max(...moments.slice(1).map((at, i) => at - (moments[i] ?? at)));
  const backAt = firstAnswerAt(calls, servesFrom);
  const later = calls.filter(({ sentAt }) => sentAt >= backAt && sentAt < end);
  const served = later.filter(({ answeredAt }) => answeredAt !== undefined);
  return { servedPercent: later.length === 0 ? 0 : (100 * served.length) / later.length, gapMs };
}

/** How many of the calls that were sent after `from` have failed. All must have ended. */
export function failedSince(calls: readonly Call[], from: number): number {
  return calls.filter(({ sentAt, answeredAt }) => sentAt >= from && answeredAt === undefined).length;
}

/** The median and the worst of some runs. Each figure is taken by itself, so the two need not be runs that happened. */
export function summaryOf(runs: readonly Outcome[]): { readonly median: Outcome; readonly worst: Outcome } {
  const by = (pick: (ascending: readonly number[]) => number): Outcome => {
    const of = (badness: (run: Outcome) => number): number => pick(runs.map(badness).sort((a, b) => a - b));
    return {
      isBlocked: of((run) => Number(run.isBlocked)) > 0,
      servedPercent: Math.abs(of((run) => -run.servedPercent)),
      gapMs: of((run) => run.gapMs),
      ...(runs.some((run) => run.elections !== undefined) && { elections: of((run) => run.elections ?? 0) }),
      ...(runs.some((run) => run.failed !== undefined) && { failed: of((run) => run.failed ?? 0) }),
      ...(runs.some((run) => run.falseAdvice !== undefined) && { falseAdvice: of((run) => run.falseAdvice ?? 0) }),
      lost: of((run) => run.lost),
    };
  };
  return { median: by(middleOf), worst: by((values) => Math.max(...values)) };
}

function middleOf(ascending: readonly number[]): number {
  const middle = (ascending.length - 1) / 2;
  return ((ascending[Math.floor(middle)] ?? 0) + (ascending[Math.ceil(middle)] ?? 0)) / 2;
}

/** The figures in which `ours` is worse than `theirs`. */
export function worseIn(ours: Outcome, theirs: Outcome): readonly string[] {
  const bothServe = !ours.isBlocked && !theirs.isBlocked;
  const isWorse = {
    "lost writes": ours.lost > theirs.lost,
    blocked: ours.isBlocked && !theirs.isBlocked,
    "calls served": bothServe && ours.servedPercent < theirs.servedPercent - TOLERANCE.servedPercent,
    "failed calls": bothServe && (ours.failed ?? 0) > (theirs.failed ?? Infinity) * TOLERANCE.failedFactor + TOLERANCE.failedCalls,
    gap: bothServe && ours.gapMs > theirs.gapMs + TOLERANCE.gapMs,
    elections: (ours.elections ?? 0) > (theirs.elections ?? 0),
    "false advice": (ours.falseAdvice ?? 0) > 0,
  };
  return Object.entries(isWorse).flatMap(([figure, is]) => (is ? figure : []));
}

/** A cell of the table. */
export function outcomeText({ isBlocked, servedPercent, gapMs, failed, elections, falseAdvice, lost }: Outcome): string {
  return [
    isBlocked ? "**blocked**" : `${Math.floor(servedPercent)} %, ${(gapMs / 1000).toFixed(1)} s`,
    ...(isBlocked || failed === undefined ? [] : [`${failed} failed`]),
    lost === 0 ? "0 lost" : `**${lost} lost**`,
    ...(elections === undefined ? [] : [`${elections} ${elections === 1 ? "election" : "elections"}`]),
    ...(falseAdvice === undefined ? [] : [`${falseAdvice} false advice`]),
  ].join(", ");
}
