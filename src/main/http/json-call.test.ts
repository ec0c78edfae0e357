/** Requests by JSON: their targets and deadlines, and bodies that are compressed, too long, or invalid. Over real sockets. */
import { deepEqual, equal, match } from "node:assert/strict";
import { createConnection } from "node:net";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { SLOW } from "../../base/testing/run-settings.ts";
import { ask, post, say, serve } from "./testing/serving.ts";

const RANGE = "/v3/kv/range";
const base64 = (length: number): string => Buffer.alloc(length, "x").toString("base64");

test("a body may be compressed with gzip, and is bounded by what it unpacks to", SLOW, async (t) => {
  const { port } = await serve(t, "anybody", { messageBytesMax: 10_000 });
  const send = async (body: Uint8Array | string, encoding = "gzip"): Promise<readonly [status: number, text: string]> => {
    const { status, text } = await ask(port, RANGE, { body, headers: { "content-encoding": encoding } });
    return [status, text];
  };
  deepEqual(await send(gzipSync(`{"key":"${base64(5000)}"}`)), [200, "{}"]);
  equal((await send(gzipSync('{"key":7}')))[0], 400, "it was read");
  const [status, text] = await send(gzipSync(`{"key":"${base64(50_000_000)}"}`));
  equal(status, 400);
  match(text, /request is too large/);
  match((await send('{"key":"YQ=="}'))[1], /the body is not gzip/);
  match((await send("{}", "br"))[1], /content-encoding is 'br'; expected gzip/);
  equal((await send("{}", "identity"))[0], 200);
  equal((await send("{}", "UTF-8"))[0], 200);
});

test("the error about a bad value does not quote all of it", async (t) => {
  const { port } = await serve(t);
  const { status, text } = await ask(port, RANGE, { body: `{"limit":"${"x".repeat(30_000)}"}` });
  equal(status, 400);
  match(text, /RangeRequest.limit/);
  equal(text.length < 2000, true);
});

test("a target may begin with two slashes, or be a whole URL whose host counts", async (t) => {
  const { port } = await serve(t);
  const statusOf = async (target: string, headers = ""): Promise<string> => {
    const socket = createConnection({ port, host: "127.0.0.1" });
    t.after(() => socket.destroy());
    return (await say(socket, post(target, headers))).slice(9, 12);
  };
  for (const target of [`/${RANGE}`, "//v3beta/kv/range", `http://127.0.0.1:8000${RANGE}`, `HTTPS://a.example.org/${RANGE}?a=b`]) {
    equal(await statusOf(target), "200", target);
  }
  const browser = "sec-fetch-site: same-origin\r\n";
  deepEqual([await statusOf(RANGE, browser), await statusOf(`http://a.example.org${RANGE}`, browser)], ["200", "403"]);
});

test("Grpc-Timeout ends a call that waits with 504, and a stream with its error, and the handlers hear of it", async (t) => {
  const { port, calls, watches } = await serve(t);
  const headers = { "grpc-timeout": "300m" };
  const answers = Promise.all([ask(port, "/v3/kv/put", { headers }), ask(port, "/v3/watch", { headers })]);
  while (calls[0] === undefined || watches[0] === undefined) {
    await new Promise(setImmediate);
  }
  const [{ responder, stream }, watch] = [calls[0], watches[0]];
  const heard: string[] = [];
  responder.onCancel(stream, () => heard.push("put"));
  watch.onCancel(() => heard.push("watch"));
  watch.sendHeaders();
  for (const leftMs of [responder.deadlineMs(stream), watch.deadlineMs()]) {
    equal(leftMs !== undefined && leftMs <= 300, true);
  }
  const [put, watched] = await answers;
  deepEqual([put.status, JSON.parse(put.text).code, JSON.parse(watched.text).error.grpc_code], [504, 4, 4]);
  deepEqual(heard.sort(), ["put", "watch"]);
});
