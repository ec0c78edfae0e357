// Only in a full run.
/**
 * Servers in cgroups stay below 90 % of their limits beside watchers, slow readers and a frozen member, and those get right answers.
 * These are a few short rows of `npm run bench -- memory --companions all`.
 */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { DISK_TMPDIR } from "../../../src/base/testing/run-settings.ts";
import { playRows, type RowResult } from "../../support/memory/play.ts";
import { type MemoryRow, titleOf } from "../../support/memory/rows.ts";
import { LACKS_MEMORY_LIMITS } from "../../support/memory-limit.ts";

// Files in memory would count against the limit.
process.env["TMPDIR"] = DISK_TMPDIR;

type Case = { readonly title: string; readonly mib: number; readonly servers: number; readonly rows: readonly MemoryRow[] };

function alone(title: string, mib: number, store: MemoryRow["store"], companions: readonly string[]): Case {
  return { title, mib, servers: 1, rows: companions.map((companion) => ({ store, companion, at: ["coordinator"], writers: "same" })) };
}

function atFollower(title: string, store: MemoryRow["store"], companions: readonly string[]): Case {
  return { title, mib: 512, servers: 3, rows: companions.map((companion) => ({ store, companion, at: ["follower"], writers: "other" })) };
}

const CASES = [
  alone("200 watchers get one delete of all keys", 256, "tiny", ["watchers"]),
  alone("a slow snapshot, and a slow watcher of a delete, keep history", 256, "large", ["slow-snapshot", "slow-watch"]),
  alone("200 watchers resume before a delete", 512, "few-tiny", ["resuming-watchers"]),
  atFollower("a follower has slow readers, and then drops its state", "large", ["slow-range", "slow-snapshot", "slow-backup", "frozen"]),
  atFollower("backups and a watcher that keep up are not ended", "half", ["prompt-snapshot", "prompt-backup", "prompt-watch"]),
];

for (const { title, rows, ...options } of CASES) {
  test(`within ${options.mib} MiB, ${title}`, { skip: LACKS_MEMORY_LIMITS }, async (t) => {
    const results: RowResult[] = [];
    await playRows(rows, options, (result) => {
      t.diagnostic(`${titleOf(result.row)}: ${result.text}`);
      results.push(result);
    });
    deepEqual(
      results.map(({ hasPassed, text }) => (hasPassed ? "passed" : text)),
      rows.map(() => "passed"),
    );
  });
}
