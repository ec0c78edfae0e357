import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { followMemory } from "./memory-reading.ts";

/** What is seen of these limits, one each second. The machine had 1000 at the start, and 0 cannot be read. */
function seen(setting: Parameters<typeof followMemory>[0], limits: readonly number[]): readonly number[] {
  let [limit, nowMs] = [1000, 0];
  const read = (): number => {
    if (limit === 0) {
      throw new Error("EMFILE");
    }
    return limit;
  };
  const bytes = followMemory(setting, read, () => nowMs);
  return limits.map((next) => {
    [limit, nowMs] = [next, nowMs + 1000];
    return bytes();
  });
}

test("followMemory follows the limit both ways, but not its drift or a failed reading", () => {
  deepEqual(seen({ maxMemoryBytes: 1000, isMemorySet: false }, [980, 960, 0, 300, 4000]), [1000, 960, 960, 300, 4000]);
});

test("followMemory never exceeds max_memory_bytes, and keeps one that exceeded the machine", () => {
  deepEqual(seen({ maxMemoryBytes: 500 }, [1000, 300, 4000]), [500, 300, 500]);
  deepEqual(seen({ maxMemoryBytes: 1001 }, [1000, 300]), [1001, 300]); // the kernel rounds to pages
  deepEqual(seen({ maxMemoryBytes: 2000 }, [1000, 300]), [2000, 2000]);
});
