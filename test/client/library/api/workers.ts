/** What the tests of the work queue share. */
import { rejects } from "node:assert/strict";
import type { ClientEvent, Job, Queue, WorkOptions } from "../../../../src/client/index.ts";
import { eventually } from "../faults/cast.ts";

export const EMPTY = { waiting: 0, running: 0, failed: 0 };

export function numbers(count: number): number[] {
  return Array.from({ length: count }, (_, at) => at);
}

/** A worker that stops at the end of the block. */
export function worker<V>(queue: Queue<V>, handler: (job: Job<V>) => unknown, options: WorkOptions = {}) {
  const stop = new AbortController();
  const ended = rejects(queue.work(handler, { ...options, signal: stop.signal }), { name: "AbortError" });
  return {
    [Symbol.asyncDispose]() {
      stop.abort();
      return ended;
    },
  };
}

/** Waits until no job waits or runs, and so many have failed. */
export function settles(queue: Queue<unknown>, failed = 0): Promise<void> {
  return eventually("the jobs to end", async () => JSON.stringify(await queue.count()) === JSON.stringify({ ...EMPTY, failed }));
}

/** The messages of the errors in the background that have this code. */
export function reports(events: readonly ClientEvent[], code: string): string[] {
  return events.flatMap((event) => (event.kind === "background-error" && event.error.code === code ? event.error.message : []));
}

export function gate() {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return { open, opened };
}
