/** The check of the watch stream on a thin link, played by a server of node:http2. The seeds have no links that are thin. */
import { deepEqual } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { messagePrefix } from "../../base/message-prefix.ts";
import { Caller } from "../calls/caller.ts";
import { connect } from "../connect.ts";
import { KV, Watch, WatchResponse } from "../wire/etcd.ts";
import { encode } from "../wire/protobuf.ts";
import { Watches } from "./watches.ts";

const framed = (message: Uint8Array): Buffer => Buffer.concat([messagePrefix(message.length), message]);

test("a watch gets a message that takes longer than silenceMs to arrive", { timeout: 60_000 }, async (context) => {
  const kv = { key: Buffer.from("k"), value: Buffer.alloc(350), modRevision: 2 };
  let trickle = (): void => {};
  const server = createServer((request, response) => {
    response.writeHead(200, { "content-type": "application/grpc" }).addTrailers({ "grpc-status": "0" });
    if (request.url !== Watch.watch.path) {
      trickle(); // one piece for each check
      return void response.end(framed(encode(KV.range.response, { header: { revision: 2 } })));
    }
    let rest = framed(encode(WatchResponse, { events: [{ kv }] }));
    request.once("data", () => {
      response.write(framed(encode(WatchResponse, { created: true })));
      trickle = () => {
        response.write(rest.subarray(0, 100));
        rest = rest.subarray(100);
      };
    });
  }).listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  await using db = connect(`127.0.0.1:${(server.address() as AddressInfo).port}`, { silenceMs: 500 });
  const { value: change } = await db.watch("k", { after: 1, signal: context.signal })[Symbol.asyncIterator]().next();
  deepEqual([change.revision, change.value.length], [2, 350]);
});

test("a command's watch gets a response that each stream needs longer than silenceMs to begin", { timeout: 60_000 }, async (context) => {
  const server = createServer((request, response) => {
    response.writeHead(200, { "content-type": "application/grpc" }).addTrailers({ "grpc-status": "0" });
    if (request.url !== Watch.watch.path) {
      return void response.end(framed(encode(KV.range.response, { header: { revision: 2 } })));
    }
    request.once("data", () => response.write(framed(encode(WatchResponse, { created: true }))));
    const measuring = setTimeout(() => response.write(framed(encode(WatchResponse, { events: [{ kv: { modRevision: 2 } }] }))), 1500);
    request.once("close", () => clearTimeout(measuring));
  });
  context.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  await using caller = new Caller(`127.0.0.1:${(server.address() as AddressInfo).port}`, { silenceMs: 500 });
  const responses = new Watches(caller, context.signal).from({ key: Buffer.from("k"), startRevision: 2 }, { inParts: true });
  deepEqual((await responses.next()).value.events[0]?.kv.modRevision, 2);
});
