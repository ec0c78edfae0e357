/** Reads times as people type them and as logs print them. It must never guess, as `Date.parse` does: a text with two meanings is refused. */
import { ambiguityNote, parseDuration } from "../../base/quantities.ts";
import { badArgument } from "../../terminal/errors.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const MONTHS = "january february march april may june july august september october november december".split(" ");
const WEEKDAYS = "sunday monday tuesday wednesday thursday friday saturday".split(" ");
/** Each locale knows the abbreviations of its own region's zones only. */
const ZONE_LOCALES = ["en-US", "en-GB", "en-CA", "en-AU", "en-IN", "en-IE", "en-SG", "en-HK", "en-ZA", "ja-JP"];

/** A time of day, and the zone that follows it: `2:05 PM`, `14:05:30.123Z`, `14:05 CET`, `14:05:30 +0100 CET`, `14:05 UTC+1`. */
const CLOCK = new RegExp(
  String.raw`(?:^|[ T_]|(?<=\d{4}):)(?<hour>\d\d?)(?::(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?|(?= ?[ap]m\b))` +
    String.raw`(?: ?(?<half>[ap])m\b)?` +
    String.raw`(?: ?(?:UTC|GMT)?(?<sign>[+-])(?<hours>\d\d?)(?::?(?<minutes>[0-5]\d))?(?: [a-z]{3,5}| \(.*\))?| ?(?<zone>Z|[a-z]{1,4}T|UTC|MSK))?(?= |$)`,
  "i",
);
/** Forms that differ from ISO's only in punctuation: ISO's basic form, and the log lines of Kubernetes. */
const RESPELLINGS: ReadonlyArray<readonly [form: RegExp, spelled: string]> = [
  [/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)/i, "$1-$2-$3T$4:$5:$6"],
  [/^[IWEF](\d\d)(\d\d) /, "--$1-$2 "],
  [/^\[(.*)\]$/, "$1"],
];
const DATES = [
  /^(?<year>\d{4})[-/.](?<month>\d\d?)[-/.](?<day>\d\d?)$/,
  /^--(?<month>\d\d)-(?<day>\d\d)$/,
  /^(?<month>[a-z]+) (?<day>\d\d?)(?: (?<year>\d{4}))?$/,
  /^(?<day>\d\d?)[-/ ](?<month>[a-z]+)(?:[-/ ](?<year>\d{4}))?$/,
];

type Fields = Readonly<Record<string, string | undefined>>;
type Refuse = (problem: string, hint?: string) => never;

/** `2026-03-01T13:05:30.250Z`: one word for the shell, which `parseTime` reads back exactly. */
export function formatTime(ms: number): string {
  return new Date(ms).toISOString().replace(".000Z", "Z");
}

/** Milliseconds since 1970. Without a zone, `text` is local time. `where` names its origin in the `CliError` that refuses it. */
export function parseTime(text: string, where: string, nowMs = Date.now()): number {
  const refuse: Refuse = (problem, hint = `${where} '10m ago'\nor a time such as 14:05, '2026-03-01 14:05:30' or 2026-03-01T13:05:30Z`) => {
    throw badArgument(`${where} is '${text}'${problem}`, hint);
  };
  const plain = RESPELLINGS.reduce((words, [form, spelled]) => words.replace(form, spelled), text.trim().replace(/\s+/g, " "));
  const span = plain.replace(/^-| ago$/i, "");
  const agoMs = /^now$/i.test(plain) ? 0 : /^[\d.]+$/.test(span) ? undefined : parseDuration(span);
  if (agoMs !== undefined) {
    return agoMs <= nowMs ? Math.floor(nowMs - agoMs) : refuse(", which is before 1970");
  }
  if (span !== plain && ambiguityNote(span) !== "") {
    refuse(`${ambiguityNote(span)}; expected a time`);
  }
  const [, seconds, fraction = ""] = /^@?(\d{10})(?:\.(\d+)|)$/.exec(plain) ?? /^@?(\d{10})(\d{3})$/.exec(plain) ?? [];
  if (seconds !== undefined) {
    return Number(seconds) * 1000 + millisecondsOf(fraction);
  }
  if (/^\d+$/.test(plain)) {
    refuse("; expected a time, not a number", `${where} '${plain}m ago'\nfor minutes; a revision is given with --rev`);
  }
  const clock = CLOCK.exec(plain);
  const fields: Fields = clock?.groups ?? {};
  const date = plain.replace(CLOCK, " ").replace(/[ ,]+/g, " ").trim().toLowerCase();
  if (clock === null && date === "") {
    refuse("; expected a time");
  }
  const offsetMs = offsetOf(fields, refuse);
  // A wall time is what a clock on the wall shows, counted as if that were UTC.
  const wallMs = midnightOf(date, nowMs + (offsetMs ?? localOffsetAt(nowMs)), refuse) + timeOfDay(fields, refuse);
  const ms = offsetMs === undefined ? fromLocal(wallMs, fields["zone"], where, refuse) : wallMs - offsetMs;
  return date === "" && ms > nowMs ? refuse(", which is later today", `${where} 'yesterday ${plain}'`) : ms;
}

function millisecondsOf(fraction: string): number {
  return Number(fraction.padEnd(3, "0").slice(0, 3));
}

function timeOfDay({ hour = "0", minute = "0", second = "0", fraction = "", half }: Fields, refuse: Refuse): number {
  if (Number(hour) > (half === undefined ? 23 : 12) || Number(minute) > 59 || Number(second) > 59) {
    refuse(", but no day has that time", "a time from 00:00:00 to 23:59:59");
  }
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0);
  return (hours * 60 + Number(minute)) * MINUTE_MS + Number(second) * 1000 + millisecondsOf(fraction);
}

/** How far the named zone is ahead of UTC; undefined for local time. */
function offsetOf({ sign, hours, minutes = "0", zone = "" }: Fields, refuse: Refuse): number | undefined {
  if (Number(hours) > 14) {
    refuse(", but no zone has that offset", "an offset from -12:00 to +14:00");
  }
  if (sign !== undefined) {
    return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
  }
  return /^(Z|UTC?|GMT)$/i.test(zone) ? 0 : undefined;
}

/** The wall time at which `date` begins. A date without a year is the last such day. */
function midnightOf(date: string, wallNowMs: number, refuse: Refuse): number {
  const todayMs = wallNowMs - (wallNowMs % DAY_MS);
  if (["", "today", "yesterday"].includes(date)) {
    return date === "yesterday" ? todayMs - DAY_MS : todayMs;
  }
  const weekday = placeIn(WEEKDAYS, date.split(" ")[0]);
  const rest = weekday < 0 ? date : date.replace(/^\S+ /, "");
  const { year, month = "", day } = DATES.map((form) => form.exec(rest)?.groups).find(Boolean) ?? {};
  if (day === undefined) {
    refuse(/^\d\d?[-/.]\d\d?\b/.test(rest) ? "; expected the year first, as day and month could be swapped" : "; expected a time");
  }
  const monthIndex = /\d/.test(month) ? Number(month) - 1 : placeIn(MONTHS, month);
  const thisYear = new Date(todayMs).getUTCFullYear();
  const lastSuchYear = Date.UTC(thisYear, monthIndex, Number(day)) > todayMs + DAY_MS ? thisYear - 1 : thisYear;
  const found = new Date(Date.UTC(Number(year ?? lastSuchYear), monthIndex, Number(day)));
  if (found.getUTCMonth() !== monthIndex || found.getUTCDate() !== Number(day) || Number(year) < 1970) {
    refuse(", but there is no such date", "year, month and day, as in '2026-03-01 14:05'");
  }
  if (weekday >= 0 && found.getUTCDay() !== weekday) {
    refuse(`, but ${found.toISOString().slice(0, 10)} is another day of the week`, "the right date, without the day of the week");
  }
  return found.getTime();
}

function placeIn(names: readonly string[], word = ""): number {
  return word.length < 3 ? -1 : names.findIndex((name) => name.startsWith(word));
}

function localOffsetAt(ms: number): number {
  return -new Date(ms).getTimezoneOffset() * MINUTE_MS;
}

/** The one moment at which local clocks show `wallMs`. An abbreviation such as CST names several zones, so only the local one counts. */
function fromLocal(wallMs: number, zone: string | undefined, where: string, refuse: Refuse): number {
  const candidates = [...new Set([wallMs - DAY_MS, wallMs + DAY_MS].map((near) => wallMs - localOffsetAt(near)))];
  const [ms, other] = candidates.filter((one) => one + localOffsetAt(one) === wallMs && (zone === undefined || isLocalZone(zone, one)));
  if (ms === undefined && zone !== undefined) {
    const wall = formatTime(wallMs).slice(0, -1);
    refuse(`, but ${zone} is not known as this machine's zone at that time`, `the zone's offset from UTC, as in ${wall}+01:00`);
  }
  if (ms === undefined || other !== undefined) {
    const problem =
      ms === undefined ? "local clocks skipped when they were put forward" : "local clocks showed twice, as they were put back";
    const [first, second] = candidates.sort((a, b) => a - b).map((one) => `${where} ${formatTime(one)}`);
    refuse(`, a time that ${problem}`, `${first}\nfor the earlier meaning, or ${second} for the later`);
  }
  return ms;
}

function isLocalZone(zone: string, ms: number): boolean {
  return ZONE_LOCALES.some((locale) =>
    new Intl.DateTimeFormat(locale, { timeZoneName: "short" }).formatToParts(ms).some(({ value }) => value === zone.toUpperCase()),
  );
}
