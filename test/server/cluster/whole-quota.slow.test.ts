/** Whatever a server in a cgroup has held before, large values get its whole quota without a restart, and it stays within its memory. */
import { equal, ok } from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { test } from "node:test";
import { DISK_TMPDIR, sized } from "../../../src/base/testing/run-settings.ts";
import { fill, overwrite, type Shape, TINY } from "../../support/fill.ts";
import { ALL, LEASE, type Stage, withStage } from "../../support/memory/stage.ts";
import { LACKS_MEMORY_LIMITS } from "../../support/memory-limit.ts";
import { PATIENCE_MS } from "../../support/wait.ts";

// Files in memory would count against the limit.
process.env["TMPDIR"] = DISK_TMPDIR;

const HOT_KEYS = 1280;
/** Its keys differ from the tiny ones. */
const MEDIUM: Shape = { keyBytes: 12, valueBytes: 10_000, putsAtOnce: 4 };
/** More than the buffers of a socket take. */
const UNREAD_KEYS = 1000;

async function heartbeats(stage: Stage): Promise<void> {
  const puts = stage.limitBytes > 2 ** 28 ? 2_000_000 : 500_000;
  const { hasGivenUp, failure } = await overwrite(stage.writerAddress, TINY, { keys: HOT_KEYS, puts, patienceMs: PATIENCE_MS });
  ok(!hasGivenUp, failure);
}

const PASTS = {
  overwrites: heartbeats,
  async "overwrites beside a reader that never reads"(stage: Stage): Promise<void> {
    await fill(stage.writerAddress, MEDIUM, { most: UNREAD_KEYS });
    const list = request(`http://${stage.writerAddress}/v3/kv/range`, { method: "POST" }).end(JSON.stringify(ALL));
    const [unread] = await once(list, "response");
    unread.on("error", () => {}); // the server ends it
    const isOver = (): boolean => stage.cluster.server(0).log.includes("ran short of memory");
    // Each version takes more than 64 bytes, so these would fill all memory.
    await overwrite(stage.writerAddress, TINY, { keys: HOT_KEYS, puts: stage.limitBytes / 64, patienceMs: PATIENCE_MS, isOver });
    ok(isOver(), "the reader was ended");
    list.destroy();
  },
  async "a delete of a full store of tiny keys"(stage: Stage): Promise<void> {
    await stage.grantLease();
    await stage.fillWithHistory(TINY, LEASE);
    await stage.deleteAll("lease");
  },
} as const;

type Case = readonly [mib: number, past: keyof typeof PASTS];
const SHORT: readonly Case[] = [[256, "overwrites"]];
const FULL = [256, 512].flatMap((mib) => Object.keys(PASTS).map((past) => [mib, past] as Case));

for (const [mib, past] of sized({ short: SHORT, full: FULL })) {
  test(`within ${mib} MiB, large values get the whole quota after ${past}`, { skip: LACKS_MEMORY_LIMITS }, (t) =>
    withStage({ mib, servers: 1, program: process.env["SYNOD_PROGRAM"] }, async (stage) => {
      await stage.step(past, () => PASTS[past](stage));
      await stage.step("fill", () => stage.fill(MEDIUM));
      const keys = await stage.count();
      const fitting = await stage.keysInQuota(MEDIUM);
      const large = keys - (past.startsWith("overwrites") ? HOT_KEYS : 0);
      ok(large > 0.98 * fitting, `${large} of ${fitting} values were stored`);

      const server = stage.cluster.server(0);
      await server.kill();
      await stage.step("restart", async () => server.start());
      equal(await stage.count(), keys);
      t.diagnostic(stage.cells.join(", "));
      ok(stage.fits, stage.cells.join(", "));
    }),
  );
}
