import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { Remembered } from "./remember.ts";

test("a full cache forgets what was set longest ago, and more of it for a long key", () => {
  const cache = new Remembered<true>(2000);
  const keys = ["a", "b", "c", "d"].map((letter) => letter.repeat(500));
  const held = (): string => keys.flatMap((key) => (cache.has(key) ? key[0] : [])).join("");
  for (const at of [0, 1, 2, 0, 3]) {
    cache.set(keys[at] ?? "", true);
  }
  const before = held();
  cache.set("e".repeat(1000), true);
  deepEqual([before, held()], ["acd", "d"]);
});
