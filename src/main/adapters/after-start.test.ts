import assert from "node:assert/strict";
import { test } from "node:test";
import { shrinkHeap } from "../../base/native.ts";
import { onceQuiet, shrinkSmallHeap } from "./after-start.ts";

const MIB = 1024 * 1024;

test("the work waits while the process is busy, and is done once", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let cpuMs = 0;
  let runs = 0;
  onceQuiet(
    () => runs++,
    () => cpuMs,
  );
  const runsByLook = [2000, 5000, 1500, 500, 50].map((usedMs) => {
    cpuMs += usedMs;
    t.mock.timers.tick(5000);
    return runs;
  });
  assert.deepEqual(runsByLook, [0, 0, 0, 1, 1]);
});

test("a small heap is collected, and a large one is left alone", async (t) => {
  const shrink = t.mock.fn(shrinkHeap);
  const garbage = new WeakRef({});
  await new Promise(setImmediate); // until then the reference keeps it
  shrinkSmallHeap(64 * MIB, shrink);
  assert.equal(shrink.mock.callCount(), 0);
  shrinkSmallHeap(16 * MIB, shrink);
  assert.equal(shrink.mock.callCount(), 1);
  assert.equal(garbage.deref(), undefined);
});
