/** How many handshakes an address gets, with time told by the test. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { HandshakePace } from "./handshake-pace.js";

test("an address begins some handshakes at once, waits for more, and is turned away for too many; others do not wait", () => {
  const pace = new HandshakePace({ handshakesAtOnce: 3, handshakesPerSecond: 1 });
  const take = (origin: string, now: number, count: number): readonly (number | null)[] =>
    Array.from({ length: count }, () => pace.take(origin, now));
  deepEqual(take("a", 0, 10), [0, 0, 0, 1000, 2000, 3000, 4000, 5000, null, null]);
  equal(pace.take("b", 0), 0);
  deepEqual(take("a", 1000, 2), [5000, null], "those that were turned away took no turn");
  deepEqual(take("a", 20_000, 4), [0, 0, 0, 1000]);
});
