/**
 * Perl's Net::Etcd decodes each chunk of HTTP/1 by itself, and takes a list in several chunks for an empty one. So the raw chunks of each
 * unary call that can have a long answer are counted.
 */
import { deepEqual, ok } from "node:assert/strict";
import { createConnection } from "node:net";
import { type Servers, testOnBoth } from "../../support/stores.ts";

const KEYS_A_TXN = 100;
const PREFIX = { key: btoa("svc/"), range_end: btoa("svc0") };
const LARGE = { key: btoa("large") };
const LEASE = 7;

/** The chunks of an answer. One with a `Content-Length` counts as one chunk. */
async function chunksOf(servers: Servers, path: string, request: object): Promise<readonly string[]> {
  const address = new URL(`http://${servers.endpoint(0)}`);
  const body = JSON.stringify(request);
  const socket = createConnection(Number(address.port), address.hostname);
  socket.write(`POST /v3/${path} HTTP/1.1\r\nhost: ${address.host}\r\nconnection: close\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
  const [head = "", content = ""] = Buffer.concat(await socket.toArray())
    .toString()
    .split("\r\n\r\n");
  // JSON has no line ends of this kind, so lengths and chunks alternate.
  return /chunked/.test(head) ? content.split("\r\n").filter((_, line) => line % 2 === 1) : [content];
}

testOnBoth("a long unary answer in JSON is one chunk", {}, async (servers) => {
  await servers.ask(0, "lease/grant", { ID: LEASE, TTL: 3600 });
  for (const keys of [100, 300, 5000]) {
    for (let from = 0; from < keys; from += KEYS_A_TXN) {
      const putOf = (index: number) => ({ key: btoa(`svc/${from + index}`.padEnd(40, ".")), value: btoa("v".repeat(100)), lease: LEASE });
      await servers.ask(0, "kv/txn", { success: Array.from({ length: KEYS_A_TXN }, (_, index) => ({ request_put: putOf(index) })) });
    }
    await servers.ask(0, "kv/put", { ...LARGE, value: btoa("v".repeat(200 * keys)) });
    const calls: readonly (readonly [path: string, request: object])[] = [
      ["kv/range", PREFIX],
      ["kv/range", LARGE],
      ["kv/txn", { success: [{ request_range: PREFIX }] }],
      ["kv/put", { ...LARGE, prev_kv: true }],
      ["lease/timetolive", { ID: LEASE, keys: true }],
      ["kv/deleterange", { ...PREFIX, prev_kv: true }],
    ];
    for (const [path, request] of calls) {
      const [first = "", ...others] = await chunksOf(servers, path, request);
      deepEqual([path, keys, others.length], [path, keys, 0]);
      ok(first.length > 40 * keys && "header" in JSON.parse(first), first.slice(0, 200));
    }
  }
});
