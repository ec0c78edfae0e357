/** Numbers, sizes and times as all views show them. */

const COUNT = new Intl.NumberFormat("en");

/** `171,902` */
export function countText(count: number | bigint): string {
  return COUNT.format(count);
}

/** `867 B`, `1.2 MiB`: as the command line writes sizes. */
export { formatBytes as sizeText } from "../../src/base/quantities.js";

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const A_DAY = 24 * HOUR;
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

/** `6 d 4 h`, `3 h 12 min`, `48 s`: the two largest units. */
export function spanText(ms: number): string {
  const counts = [
    [Math.floor(ms / A_DAY), "d"],
    [Math.floor((ms % A_DAY) / HOUR), "h"],
    [Math.floor((ms % HOUR) / MINUTE), "min"],
    [Math.floor((ms % MINUTE) / SECOND), "s"],
  ] as const;
  const first = counts.findIndex(([count]) => count > 0);
  const shown = first < 0 ? counts.slice(-1) : counts.slice(first, first + 2).filter(([count]) => count > 0);
  return shown.map(([count, unit]) => `${count} ${unit}`).join(" ");
}

const US_A_MS = 1000;

/** A length of time in microseconds, with two or three significant digits: `0.51 ms`, `8.4 ms`, `38 ms`, `9.5 s`. */
export function duration(us: number): string {
  const ms = us / US_A_MS;
  if (ms < 1) {
    return `${ms.toFixed(2)} ms`;
  }
  if (ms < SECOND) {
    return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;
  }
  const seconds = ms / SECOND;
  return `${seconds < 10 ? seconds.toFixed(1) : Math.round(seconds)} s`;
}

/** The time of day, by this browser's clock and place: `07:42:30`. */
export function timeOfDay(ms: number): string {
  const date = new Date(ms);
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map((part) => String(part).padStart(2, "0")).join(":");
}
