/** The table of `npm run bench -- large`, from made-up runs: it shows each missed target and each failure. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { textOf } from "../../../bench/large-store/table.ts";

const side = (system: string, cpu: number, failed: number) => ({
  system,
  figures: [
    { name: "CPU", value: cpu, target: { timesEtcd: 0.5 } },
    { name: "failed", value: failed, target: { atMost: 0 } },
  ],
});

test("each size has a column, and a miss or a failure is shown", () => {
  const run = { row: "flood", machine: "A machine." };
  const text = textOf([
    { ...run, size: 1, sides: [side("Synod", 6, 1), side("etcd", 10, 0)] },
    { ...run, size: 0.1, sides: [side("Synod", 5, 0), side("etcd", 10, 3)] },
    { ...run, size: 0.5, sides: [{ system: "Synod", figures: [], failure: "failed: no answer" }, side("etcd", 10, 0)] },
  ]);
  assert.ok(text.includes("| CPU | 5 / 10 | none / 10 | 6 / 10 **missed** | 0.5 x etcd |"), text);
  assert.ok(text.includes("| failed | 0 / 3 | none / 0 | 1 / 0 **missed** | 0 |"), text);
  assert.ok(text.includes("- In **flood** at size 0.5, Synod failed: no answer"), text);
});
