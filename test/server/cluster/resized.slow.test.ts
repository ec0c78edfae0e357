// Only in a full run.
/** The kernel's limit of a running server changes, as when Kubernetes resizes a pod. */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { DISK_TMPDIR } from "../../../src/base/testing/run-settings.ts";
import { withCluster } from "../../support/cluster.ts";
import { fill, TINY } from "../../support/fill.ts";
import { LACKS_MEMORY_LIMITS, withMemoryLimit } from "../../support/memory-limit.ts";
import { until } from "../../support/wait.ts";

// Files in memory would count against the limit.
process.env["TMPDIR"] = DISK_TMPDIR;

const MIB = 2 ** 20;

for (const [title, size, shape] of [
  ["a lone server with tiny keys", 1, TINY],
  ["one of three servers, written to through another,", 3, { keyBytes: 20, valueBytes: 20_000, putsAtOnce: 5 }],
] as const) {
  test(`${title} outlives a limit of twice its use, and takes more when that rises`, { skip: LACKS_MEMORY_LIMITS }, () =>
    withMemoryLimit({ bytes: 4096 * MIB, servers: size }, (commandOf, resize) =>
      withCluster({ size, commandOf, settings: { quorum: "majority" } }, async (cluster) => {
        const small = size - 1;
        const { clientAddress } = cluster.server(0);
        const lower = async (): Promise<number> => {
          const { memoryBytes } = await cluster.awaitStatus(small, "load", ({ revision }) => revision > 100n);
          resize(small, 2 * Number(memoryBytes));
          return 2 * Number(memoryBytes);
        };
        const [keys, bytes] = await Promise.all([fill(clientAddress, shape, {}), lower()]);
        await fill(clientAddress, shape, { most: keys / 2 }); // history
        resize(small, bytes + 160 * MIB);
        const client = cluster.clientOf(0);
        await until("room", () => client.put("more", "v".repeat(MIB)));
        ok((await fill(clientAddress, shape, {})) > keys * 1.2);
        await cluster.awaitEqual();
        deepEqual(
          cluster.servers.map(({ running }) => running),
          Array(size).fill(true),
        );
      }),
    ),
  );
}
