// Only in a full run.
/** A real server that is told of 256 MiB stays within them, whatever is written. Linux reports the most that it has had. */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { nextInt, seedPrng } from "../../../src/base/prng.ts";
import { connect } from "../../../src/client/index.ts";
import { withCluster } from "../../support/cluster.ts";
import { synod, throughLauncher } from "../../support/processes.ts";
import type { ServerProcess } from "../../support/server-process.ts";

const MEMORY_BYTES = 256 * 1024 * 1024;
const VALUE = "v".repeat(100_000);
const skip = !existsSync("/proc/self/status") && "needs /proc";

function peakBytesOf({ pid }: ServerProcess): number {
  return 1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
}

test("60 clients that put 1.4 MB at once are all served within the memory", { skip }, async () => {
  await withCluster({ size: 1, settings: { max_memory_bytes: MEMORY_BYTES }, commandOf: throughLauncher }, async (cluster) => {
    const server = cluster.server(0);
    const value = "v".repeat(1_400_000);
    const put = async (): Promise<void> => {
      await using db = connect(server.clientAddress, { timeoutMs: 60_000, dialTimeoutMs: 60_000 });
      await db.put("one", value);
    };
    await Promise.all(Array.from({ length: 60 }, put));
    assert.ok(peakBytesOf(server) < MEMORY_BYTES, `${peakBytesOf(server)} bytes`);
  });
});

test("history and data stay within the memory, also under a quota that does not fit", { skip }, async (t) => {
  const settings = { max_memory_bytes: MEMORY_BYTES, quota_bytes: 2 * 1024 ** 3 };
  const commandOf = (command: readonly string[]) => ["env", `SYNOD_MAX_MEMORY_BYTES=${MEMORY_BYTES}`, ...throughLauncher(command)];
  await withCluster({ size: 1, settings, commandOf }, async (cluster) => {
    const server = cluster.server(0);
    const assertFits = (when: string): void => {
      const peak = peakBytesOf(server);
      t.diagnostic(`${when}: at most ${Math.round(peak / 2 ** 20)} MiB`);
      assert.ok(peak < MEMORY_BYTES, `${when}: ${peak} bytes`);
    };
    await using db = connect(server.clientAddress);
    const write = async (count: number, keyOf: (i: number) => string): Promise<void> => {
      for (let i = 0; i < count; i += 10) {
        await Promise.all(Array.from({ length: 10 }, (_, k) => db.put(keyOf(i + k), VALUE)));
      }
    };
    assert.match(readFileSync(`/proc/${server.pid}/cmdline`, "utf8"), /--initial-old-space-size=17\0/);
    await write(3000, () => "one");
    assertFits("one key");
    await assert.rejects(
      write(3000, (i) => `key/${i}`),
      { code: "no-space", message: /256 MiB of memory of this server hold at most/ },
    );
    await write(3000, (i) => `key/${i % 350}`);
    assertFits("full");
    assert.match(server.log, /The quota of 2 GiB does not fit/);
    assert.match((await synod(["status", "--endpoints", server.clientAddress])).stdout, /The quota of 2 GiB does not fit/);

    await server.kill();
    cluster.start();
    await cluster.awaitCoordinator();
    assert.equal(await db.get("one"), VALUE);
    assertFits("restart");
    await db.deleteRange({ prefix: "key/" });
    await db.put("new", VALUE);
  });
});

test("a full server replays a long log of scattered updates within the memory", { skip }, async (t) => {
  const memoryBytes = 640 * 1024 * 1024;
  const keys = 2550;
  const commandOf = (command: readonly string[]) => ["env", `SYNOD_MAX_MEMORY_BYTES=${memoryBytes}`, ...throughLauncher(command)];
  await withCluster({ size: 1, settings: { quota_bytes: 2 * 1024 ** 3 }, commandOf }, async (cluster) => {
    const server = cluster.server(0);
    const prng = seedPrng(1);
    await using db = connect(server.clientAddress, { timeoutMs: 60_000 });
    for (let round = 0; round < 4; round++) {
      for (let i = 0; i < keys; i += 10) {
        await Promise.all(Array.from({ length: 10 }, (_, k) => db.put(`key/${round === 0 ? i + k : nextInt(prng, 0, keys)}`, VALUE)));
      }
      assert.ok(peakBytesOf(server) < memoryBytes, `writes: ${peakBytesOf(server)} bytes`);
      t.diagnostic(`writes: at most ${Math.round(peakBytesOf(server) / 2 ** 20)} MiB`);
      await server.kill();
      cluster.start();
      await cluster.awaitCoordinator();
      assert.equal(await db.get("key/0"), VALUE);
      assert.ok(peakBytesOf(server) < memoryBytes, `restart: ${peakBytesOf(server)} bytes`);
    }
  });
});
