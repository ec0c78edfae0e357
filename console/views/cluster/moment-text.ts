import { timeOfDay, whenText } from "../../parts/format.ts";

const DAY_MS = 86_400_000;

/** The time of day of a recent event, and the day of an older one. A calm cluster's last election may be weeks old. */
export function momentText(atMs: number): string {
  const nowMs = Date.now();
  return nowMs - atMs < DAY_MS / 2 ? timeOfDay(atMs) : whenText(atMs, nowMs);
}
