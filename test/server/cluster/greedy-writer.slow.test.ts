// Only in a full run.
/**
 * A greedy connection fills the write queue of a server, whose peers are stopped so that nothing leaves it. Other clients' writes are still
 * taken, and pass those that wait. Little memory keeps the queue short.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiClient } from "../../support/api-client.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { until } from "../../support/wait.ts";

const PATIENCE_MS = 120_000;
/** 12 MB in all. The server holds 8 MiB of writes. */
const PUTS = 6000;
const VALUE = Buffer.alloc(2000, "v");
const KEY = Buffer.from("greedy");
const SETTINGS = { max_memory_bytes: 256 * 2 ** 20, request_timeout_ms: PATIENCE_MS };

/** The revision of a put through the JSON gateway. */
async function putByHttp(address: string): Promise<bigint> {
  const response = await fetch(`http://${address}/v3/kv/put`, { method: "POST", body: JSON.stringify({ key: btoa("http") }) });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return BigInt(JSON.parse(text).header.revision);
}

async function crowd(cluster: Cluster, index: number): Promise<void> {
  const address = cluster.server(index).clientAddress;
  const [greedy, polite] = [new ApiClient(address), new ApiClient(address)];
  const native = cluster.nativeClient({ endpoints: [address], timeoutMs: PATIENCE_MS });
  const put = async (client: ApiClient, key: Buffer): Promise<bigint> =>
    (await client.call(KV.method.put, { key, value: VALUE }, PATIENCE_MS)).header?.revision ?? 0n;
  const readStale = (client: ApiClient) => client.call(KV.method.range, { key: KEY, serializable: true }, PATIENCE_MS);
  await Promise.all([put(polite, KEY), native.put("native", "first")]);

  for (const other of cluster.others(index)) {
    other.signal("SIGSTOP");
  }
  const refusals: string[] = [];
  const flood = Array.from({ length: PUTS }, () => put(greedy, KEY).catch((error: Error) => void refusals.push(error.message)));
  await readStale(greedy); // its reads do not wait for its writes, which have all arrived now
  await until("the queue to be full", () => refusals.length > 0 || null, PATIENCE_MS);
  const others = Promise.all([put(polite, Buffer.from("polite")), putByHttp(address), native.put("native", "second")]);
  await Promise.race([others, readStale(polite)]);
  for (const other of cluster.others(index)) {
    other.signal("SIGCONT");
  }

  const [politeRevision] = await others;
  const revisions = (await Promise.all(flood)).filter((revision) => revision !== undefined);
  assert.deepEqual(new Set(refusals), new Set(["etcdserver: too many requests"]));
  assert.ok(revisions.filter((revision) => revision > politeRevision).length > PUTS / 6, "the polite put passed those that waited");
  greedy.close();
  polite.close();
}

test("a full write queue refuses only the greedy connection, and the others pass it", async (t) => {
  await withCluster({ size: 3, settings: SETTINGS }, async (cluster) => {
    await cluster.step(t, "at the coordinator", async () => crowd(cluster, await cluster.awaitCoordinator()));
    await cluster.step(t, "at a follower", async () => crowd(cluster, ((await cluster.awaitCoordinator()) + 1) % 3));
  });
});
