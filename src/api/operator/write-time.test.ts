import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { isTimeKnown } from "./write-time.ts";

test("a time is only a bound before the server's start and after a gap, but not because its notes were thinned out", () => {
  const now = Date.UTC(2027, 0, 1);
  const isKnown = (ageSeconds: number, spanSeconds: number): boolean =>
    isTimeKnown({ afterMs: now - 1000 * (ageSeconds + spanSeconds), beforeMs: now - 1000 * ageSeconds }, now);
  deepEqual([isKnown(0, 2), isKnown(86_400, 48), isKnown(60, 48)], [true, true, false]);
  deepEqual(isTimeKnown({ afterMs: 0, beforeMs: now }, now), false);
});
