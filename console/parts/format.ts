/** Numbers, sizes and times as all views show them. */

const COUNT = new Intl.NumberFormat("en");

/** `171,902` */
export function countText(count: number | bigint): string {
  return COUNT.format(count);
}

/** `1 key`, `9,000 keys` */
export function counted(count: number | bigint, noun: string): string {
  return `${countText(count)} ${noun}${Number(count) === 1 ? "" : "s"}`;
}

/** Sizes and durations, as the command line writes them. */
export { formatBytes as sizeText, formatDuration as spanText, timeText as duration } from "../../src/base/quantities.ts";

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const CLOCK = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit" });
const DAY = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });
const YEAR = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short", year: "numeric" });

/** `just now`, `9 min ago`, `16:40`, `yesterday 16:40`, `3 Dec`, `3 Dec 2025`: as exact as people ask. */
export function whenText(atMs: number, nowMs: number): string {
  const age = nowMs - atMs;
  if (age < 5 * SECOND) {
    return "just now";
  }
  if (age < MINUTE) {
    return `${Math.round(age / SECOND)} s ago`;
  }
  if (age < HOUR) {
    return `${Math.round(age / MINUTE)} min ago`;
  }
  const at = new Date(atMs);
  const midnight = new Date(nowMs).setHours(0, 0, 0, 0);
  if (atMs >= midnight) {
    return CLOCK.format(at);
  }
  if (atMs >= new Date(midnight - 1).setHours(0, 0, 0, 0)) {
    return `yesterday ${CLOCK.format(at)}`;
  }
  return (at.getFullYear() === new Date(nowMs).getFullYear() ? DAY : YEAR).format(at);
}

/** The time of day, by this browser's clock and place: `07:42:30`. */
export function timeOfDay(ms: number): string {
  return new Date(ms).toLocaleTimeString("en-GB");
}
