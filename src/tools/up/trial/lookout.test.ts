/** The lookout on a machine where answers take long. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { AdminClient } from "../../../connect/admin-client.ts";
import type { Cluster } from "../cluster.ts";
import { Lookout } from "./lookout.ts";

test("a slow coordinator is found, and keeps its place while it is late", async () => {
  const planned = { number: 1, clientAddress: "a:1", paxosAddress: "a:2" };
  const cluster = { running: [{ isPaused: false, planned }], ids: new Map([[1, 1]]) };
  const answerMs = [400, 400, 400, 400];
  const status = async ({ timeoutMs }: { readonly timeoutMs: number }) => {
    assert.ok((answerMs.shift() ?? 0) < timeoutMs, "too late");
    const members = [{ replicaId: 1n, paxosAddress: "a:2", kind: "voter" }];
    return { breakable: true, replicaId: 1n, role: "coordinator", blocked: "", ballot: "1.1", coordinator: "a:2", members };
  };
  const lookout = new Lookout(cluster as unknown as Cluster, { status } as unknown as AdminClient);
  const seen: number[] = [];
  while (answerMs.length > 0) {
    await lookout.look();
    seen.push(lookout.coordinator);
  }
  assert.deepEqual(seen, [0, 1, 1, 1]);
});
