/** Abandoned sessions, tokens and leases last as long as the manual says, and then end. The coordinator's state is judged. */
import { formatDuration } from "../../../src/base/quantities.ts";
import type { KvStore } from "../../../src/core/kv/kv-store.ts";
import { leaseId, sessionId } from "../../../src/core/kv/model.ts";
import { SESSION_EXPIRY_SLOTS_MIN, SESSION_IDLE_MS } from "../../../src/core/server/upkeep/housekeeping.ts";
import { type Creation, ELECTION_MS, type Grant, type Load } from "../load.ts";
import { BEAT_MS, TICK_MS } from "../plan.ts";
import type { Member, Stage } from "../stage.ts";
import type { Timeline } from "../timeline.ts";
import { LATE_FACTOR } from "./names.ts";

/** docs/reference/access.md allows a token 40 % more, after the tenth in which its use is reported. */
const TOKEN_LATE_FACTOR = 1.5;

function countSurelyAfter(creations: readonly Creation[], time: number): number {
  return creations.filter(({ askedAt, isAnswered }) => isAnswered && askedAt > time).length;
}

function countPossiblyAfter(creations: readonly Creation[], time: number): number {
  return creations.filter(({ endedAt }) => endedAt >= time).length;
}

/** The servers' own sessions have no secret. Their number is unknown, since a server repeats its registration until it has applied one. */
function countClientSessions(store: KvStore): number {
  let count = 0;
  for (let id = 1; ; id++) {
    const secret = store.sessionSecret(sessionId(id));
    if (secret === "unseen") {
      return count;
    }
    count += Number(secret !== "gone" && secret.length > 0);
  }
}

export function demandSessions(stage: Stage, { sessions }: Load, slots: Timeline, { name, server, life }: Member): void {
  const count = countClientSessions(server.store);
  const least = countSurelyAfter(sessions, stage.now - SESSION_IDLE_MS);
  stage.demand("sessions last their time", count >= least, () => `${name} has ${count} sessions, but ${least} began within the hour`);
  const horizon = stage.now - LATE_FACTOR * SESSION_IDLE_MS - 2 * TICK_MS;
  if (life.presentSince <= horizon) {
    const from = slots.timeOf(slots.valueAt(horizon) - SESSION_EXPIRY_SLOTS_MIN);
    const most = countPossiblyAfter(sessions, from);
    stage.demand("sessions end", count <= most, () => `${name} has ${count} sessions, of which at most ${most} are not overdue`);
  }
}

export function demandTokens(stage: Stage, { logins }: Load, { name, server, life }: Member): void {
  const { tokenTtlMs } = stage.plan;
  const count = server.store.auth.tokens.size;
  const least = countSurelyAfter(logins, stage.now - tokenTtlMs);
  stage.demand("tokens last their time", count >= least, () => `${name} has ${count} tokens, but ${least} are within their time`);
  const horizon = stage.now - TOKEN_LATE_FACTOR * tokenTtlMs;
  // Each change of the coordinator starts the time of all tokens again.
  if (Math.max(life.presentSince, stage.lossAt + ELECTION_MS, stage.handoverAt + ELECTION_MS) <= horizon) {
    const most = countPossiblyAfter(logins, horizon);
    stage.demand("tokens end", count <= most, () => `${name} has ${count} tokens, of which at most ${most} are not overdue`);
  }
}

/** When a lease has surely ended. Beats come up to a tick late, and a take-over costs two of them and an election (PROTOCOL §5.3). */
export function endOf({ endedAt, ttlMs }: Grant): number {
  return endedAt + LATE_FACTOR * ttlMs + 2 * BEAT_MS + ELECTION_MS;
}

export function demandLeases(stage: Stage, { grants }: Load, { name, server }: Member): void {
  for (const grant of grants) {
    const { id, askedAt, ttlMs, isAnswered } = grant;
    const isThere = server.store.leases.get(leaseId(id)) !== undefined;
    const what = (): string => `lease ${id} of ${formatDuration(ttlMs)} after ${formatDuration(stage.now - askedAt)}`;
    if (isAnswered && stage.now < askedAt + ttlMs) {
      stage.demand("leases last their time", isThere, () => `${name} lacks ${what()}`);
    } else if (stage.now > endOf(grant)) {
      stage.demand("leases end", !isThere, () => `${name} still has ${what()}`);
    }
  }
}
