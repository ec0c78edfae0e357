// Only in a full run.
/** Transactions that read a great deal, at a follower of three real servers: they leave the log alone, and may be too long to send. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fromBinary } from "@bufbuild/protobuf";
import { TxnRequestSchema, TxnResponseSchema } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { encode } from "../../../src/api/rpc/messages.ts";
import { withCluster } from "../../support/cluster.ts";
import { fill, TINY } from "../../support/fill.ts";
import { RawChannel } from "../../support/grpc-call.ts";

const TXN = "/etcdserverpb.KV/Txn";
const TIMEOUT_MS = 120_000;
const READS = 128;

function readsOf(from: string, end: string, countOnly: boolean): Uint8Array {
  const value = { key: Buffer.from(from), rangeEnd: Buffer.from(end), countOnly };
  return encode(TxnRequestSchema, { success: new Array(READS).fill({ request: { case: "requestRange", value } }) });
}

test("a transaction of many large reads", async (t) => {
  await withCluster({ size: 3 }, async (cluster) => {
    const coordinator = await cluster.awaitCoordinator();
    const follower = (coordinator + 1) % 3;
    const address = cluster.server(follower).clientAddress;
    const channel = cluster.own(new RawChannel(address));
    const db = cluster.clientOf(follower);
    const keys = await fill(cluster.server(coordinator).clientAddress, TINY, { most: 300_000 });
    const counts = readsOf("k", "l", true);

    await cluster.step(t, "its counts take no slot", async () => {
      const { decidedSlot } = await cluster.statusOf(coordinator);
      const { responses } = fromBinary(TxnResponseSchema, (await channel.call(TXN, counts, TIMEOUT_MS)).bytes);
      const found = responses.map(({ response }) => response.case === "responseRange" && Number(response.value.count));
      assert.deepEqual(found, new Array(READS).fill(keys));
      assert.equal((await cluster.statusOf(coordinator)).decidedSlot, decidedSlot);
    });

    await cluster.step(t, "puts go on meanwhile", async () => {
      let isAnswered = false;
      const answer = channel.call(TXN, counts, TIMEOUT_MS).finally(() => (isAnswered = true));
      let puts = 0;
      for (; !isAnswered; puts++) {
        await db.put("other", "1");
      }
      assert.equal((await answer).code, "OK");
      assert.ok(puts > 5, `${puts} puts`);
    });

    await cluster.step(t, "an answer above 4 GiB is refused with the remedy, by gRPC and by JSON", async () => {
      for (let i = 0; i < 33; i++) {
        await db.put(`v${i}`, "v".repeat(1024 * 1024));
      }
      const { code, details } = await channel.call(TXN, readsOf("v", "w", false), TIMEOUT_MS);
      assert.equal(code, "RESOURCE_EXHAUSTED");
      assert.match(details, /it has 4.1 GiB.*fewer keys at a time/);

      const success = new Array(READS).fill({ request_range: { key: btoa("v"), range_end: btoa("w") } });
      const response = await fetch(`http://${address}/v3/kv/txn`, { method: "POST", body: JSON.stringify({ success }) });
      assert.deepEqual([response.status, JSON.parse(await response.text()).message], [429, details]);
    });
  });
});
