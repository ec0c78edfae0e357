/**
 * Waits until the machine has recovered from the last measurement. When a process that held gigabytes ends, a virtual machine hands the
 * free pages back to its host (Linux's free page reporting). That stops its disk for 100 to 400 ms every two seconds, for up to a minute.
 */
import { mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pause } from "../../test/support/wait.ts";

/** Enough for the 10 GB that etcd's greedy readers leave. */
export const CALM_WAIT_MS_MAX = 120_000;
/** Longer than the time between two such stops. */
const CALM_MS = 3000;
const STALL_MS = 60;
const PROBE_EVERY_MS = 10;
const BLOCK = Buffer.alloc(4096, 1);

/** Syncs small writes to the servers' disk until none has stalled for CALM_MS. Warns if they still do after `withinMs`. */
export async function awaitCalm(withinMs: number): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "synod-calm-"));
  const file = await open(join(folder, "probe"), "w");
  const begunAt = performance.now();
  let calmSince = begunAt;
  try {
    for (let at = begunAt; at - calmSince < CALM_MS && at - begunAt < withinMs; at = performance.now()) {
      await file.write(BLOCK, 0, BLOCK.length, 0);
      await file.datasync();
      await pause(PROBE_EVERY_MS);
      calmSince = performance.now() - at > STALL_MS ? performance.now() : calmSince;
    }
  } finally {
    await file.close();
    await rm(folder, { recursive: true });
  }
  if (calmSince > begunAt && performance.now() - calmSince < CALM_MS) {
    console.error(`WARNING: this machine stalls for more than ${STALL_MS} ms without any load. Latencies will show that.`);
  }
}
