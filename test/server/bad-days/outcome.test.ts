/** The figures of a bad day, from made-up calls, and the verdict on them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { failedSince, serviceOf, summaryOf, worseIn } from "./outcome.ts";

const answered = (sentAt: number, answeredAt: number) => ({ sentAt, answeredAt });

test("the gap begins with the fault, and calls count once the store answers again", () => {
  const calls = [answered(0, 10), { sentAt: 200 }, answered(300, 900), answered(900, 910), { sentAt: 950 }];
  assert.deepEqual(serviceOf(calls, 100, 1000), { servedPercent: 50, gapMs: 800 });
});

test("a silence at the end is a gap", () => {
  assert.equal(serviceOf([answered(0, 10), answered(20, 30), { sentAt: 40 }], 0, 1000).gapMs, 970);
});

test("a late answer to a call from before the fault is not service", () => {
  assert.equal(serviceOf([answered(0, 110), { sentAt: 200 }], 100, 1000).servedPercent, 0);
});

const GOOD = { isBlocked: false, servedPercent: 100, gapMs: 1500, lost: 0 };

test("a lost write, a blocked store or a needless election is never noise", () => {
  const blocked = { ...GOOD, isBlocked: true, servedPercent: 0, gapMs: 30_000 };
  assert.deepEqual(worseIn({ ...GOOD, servedPercent: 91, gapMs: 3400 }, GOOD), []);
  assert.deepEqual(worseIn({ ...GOOD, servedPercent: 89, gapMs: 3600 }, GOOD), ["calls served", "gap"]);
  assert.deepEqual(worseIn({ ...GOOD, lost: 1 }, blocked), ["lost writes"]);
  assert.deepEqual(worseIn({ ...GOOD, elections: 1 }, { ...GOOD, elections: 0 }), ["elections"]);
  assert.deepEqual(worseIn(blocked, GOOD), ["blocked"]);
  assert.deepEqual(worseIn({ ...GOOD, gapMs: 35_000 }, blocked), []);
});

test("failed calls count from the fault on, and a few more than etcd's are noise", () => {
  assert.equal(failedSince([{ sentAt: 50 }, { sentAt: 200 }, answered(300, 900), { sentAt: 950 }], 100), 2);
  const verdict = (ours: number, theirs: number) => worseIn({ ...GOOD, failed: ours }, { ...GOOD, failed: theirs }).join();
  assert.deepEqual([verdict(2, 0), verdict(3, 0), verdict(52, 40), verdict(53, 40)], ["", "failed calls", "", "failed calls"]);
});

test("the median and the worst are taken of each figure, and the worst shows a single bad run", () => {
  const runs = [
    { ...GOOD, gapMs: 900, lost: 2 },
    { ...GOOD, isBlocked: true, servedPercent: 0, gapMs: 30_000 },
    { ...GOOD, servedPercent: 80 },
  ];
  assert.deepEqual(summaryOf(runs), {
    median: { isBlocked: false, servedPercent: 80, gapMs: 1500, lost: 0 },
    worst: { isBlocked: true, servedPercent: 0, gapMs: 30_000, lost: 2 },
  });
  assert.equal(summaryOf([GOOD, { ...GOOD, gapMs: 2500 }]).median.gapMs, 2000);
});
