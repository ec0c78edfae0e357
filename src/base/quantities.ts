/** Parses and formats durations, sizes and counts. It must never guess a unit: ambiguous text is refused. */

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const TIME_UNITS: ReadonlyArray<readonly [name: RegExp, ms: number]> = [
  [/^ns$/, 1e-6],
  [/^[uµμ]s$/, 1e-3], // the micro sign, and the Greek letter
  [/^(ms|milliseconds?)$/i, 1],
  [/^(s|secs?|seconds?)$/i, 1000],
  [/^m$/, MINUTE_MS], // M may be a month
  [/^(mins?|minutes?)$/i, MINUTE_MS],
  [/^(h|hrs?|hours?)$/i, 60 * MINUTE_MS],
  [/^(d|days?)$/i, DAY_MS],
  [/^(w|weeks?)$/i, 7 * DAY_MS],
];
/** An amount, its unit, and what may follow them before the next amount. */
const DURATION_PART = /(\d+(?:\.\d*)?|\.\d+|an?(?= )) *([a-zµμ]+)(?:,? +(?:and +)?)?/giy;
/** A double is exact to so many digits. Without the rounding, 1.1 h would not be whole milliseconds. */
const EXACT_DIGITS = 15;
const AMBIGUITIES: ReadonlyArray<readonly [form: RegExp, cause: string]> = [
  [/\d,\d/, "a comma may mark a fraction or thousands: write 1.5 or 1500"],
  [/\d *M(?![a-zA-Z])/, "M may mean minutes or months: write min, or days"],
  [/\d *(mo|months?|y|yrs?|years?)\b/i, "months and years differ in length: write days"],
];
const BYTES_PER: Readonly<Record<string, number>> = {
  b: 1,
  kib: 1024,
  mib: 1024 ** 2,
  gib: 1024 ** 3,
  tib: 1024 ** 4,
  kb: 1e3,
  mb: 1e6,
  gb: 1e9,
  tb: 1e12,
};

/**
 * Milliseconds of a duration in Go's form (`1m30s`, `1.5h`), as we print it (`3 d 4 h`), or in words (`1 day, 6 hours`). Undefined where
 * `text` is not one. A number without a unit must be 0, unless `bareIsMs`.
 */
export function parseDuration(text: string, { bareIsMs = false } = {}): number | undefined {
  const plain = text.trim();
  if (/^\d+(\.\d+)?$/.test(plain)) {
    return bareIsMs || Number(plain) === 0 ? Number(plain) : undefined;
  }
  let [total, length] = [0, 0];
  for (const [part, amount = "", unit = ""] of plain.matchAll(DURATION_PART)) {
    const unitMs = TIME_UNITS.find(([name]) => name.test(unit))?.[1] ?? Number.NaN;
    total += (/^a/i.test(amount) ? 1 : Number(amount)) * unitMs;
    length += part.length;
  }
  return length > 0 && length === plain.length && Number.isFinite(total) ? Number(total.toPrecision(EXACT_DIGITS)) : undefined;
}

/** For a refused duration that has two meanings: the cause and the remedy, in brackets after a space. Otherwise empty. */
export function ambiguityNote(text: string): string {
  const cause = AMBIGUITIES.find(([form]) => form.test(text))?.[1];
  return cause === undefined ? "" : ` (${cause})`;
}

/** Bytes of a size such as `1048576`, `64KiB`, `1.5 MiB` or `2GB` (a thousand million); undefined where `text` is not one. */
export function parseBytes(text: string): number | undefined {
  const match = /^([0-9]+(?:\.[0-9]+)?)\s*([a-z]*)$/i.exec(text);
  const unit = (match?.[2] ?? "").toLowerCase();
  const scale = unit === "" ? 1 : BYTES_PER[unit];
  if (match === null || scale === undefined) {
    return undefined;
  }
  const bytes = Number(match[1]) * scale;
  return Number.isInteger(bytes) ? bytes : undefined;
}

/** `1.5 MiB`: the largest binary unit that leaves at least one, three digits. */
export function formatBytes(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${unit === 0 || value >= 100 ? Math.round(value) : Number(value.toFixed(1))} ${units[unit]}`;
}

/** `250 ms`, `12 s`, `3 min 20 s`, `5 h 12 min`, `3 d 4 h`: two units at most. */
export function formatDuration(ms: number): string {
  if (ms < 1000) {
    return `${Math.round(ms)} ms`;
  }
  const seconds = Math.floor(ms / 1000);
  const parts: ReadonlyArray<readonly [amount: number, unit: string]> = [
    [Math.floor(seconds / 86_400), "d"],
    [Math.floor(seconds / 3600) % 24, "h"],
    [Math.floor(seconds / 60) % 60, "min"],
    [seconds % 60, "s"],
  ];
  const first = parts.findIndex(([amount]) => amount > 0);
  return parts
    .slice(first, first + 2)
    .filter(([amount]) => amount > 0)
    .map(([amount, unit]) => `${amount} ${unit}`)
    .join(" ");
}

/** `0.51 ms`, `4.6 ms`, `38 ms`, `12.3 s`: two digits or more. */
export function millisText(ms: number): string {
  if (ms >= 1000) {
    return `${(ms / 1000).toFixed(1)} s`;
  }
  return `${ms.toFixed(ms < 1 ? 2 : ms < 10 ? 1 : 0)} ms`;
}

/** As `millisText`, from microseconds. */
export function timeText(micros: number): string {
  return millisText(micros / 1000);
}

/** `1 lease` or `2 leases`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** `a, b and c`. `Intl.ListFormat` would cost each process that prints a list 15 ms and 6 MB. */
export function joined(words: readonly string[], word: "and" | "or" = "and"): string {
  return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} ${word} ${words.at(-1)}`;
}
