/** The bodies of calls by JSON: compressed, too long, and invalid. Over real sockets. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { SLOW } from "../../base/testing/run-settings.js";
import { ask, serve } from "./testing/serving.js";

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
});

test("the error about a bad value does not quote all of it", async (t) => {
  const { port } = await serve(t);
  const { status, text } = await ask(port, RANGE, { body: `{"limit":"${"x".repeat(1_000_000)}"}` });
  equal(status, 400);
  match(text, /RangeRequest.limit/);
  equal(text.length < 2000, true);
});
