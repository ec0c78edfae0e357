/** Answers find their calls, in whatever order and however often they come. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../base/testing/fast-check.ts";
import { leaseId } from "../../kv/model.ts";
import { StoreError } from "../terms/store-error.ts";
import { LeaseCalls } from "./lease-calls.ts";

const FIRST = 2 ** 47;
const ALL = [...Array(12).keys()];

test("each call ends once, with its own answer, and only open ones are asked again", async () => {
  const answers = fc.array(fc.array(fc.integer({ min: -2, max: ALL.length + 2 }), { maxLength: 5 }));
  await fc.assert(
    fc.property(answers, fc.subarray(ALL), (groups, expired) => {
      const asked: number[][] = [];
      const ends: unknown[][] = ALL.map(() => []);
      const calls = new LeaseCalls({
        clock: { nowMicros: () => 0 },
        driver: { wantTurn: () => {} },
        firstNumber: FIRST,
        ask: (_, questions) => asked.push(questions.map(({ number }) => number - FIRST)),
      });
      for (const [i, own] of ends.entries()) {
        calls.add(leaseId(1n), true, {
          deadline: expired.includes(i) ? 1 : 9,
          done: (one) => own.push(one),
          fail: () => own.push("failed"),
        });
      }
      calls.onCoordination(null, true);
      calls.flush();
      calls.tick({ now: 2, outage: undefined }, () => "late");
      for (const group of groups) {
        calls.onAnswers(group.map((i) => ({ number: FIRST + i, seconds: i })));
      }
      calls.onCoordination(null, true);
      calls.flush();
      const open = ALL.filter((i) => !expired.includes(i) && !groups.flat().includes(i));
      deepEqual(asked.flat(), [...ALL, ...open]);
      equal(calls.count, open.length);
      calls.failAll(new StoreError("unavailable", "not-applied", "stopped"));
      const expected = ALL.map((i) => [expired.includes(i) || open.includes(i) ? "failed" : i]);
      deepEqual(ends, expected);
    }),
  );
});
