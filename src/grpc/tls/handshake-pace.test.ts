/** How many handshakes an address gets, with time told by the test. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_LIMITS } from "../limits.ts";
import { HandshakePace } from "./handshake-pace.ts";

test("an address begins some handshakes at once, waits for more, and is turned away for too many; others do not wait", () => {
  const pace = new HandshakePace({ handshakesAtOnce: 3, handshakesPerSecond: 0.25 });
  const take = (origin: string, now: number, count: number): readonly (number | null)[] =>
    Array.from({ length: count }, () => pace.take(origin, now));
  deepEqual(take("a", 0, 10), [0, 0, 0, 4000, 8000, 12_000, 16_000, 20_000, null, null]);
  equal(pace.take("b", 0), 0);
  deepEqual(take("a", 4000, 2), [20_000, null], "those that were turned away took no turn");
  deepEqual(take("a", 80_000, 4), [0, 0, 0, 4000]);
});

test("5,000 clients behind one address that all reconnect after a restart are let in", () => {
  const pace = new HandshakePace(DEFAULT_LIMITS);
  equal(Array.from({ length: 5000 }, () => pace.take("a", 0)).includes(null), false);
});
