/** When the log may be written on the main thread, by the times that flushes took. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { FlushPace, SHORT_FLUSH_MS, SHORT_WRITE_BYTES_MAX, SLOW_FLUSHES_MS_MAX } from "./flush-pace.ts";

function allowsAfter(...times: number[]): boolean {
  const pace = new FlushPace();
  for (const ms of times) {
    pace.note(ms);
  }
  return pace.allows(4096);
}

test("the event loop waits for a disk only after a short flush", () => {
  equal(allowsAfter(), false);
  equal(allowsAfter(2 * SHORT_FLUSH_MS, 1), false);
  equal(allowsAfter(2 * SHORT_FLUSH_MS, SHORT_FLUSH_MS), true);
});

test("a busy machine makes single flushes long; a slow disk makes all of them long", () => {
  const half = SLOW_FLUSHES_MS_MAX / 2;
  equal(allowsAfter(SHORT_FLUSH_MS, half, half), true);
  equal(allowsAfter(SHORT_FLUSH_MS, half, half, 1), false);
  equal(allowsAfter(SHORT_FLUSH_MS, half, SHORT_FLUSH_MS, half, 1), true);
  equal(allowsAfter(SHORT_FLUSH_MS, 2 * SLOW_FLUSHES_MS_MAX), false);
  equal(allowsAfter(SHORT_FLUSH_MS, 2 * SLOW_FLUSHES_MS_MAX, SHORT_FLUSH_MS), true);
});

test("large writes go to the thread pool", () => {
  const pace = new FlushPace();
  pace.note(SHORT_FLUSH_MS);
  equal(pace.allows(SHORT_WRITE_BYTES_MAX), true);
  equal(pace.allows(SHORT_WRITE_BYTES_MAX + 1), false);
});
