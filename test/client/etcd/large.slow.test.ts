// Only in a full run.
/** Large requests and answers at a follower of three servers, by gRPC, JSON and WebSocket: each waits its turn, and none is refused. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Client, credentials } from "@grpc/grpc-js";
import { WebSocket } from "ws";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { encode } from "../../../src/api/rpc/messages.ts";
import { pathOf } from "../../../src/grpc/terms/path.ts";
import { ApiClient } from "../../support/api-client.ts";
import { withCluster } from "../../support/cluster.ts";
import { until } from "../../support/wait.ts";

const KEYS = 100;
const VALUE = Buffer.alloc(800_000, "0123456");
const STREAMS = 5000;
const CALL_MS = 120_000;
const RANGE = { key: Buffer.from("k"), rangeEnd: Buffer.from("l") };
const JSON_RANGE = { key: btoa("k"), range_end: btoa("l") };

function assertAll(values: readonly (Uint8Array | string | undefined)[]): void {
  const isRight = (value: Uint8Array | string = "") => VALUE.equals(typeof value === "string" ? Buffer.from(value, "base64") : value);
  assert.deepEqual([values.length, values.every(isRight)], [KEYS, true]);
}

test("large requests and answers", async (t) => {
  await withCluster({ size: 3, settings: { max_concurrent_streams: STREAMS + 1 } }, async (cluster) => {
    const index = await cluster.awaitCoordinator();
    const follower = cluster.server((index + 1) % 3);
    const address = follower.clientAddress;
    const client = new ApiClient(address);
    t.after(() => client.close());
    const post = (path: string, body: object) => fetch(`http://${address}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });

    await t.test("more puts in flight on one connection than may wait in the server", async () => {
      const foreign = new Client(address, credentials.createInsecure());
      const same = (bytes: Buffer) => bytes;
      const put = (_: unknown, i: number) =>
        new Promise((resolve) => {
          const request = Buffer.from(encode(KV.method.put.input, { key: Buffer.from(`k${i}`), value: VALUE }));
          foreign.makeUnaryRequest(pathOf(KV.method.put), same, same, request, resolve);
        });
      const errors = await Promise.all(Array.from({ length: KEYS }, put));
      foreign.close();
      assert.deepEqual(errors.filter(Boolean), []);
    });

    await t.test("a range by JSON", async () => {
      const { kvs, count } = (await (await post("kv/range", JSON_RANGE)).json()) as { kvs: { value: string }[]; count: string };
      assert.equal(count, `${KEYS}`);
      assertAll(kvs.map(({ value }) => value));
    });

    await t.test("a delete returns its pairs, and watchers by JSON get them as one answer", async () => {
      const request = { create_request: { ...JSON_RANGE, prev_kv: true } };
      const lines = await post("watch", request);
      const socket = new WebSocket(`ws://${address}/v3/watch`, { maxPayload: 2 ** 30 });
      await once(socket, "open");
      socket.send(JSON.stringify(request));
      await once(socket, "message");
      const message = once(socket, "message");
      const { prevKvs } = await client.call(KV.method.deleteRange, { ...RANGE, prevKv: true }, CALL_MS);
      assertAll(prevKvs.map(({ value }) => value));
      const chunks: Uint8Array[] = [];
      for await (const chunk of lines.body ?? []) {
        if (chunks.push(chunk) > 1 && chunk.at(-1) === 0x0a) {
          break;
        }
      }
      for (const text of [`${Buffer.concat(chunks)}`.split("\n")[1] ?? "", `${(await message)[0]}`]) {
        assertAll(JSON.parse(text).result.events.map((event: { prev_kv: { value: string } }) => event.prev_kv.value));
      }
      socket.close();
      await cluster.awaitEqual();
    });

    await t.test("thousands of watch streams and a put on one connection; the log tells of the limit", async () => {
      const key = Buffer.from("watched");
      const watches = Array.from({ length: STREAMS }, () => client.watch());
      for (const watch of watches) {
        watch.send({ requestUnion: { case: "createRequest", value: { key } } });
      }
      await Promise.all(watches.map((watch) => watch.until("its creation", ({ created }) => created)));
      await client.call(KV.method.put, { key }, CALL_MS);
      await Promise.all(watches.map((watch) => watch.until("the put", ({ events }) => events.length === 1)));
      await until("the warning", async () => /max_concurrent_streams allows/.exec(follower.log));
    });
  });
});
