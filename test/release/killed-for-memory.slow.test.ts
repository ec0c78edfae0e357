// Only in a full run.
/** A directory whose last delete got 0.4.0 killed for its memory, and does so again at each start. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { KV } from "../../src/api/gen/etcd/rpc_pb.ts";
import { DISK_TMPDIR } from "../../src/base/testing/run-settings.ts";
import { ApiClient } from "../support/api-client.ts";
import { withCluster } from "../support/cluster.ts";
import { fill } from "../support/fill.ts";
import { LACKS_MEMORY_LIMITS, withMemoryLimit } from "../support/memory-limit.ts";
import { buildOf } from "../support/release.ts";

// Files in memory would count against the limit.
process.env["TMPDIR"] = DISK_TMPDIR;

const WAIT_MS = 120_000;
const LONG_KEYS = { keyBytes: 2000, valueBytes: 4, putsAtOnce: 100 };
const ALL = { key: Buffer.from("k"), rangeEnd: Buffer.from("l") };

test("it starts under the same limit, with the keys deleted", { skip: LACKS_MEMORY_LIMITS }, async (t) => {
  const old = await buildOf("c451f8e7");
  if (old.program === undefined) {
    t.skip(old.lack);
    return;
  }
  let isOld = true;
  await withMemoryLimit({ bytes: 2 ** 30, servers: 1 }, (limited) => {
    const commandOf = ([node = "", program = "", ...rest]: readonly string[]) => limited([node, isOld ? old.program : program, ...rest], 0);
    return withCluster({ size: 1, commandOf }, async (cluster) => {
      const server = cluster.server(0);
      const client = new ApiClient(server.clientAddress);
      t.after(() => client.close());
      await fill(server.clientAddress, LONG_KEYS, { most: (await fill(server.clientAddress, LONG_KEYS, {})) / 3 });
      await Promise.allSettled([client.call(KV.method.deleteRange, ALL, WAIT_MS)]);
      equal((await server.ended(WAIT_MS)).signal, "SIGKILL");
      cluster.start(0);
      equal((await server.ended(WAIT_MS)).signal, "SIGKILL");

      isOld = false;
      cluster.start(0);
      await cluster.awaitVoters([0], WAIT_MS);
      const reader = new ApiClient(server.clientAddress);
      t.after(() => reader.close());
      equal((await reader.call(KV.method.range, { ...ALL, countOnly: true }, WAIT_MS)).count, 0n);
    });
  });
});
