/** What a long seed draws, and the settings that make its days cheap. Times are milliseconds. */
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { formatDuration } from "../../src/base/quantities.ts";
import { LIMITS, type ServerConfig } from "../../src/core/server/terms/config.ts";
import type { Layout } from "../cluster/cluster.ts";
import { only } from "../scenario/policies.ts";
import { pick } from "../scenario/random.ts";
import type { Policy } from "../scenario/scenario.ts";
import { PLAIN_SETTINGS, PLAIN_SPEEDS } from "../shrink/simpler.ts";

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

/** The longest `ping_ms`. Ticks are most of a quiet day's work. */
export const TICK_MS = MINUTE;
/** The mean pause between two puts. Each tick must find a new revision, or twelve days would not fill a server's samples. */
export const PUT_EVERY_MS = 45_000;
/** Just under ten ticks, so that beats are about as punctual as with the default timing. */
export const BEAT_MS = 10 * TICK_MS - 5000;
/** Shorter times would drown in the ticks. */
export const SPAN_MS_MIN = 2 * HOUR;

/** `servers` is drawn if it is null. */
export type Wish = { readonly seed: number; readonly days: number; readonly servers: number | null };

export type Plan = {
  readonly servers: number;
  readonly days: number;
  readonly policy: Policy;
  /** etcd's names for `history_max_age_ms` and `history_max_revisions`. */
  readonly mode: "periodic" | "revision";
  /** In the mode "revision", the puts of this time are kept. */
  readonly retentionMs: number;
  readonly tokenTtlMs: number;
  readonly nights: "calm" | "elections" | "restarts";
  /** What the machines' steady clocks have counted when the servers start. */
  readonly startMs: number;
};

/** Draws the same for a seed whether or not the wish names the servers. */
export function drawPlan(prng: Prng, { days, servers: wished }: Wish): Plan {
  const drawn = pick(prng, [1, 3]);
  const servers = wished ?? drawn;
  const nights = pick(prng, ["calm", "elections", "elections", "restarts", "restarts"] as const);
  return {
    servers,
    days,
    policy: pick(prng, ["majority", "shrinking"] as const),
    mode: nextChance(prng, 0.75) ? "periodic" : "revision",
    retentionMs: drawSpan(prng, days),
    tokenTtlMs: drawSpan(prng, days),
    nights: servers === 1 && nights === "elections" ? "calm" : nights,
    startMs: pick(prng, [0, 400 * DAY]),
  };
}

/** From hours to a third of the run. Both ends are likely: only short spans fit between two restarts, and only long ones fill the samples. */
function drawSpan(prng: Prng, days: number): number {
  const longest = (days * DAY) / 3;
  const any = nextInt(prng, SPAN_MS_MIN / HOUR, longest / HOUR + 1) * HOUR;
  return pick(prng, [Math.min(any, nextInt(prng, SPAN_MS_MIN / HOUR, 12) * HOUR), any, longest]);
}

export function revisionsKept({ retentionMs }: Plan): number {
  return Math.round(retentionMs / PUT_EVERY_MS);
}

export function describePlan(plan: Plan): string {
  const { servers, days, policy, mode, retentionMs, tokenTtlMs, nights } = plan;
  const cluster = servers === 1 ? "one server" : `${servers} servers (${policy})`;
  const kept = mode === "periodic" ? formatDuration(retentionMs) : `${revisionsKept(plan)} revisions`;
  return `${days} d of ${cluster}, a retention of ${kept}, tokens for ${formatDuration(tokenTtlMs)}, nights: ${nights}`;
}

/** The log is short, so that it turns over daily, and a server that was away for hours needs a snapshot. */
export function layoutOf({ servers, policy, tokenTtlMs }: Plan): Layout {
  return {
    servers,
    spares: 0,
    speeds: PLAIN_SPEEDS,
    policies: only(policy),
    users: { withPassword: [], isSigned: false, tokenTtlMs },
    leaseTiming: { longSeconds: HOUR / 1000, beatSeconds: BEAT_MS / 1000 },
    settings: {
      ...PLAIN_SETTINGS,
      pingMs: TICK_MS,
      grantMs: 4 * TICK_MS,
      suspectMs: 4 * TICK_MS,
      removeAfterMs: 30 * TICK_MS,
      stableMs: 10 * TICK_MS,
      snapshotEverySlots: 200,
      keepSlots: 50,
    },
  };
}

export function configOf(plan: Plan): Partial<ServerConfig> {
  const isPeriodic = plan.mode === "periodic";
  return {
    historyMaxAgeMs: isPeriodic ? plan.retentionMs : LIMITS.historyMaxAgeMs.max,
    historyMaxRevisions: isPeriodic ? 0 : revisionsKept(plan),
    isSet: { quotaBytes: true, historyMaxAgeMs: true, historyMaxBytes: false },
    requestTimeoutMs: LIMITS.requestTimeoutMs.max,
    auditWrites: "false",
  };
}
