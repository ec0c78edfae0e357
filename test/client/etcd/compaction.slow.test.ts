/** etcd's runbook for purging a value and freeing space, by the same steps on etcd and on Synod; then Synod's other ways to its state. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { KV, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { ApiClient } from "../../support/api-client.ts";
import { withCluster } from "../../support/cluster.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { synod } from "../../support/processes.ts";
import { KINDS, withServers } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";

const bytes = (text: string): Uint8Array => Buffer.from(text);
const LEAKED = "leaked".repeat(100_000);
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** The revision that replaces one leaked value and deletes another. */
const PURGED = 4n;

function clientOf(t: TestContext, endpoint: string): ApiClient {
  const client = new ApiClient(endpoint);
  t.after(() => client.close());
  return client;
}

async function leakAndPurge(client: ApiClient): Promise<void> {
  for (const key of ["deleted", "replaced"]) {
    await client.call(KV.method.put, { key: bytes(key), value: bytes(LEAKED) });
  }
  await client.call(KV.method.txn, {
    success: [
      { request: { case: "requestDeleteRange", value: { key: bytes("deleted") } } },
      { request: { case: "requestPut", value: { key: bytes("replaced"), value: bytes("new") } } },
    ],
  });
  await client.call(KV.method.compact, { revision: PURGED, physical: true });
  await client.call(Maintenance.method.defragment, {});
}

async function assertPurged(client: ApiClient): Promise<void> {
  const { kvs } = await until("a read", () => client.call(KV.method.range, { ...ALL, revision: PURGED }));
  const watch = client.watch();
  watch.send({ requestUnion: { case: "createRequest", value: { ...ALL, startRevision: PURGED, prevKv: true } } });
  const { events } = await watch.until("the events of the compaction's revision", (response) => response.events.length > 0);
  watch.close();
  const snapshot = Buffer.concat((await client.stream(Maintenance.method.snapshot, {})).map(({ blob }) => blob));
  assert.deepEqual(
    {
      keys: kvs.length,
      events: events.slice(0, 2).map(({ kv, prevKv }) => `${Buffer.from(kv?.key ?? [])} ${kv?.version} ${prevKv?.version}`),
      isInSnapshot: snapshot.includes("leaked"),
      isInSize: (await client.call(Maintenance.method.status, {})).dbSize > LEAKED.length,
      compactRevision: (await client.call(Maintenance.method.hashKV, {})).compactRevision,
    },
    { keys: 1, events: ["deleted 0 undefined", "replaced 2 undefined"], isInSnapshot: false, isInSize: false, compactRevision: PURGED },
  );
  assert.match(JSON.stringify(await client.ask(KV.method.compact, { revision: PURGED })), /has been compacted/);
}

const etcd = etcdWithAllChecks();
for (const kind of KINDS) {
  const skip = kind === "etcd" && etcd === undefined && "there is no etcd 3.5.30 or newer";
  test(`${kind}: what a compaction's own revision ended is gone, also after a restart`, { skip }, async (t) => {
    await withServers(kind, kind === "etcd" ? { program: [etcd?.program ?? ""] } : {}, async (servers) => {
      const client = clientOf(t, servers.endpoint(0));
      await leakAndPurge(client);
      await assertPurged(client);
      await servers.cluster.server(0).kill();
      servers.cluster.start(0);
      await assertPurged(clientOf(t, servers.endpoint(0)));
    });
  });
}

test("it is gone from a backup, and from a member that catches up by a snapshot", { skip: ONLY_IN_FULL }, async (t) => {
  await withCluster(
    { size: 3, settings: { snapshot_every_slots: 20, keep_slots: 0, keep_bytes: 0, quorum: "majority" } },
    async (cluster) => {
      const away = cluster.server(2);
      await away.stop();
      const client = clientOf(t, cluster.server(0).clientAddress);
      await until("a read", () => client.call(KV.method.range, ALL));
      await leakAndPurge(client);
      const backup = join(cluster.folder, "backup");
      assert.equal((await synod(["backup", backup, "--endpoints", cluster.server(0).clientAddress])).status, 0);
      assert.ok(!readFileSync(backup).includes("leaked"));
      for (let i = 0; i < 200; i++) {
        await client.call(KV.method.put, { key: bytes("later"), value: bytes(`${i}`) });
      }
      away.start();
      await until("the snapshot", () => away.log.includes("snapshot-loaded") || null);
      await cluster.awaitEqual();
      await assertPurged(clientOf(t, away.clientAddress));
    },
  );
});
