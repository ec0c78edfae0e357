import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { REMEMBERED_MAX, remember } from "./remember.js";

test("a full cache forgets the entry that was set longest ago", () => {
  const cache = new Map(Array.from({ length: REMEMBERED_MAX }, (_, i) => [String(i), true]));
  remember(cache, "0", true);
  remember(cache, "new", true);
  deepEqual([cache.size, cache.has("0"), cache.has("1"), cache.has("new")], [REMEMBERED_MAX, true, false, true]);
});
