/** Holds the length of the history to the retention (docs/reference/limits.md#history). */
import { formatDuration } from "../../../src/base/quantities.ts";
import { REVISIONS_INTERVAL_MS } from "../../../src/core/server/upkeep/retention.ts";
import { revisionsKept, TICK_MS } from "../plan.ts";
import type { Member, Stage } from "../stage.ts";
import type { Timeline } from "../timeline.ts";
import { LATE_FACTOR } from "./names.ts";

/** Call it at the moment of each compaction. `oldest` is the oldest revision that can still be read. */
export function demandEnoughHistory(stage: Stage, revisions: Timeline, oldest: number): void {
  const { plan, now } = stage;
  const ageMs = now - revisions.timeOf(oldest);
  const count = revisions.newest - oldest;
  const isEnough = plan.mode === "periodic" ? ageMs >= plan.retentionMs : count >= revisionsKept(plan);
  stage.demand("history is as long as asked", isEnough, () => `a compaction leaves ${formatDuration(ageMs)}, or ${count} revisions`);
}

/** Samples end with their process, so a coordinator answers only for the time in which it was present. */
export function demandNoSurplus(stage: Stage, revisions: Timeline, { name, server, life }: Member): void {
  const { plan, now } = stage;
  const oldest = server.store.compactedRevision + 1;
  const isPeriodic = plan.mode === "periodic";
  const horizon = now - (isPeriodic ? LATE_FACTOR * plan.retentionMs : REVISIONS_INTERVAL_MS + 2 * TICK_MS);
  if (life.presentSince <= horizon) {
    const due = revisions.valueAt(horizon) - (isPeriodic ? 0 : revisionsKept(plan));
    stage.demand("history is not much longer than asked", oldest >= due, () => {
      const kept = `${formatDuration(now - revisions.timeOf(oldest + 1))}, or ${revisions.newest - oldest} revisions`;
      return `${name} has run for ${formatDuration(now - life.presentSince)}, and keeps ${kept}`;
    });
  }
}
