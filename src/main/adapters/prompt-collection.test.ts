import { equal } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

test("promptCollection brings a full collection under the heap flags of bin/synod", () => {
  const program = `
    import { promptCollection } from ${JSON.stringify(import.meta.resolve("../../base/native.ts"))};
    import { constants } from "node:perf_hooks";
    let left = 3;
    const onCollections = (list) => {
      if (list.getEntries().some(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR)) {
        --left === 0 ? process.exit(0) : setTimeout(promptCollection, 200);
      }
    };
    new PerformanceObserver(onCollections).observe({ entryTypes: ["gc"] });
    setInterval(() => {}, 20);
    promptCollection();`;
  // An idle V8 would collect by itself after some seconds.
  const flags = ["--initial-old-space-size=256", "--max-semi-space-size=8", "--no-memory-reducer", "--input-type=module"];
  const { status, stderr } = spawnSync(process.execPath, [...flags, "-e", program], { timeout: 30_000, encoding: "utf8" });
  equal(status, 0, stderr);
});
