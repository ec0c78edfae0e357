/** Sends many requests at a time and measures them, for `bench` and `check perf`. It must never count a failed request as done. */

import { keepAlive, NEVER, waitFor } from "../../client/waiting.ts";
import { clearProgress, showProgress } from "../../terminal/output/status-line.ts";

const LIVE_LINE_MS = 200;
const BAR_COLUMNS = 40;

/** The requests to send. */
export type Load = {
  readonly total: number;
  /** The number of requests in flight. */
  readonly clients: number;
  /** Spreads the requests evenly over this time, and sends none after it. Default: as fast as possible. */
  readonly durationMs?: number;
  /** Stops the run early. */
  readonly signal: AbortSignal;
  readonly send: (index: number) => Promise<unknown>;
};

/** The result of a run. */
export type Measured = {
  /** The latencies of the successful requests, sorted. */
  readonly latenciesMs: Float64Array;
  readonly perSecond: number;
  readonly failed: number;
  readonly firstError: unknown;
};

/** Runs a load. If stderr is a terminal, it shows the progress in one line. */
export async function measure({ total, clients, durationMs, signal, send }: Load): Promise<Measured> {
  const latenciesMs: number[] = [];
  const failures = { failed: 0, firstError: undefined as unknown };
  const startedAt = performance.now();
  const endsAt = startedAt + (durationMs ?? NEVER);
  const perSecond = (): number => Math.round((latenciesMs.length * 1000) / (performance.now() - startedAt));
  let next = 0;
  const runClient = async (): Promise<void> => {
    while (next < total && !signal.aborted && performance.now() < endsAt) {
      const index = next++;
      if (durationMs !== undefined) {
        await waitFor({ endsAt: startedAt + (durationMs * index) / total });
      }
      const sentAt = performance.now();
      try {
        await send(index);
        latenciesMs.push(performance.now() - sentAt);
      } catch (error) {
        failures.failed++;
        failures.firstError ??= error;
      }
    }
  };
  const endLine = liveLine(() => `${latenciesMs.length} of ${total}, ${perSecond()}/s, ${failures.failed} failed`);
  await keepAlive(Promise.all(Array.from({ length: Math.min(clients, total) }, runClient)));
  endLine();
  return { perSecond: perSecond(), latenciesMs: Float64Array.from(latenciesMs).sort(), ...failures };
}

/** The lowest of the sorted values that at least `share` of them do not exceed. */
export function percentile(sorted: Float64Array, share: number): number {
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0;
}

/** One bar for each power of two, from the fastest request to the slowest. */
export function histogram(sortedMs: Float64Array): string[] {
  const powerAbove = (ms: number): number => Math.floor(Math.log2(Math.max(ms, 1 / 8))) + 1;
  const first = powerAbove(percentile(sortedMs, 0));
  const counts = Array.from({ length: powerAbove(percentile(sortedMs, 1)) - first + 1 }, () => 0);
  for (const ms of sortedMs) {
    const at = powerAbove(ms) - first;
    counts[at] = (counts[at] ?? 0) + 1;
  }
  const bar = (count: number): string => "█".repeat(Math.ceil((BAR_COLUMNS * count) / Math.max(1, ...counts)));
  return counts.map((count, at) => `${`< ${2 ** (first + at)} ms`.padStart(10)}  ${bar(count)} ${count}`);
}

/** Returns a function that removes the line. */
function liveLine(text: () => string): () => void {
  showProgress(text());
  const timer = setInterval(() => showProgress(text()), LIVE_LINE_MS);
  return () => {
    clearInterval(timer);
    clearProgress();
  };
}
