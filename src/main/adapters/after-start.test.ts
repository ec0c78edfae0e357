import assert from "node:assert/strict";
import { test } from "node:test";
import { collectGarbage } from "../../base/native.js";
import { onceQuiet, shrinkSmallHeap } from "./after-start.js";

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

/** Whether `shrinkSmallHeap` frees an object that nothing refers to. */
async function freesGarbage(): Promise<boolean> {
  const garbage = new WeakRef({});
  await new Promise(setImmediate); // until then the reference keeps it
  shrinkSmallHeap();
  return garbage.deref() === undefined;
}

test("a small heap is collected, and a large one is left alone", {
  skip: process.version.startsWith("v20.") && "Node 20 lacks this collection",
}, async () => {
  assert.equal(await freesGarbage(), true);
  const large = new Array(8_000_000).fill(0.5);
  collectGarbage(); // moves it to the old part, and leaves V8 no reason to collect by itself
  assert.equal(await freesGarbage(), false);
  assert.equal(large.at(-1), 0.5);
});
