/** A real server whose connections are all taken by streams: who still gets in, and what the others are told. */
import { equal, match } from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { test } from "node:test";
import { WebSocket } from "ws";
import { splitAddress } from "../../../src/base/address.ts";
import { withCluster } from "../../support/cluster.ts";
import { synod } from "../../support/processes.ts";

const PLACES = 6;

test("a full house of streams", async (t) => {
  await withCluster({ size: 1, settings: { max_connections: PLACES } }, async (cluster) => {
    const address = cluster.server(0).clientAddress;
    const ask = (path: string, body?: string, localAddress = "127.0.0.1") =>
      new Promise<string>((resolve, reject) => {
        const options = { ...splitAddress(address), path, localAddress, method: body === undefined ? "GET" : "POST", agent: false };
        const sent = request(options, async (answer) => resolve(`${answer.statusCode} ${(await answer.toArray()).join("")}`));
        sent.on("error", reject).end(body);
      });
    const put = (from?: string) => ask("/v3/kv/put", '{"key":"YQ=="}', from);
    const fill = async (...messages: readonly string[]) => {
      for (let i = 0; i < PLACES; i++) {
        const socket = new WebSocket(`ws://${address}/v3/watch`).on("error", () => {});
        t.after(() => socket.terminate());
        await once(socket, "open");
        for (const message of messages) {
          socket.send(message);
          await once(socket, "message");
        }
      }
    };
    const create = '{"create_request":{"key":"Yg=="}}';

    await t.test("WebSockets without a watch are idle, and make room", async () => {
      await fill();
      match(await put(), /^200/);
      await fill(create, '{"cancel_request":{}}');
      match(await put(), /^200/);
    });

    await t.test("among watches, probes and operators get in, and others hear of max_connections", async () => {
      await fill(create);
      for (let i = 0; i < 20; i++) {
        match(await put(), /^503 .*max_connections/);
      }
      match(await ask("/livez"), /^200/);
      match(await ask("/readyz"), /^200/);
      equal((await synod(["status", "--endpoints", address])).status, 0);
    });

    await t.test("the address with the most connections loses one to another", { skip: process.platform !== "linux" }, async () => {
      match(await put("127.0.0.2"), /^200/);
    });
  });
});
