/** Which slot counts as the slowest of the last minutes. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { type Slot, slot } from "../../../paxos/terms/ids.ts";
import { UNKNOWN_ELECTORATE } from "./electorate.ts";
import { SETTLED_MICROS, SLOW_KEPT_MICROS, Slowest } from "./slowest.ts";

const MINUTE = 60_000_000;
const traceOf = (at: Slot) => ({ slot: at, moments: [], writes: 1, wallMs: 0, ...UNKNOWN_ELECTORATE });

test("the slowest slot stands until it is too old, and the slowest since then follows it", () => {
  const slowest = new Slowest();
  const answer = (at: number, took: number, now: number): void => {
    slowest.answered(slot(at), took, now);
    slowest.settle(now + SETTLED_MICROS, traceOf);
  };
  answer(1, 50, 0);
  answer(2, 900, 1);
  answer(3, 100, 2);
  answer(4, 300, 2 * MINUTE);
  answer(5, 200, 4 * MINUTE);
  equal(slowest.trace(4 * MINUTE)?.slot, 2);
  equal(slowest.trace(SLOW_KEPT_MICROS + 2)?.slot, 4);
  equal(slowest.trace(SLOW_KEPT_MICROS + 2 * MINUTE)?.slot, 5);
  equal(slowest.trace(SLOW_KEPT_MICROS + 4 * MINUTE), null);
});
