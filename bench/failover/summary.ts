/** The recorded writes of a run in a few figures and in one line of a terminal. It must never round a slow write away. */

/** One write, as its client saw it. */
export type Write = {
  /** From the beginning of the record. */
  readonly startedMs: number;
  /** Until it was acknowledged, or failed. */
  readonly tookMs: number;
  /** Number of the server that answered, from 1. */
  readonly server: number;
  readonly isDone: boolean;
};

/** One run of the experiment; times in milliseconds from the beginning of the record. */
export type Run = {
  readonly writes: readonly Write[];
  readonly servers: number;
  readonly lastsMs: number;
  /** The coordinator that was killed, and the one after it: numbers of servers. */
  readonly first: number;
  readonly second: number;
  readonly killedAtMs: number;
  /** When the killed server answered again. */
  readonly returnedAtMs: number;
  /** Acknowledged writes that the store did not hold at the end. */
  readonly lost: number;
};

export type Summary = {
  readonly count: number;
  readonly errors: number;
  readonly medianMs: number;
  readonly slowestMs: number;
  /** The longest time in which no write was acknowledged. */
  readonly longestGapMs: number;
  /** When the first write that began after the kill was acknowledged: another server coordinates by then. */
  readonly takenOverAtMs: number;
};

export function summarize({ writes, killedAtMs }: Pick<Run, "writes" | "killedAtMs">): Summary {
  const done = writes.filter(({ isDone }) => isDone);
  const ends = done.map(endOf).sort((a, b) => a - b);
  const gaps = ends.slice(1).map((end, index) => end - (ends[index] ?? end));
  const times = writes.map(({ tookMs }) => tookMs).sort((a, b) => a - b);
  return {
    count: writes.length,
    errors: writes.length - done.length,
    medianMs: times[Math.floor(times.length / 2)] ?? 0,
    slowestMs: times.at(-1) ?? 0,
    longestGapMs: Math.max(0, ...gaps),
    takenOverAtMs: Math.min(...done.filter(({ startedMs }) => startedMs >= killedAtMs).map(endOf)),
  };
}

/** `892 writes, 0 errors, slowest 198 ms`. */
export function headline({ count, errors, slowestMs }: Summary): string {
  return `${count} writes, ${errors} ${errors === 1 ? "error" : "errors"}, slowest ${Math.ceil(slowestMs)} ms`;
}

/** One character for each `lastsMs / columns`, as high as the slowest write that began in it. */
export function sparkline(writes: readonly Write[], lastsMs: number, columns: number): string {
  const slowest = Array.from({ length: columns }, () => 0);
  for (const { startedMs, tookMs } of writes) {
    const column = Math.min(columns - 1, Math.floor((startedMs / lastsMs) * columns));
    slowest[column] = Math.max(slowest[column] ?? 0, tookMs);
  }
  const highest = Math.max(1, ...slowest);
  return slowest.map((ms) => (ms === 0 ? " " : (BARS[Math.ceil((ms / highest) * BARS.length) - 1] ?? " "))).join("");
}

const BARS = [..."▁▂▃▄▅▆▇█"];

function endOf({ startedMs, tookMs }: Write): number {
  return startedMs + tookMs;
}
