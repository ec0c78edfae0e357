/** When `collectAsHeapGrows` collects: on a heap and a clock that the test controls. */
import { deepEqual } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { collectAsHeapGrows } from "./heap-growth.ts";

const MIB = 1024 * 1024;
const LOOK_MS = 60_000;

/** The looks that bring a collection, if they find these MiB of heap and of arrays. */
function collectionsAt(context: TestContext, looks: ReadonlyArray<readonly [heap: number, arrays: number]>): number[] {
  context.mock.timers.enable({ apis: ["setInterval"] });
  const collections: number[] = [];
  let at = 0;
  const read = () => ({ heapBytes: (looks[at]?.[0] ?? 0) * MIB, arrayBytes: (looks[at]?.[1] ?? 0) * MIB });
  collectAsHeapGrows(read, () => collections.push(at));
  for (; at < looks.length; at++) {
    context.mock.timers.tick(LOOK_MS);
  }
  return collections;
}

test("a process that does not grow is never collected, however much it holds", (context) => {
  deepEqual(collectionsAt(context, Array(5).fill([24, 2000])), []);
});

test("heap and arrays count together, from the least since the last collection", (context) => {
  const looks = [24, 28, 32, 28, 24, 28, 32].map((heap) => [heap, heap - 14] as const);
  deepEqual(collectionsAt(context, looks), [2, 6]);
});

test("a large heap may grow by more", (context) => {
  const looks = [0, 100, 199, 200].map((arrays) => [400, arrays] as const);
  deepEqual(collectionsAt(context, looks), [3]);
});

test("under a heavy load, only every second look collects", (context) => {
  const looks = [0, 100, 200, 300, 400].map((arrays) => [24, arrays] as const);
  deepEqual(collectionsAt(context, looks), [1, 3]);
});
