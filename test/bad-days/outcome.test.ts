/** The figures of a bad day, from made-up calls, and the verdict on them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { compare, serviceOf } from "./outcome.js";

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

test("a lost write or a blocked store is never noise", () => {
  const etcd = { servedPercent: 100, gapMs: 1500, lost: 0 };
  assert.equal(compare({ servedPercent: 91, gapMs: 3400, lost: 0 }, etcd), "no worse");
  assert.equal(compare({ ...etcd, gapMs: 3600 }, etcd), "slower");
  assert.equal(compare({ ...etcd, servedPercent: 89 }, etcd), "slower");
  assert.equal(compare({ ...etcd, lost: 1 }, etcd), "failed");
  assert.equal(compare({ ...etcd, servedPercent: 0 }, etcd), "failed");
  assert.equal(compare({ ...etcd, gapMs: 25_000 }, { ...etcd, servedPercent: 0, gapMs: 20_000 }), "no worse");
});
