/** A graceful stop answers the calls that a client began before it heard of the stop. */
import { equal } from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:http2";
import { createConnection } from "node:net";
import { Duplex, PassThrough, type Writable } from "node:stream";
import { type TestContext, test } from "node:test";
import { startServer } from "../../../src/main/embedded/index.ts";
import { PATIENCE_MS, pause } from "../../support/wait.ts";

/** A framed PutRequest for the key "a". */
const PUT = Buffer.from([0, 0, 0, 0, 3, 0x0a, 1, 0x61]);
const HEADERS = { ":method": "POST", ":path": "/etcdserverpb.KV/Put", "content-type": "application/grpc", te: "trailers" };
/** Far longer than an idle server takes to stop. */
const DELAY_MS = 300;

async function connected(context: TestContext) {
  const server = await startServer({ inMemory: true, drainMs: PATIENCE_MS, requestTimeoutMs: PATIENCE_MS });
  const socket = createConnection(Number(server.endpoint.split(":").at(-1)), "127.0.0.1");
  const uplink = new PassThrough();
  uplink.pipe(socket);
  const pair = { readable: socket, writable: uplink } as never; // Node's types know only pairs of web streams
  const session = connect("http://127.0.0.1", { createConnection: () => Duplex.from(pair) });
  session.on("error", () => {});
  context.after(() => {
    session.destroy();
    return server.stop();
  });
  await once(session, "localSettings");
  const begin = () => {
    const call = session.request(HEADERS).resume();
    const status = new Promise((resolve, reject) => {
      const onFields = (fields: Record<string, unknown>) => "grpc-status" in fields && resolve(fields["grpc-status"]);
      call.on("response", onFields).on("trailers", onFields).on("error", reject).on("close", resolve);
    });
    return { call, status };
  };
  return { server, socket, begin };
}

test("a write that is on the wire at a stop succeeds", async (context) => {
  const { server, socket, begin } = await connected(context);
  socket.cork();
  const { call, status } = begin();
  call.end(PUT);
  await once(call, "finish");
  void server.stop();
  await pause(DELAY_MS);
  socket.uncork();
  equal(await status, "0");
});

for (const bytes of [0, 6]) {
  test(`a write of which ${bytes} bytes were sent at a stop succeeds`, async (context) => {
    const { server, begin } = await connected(context);
    const { call, status } = begin();
    await new Promise((resolve) => call.write(PUT.subarray(0, bytes), resolve));
    void server.stop();
    await pause(DELAY_MS);
    call.end(PUT.subarray(bytes));
    equal(await status, "0");
  });
}

const JSON_PUT = JSON.stringify({ key: "YQ==" });
const JSON_HEADERS = { "content-type": "application/json", expect: "100-continue" };

/** Each sends the headers of a put. `call` emits `continue` once the server has them. */
const BEGIN_JSON: Record<string, (endpoint: string) => { call: Writable; status: Promise<unknown> }> = {
  "HTTP/1": (endpoint) => {
    const call = request(`http://${endpoint}/v3/kv/put`, { method: "POST", headers: JSON_HEADERS });
    return { call, status: once(call, "response").then(([response]) => response.resume().statusCode, String) };
  },
  "HTTP/2": (endpoint) => {
    const session = connect(`http://${endpoint}`).on("error", () => {});
    const call = session.request({ ":method": "POST", ":path": "/v3/kv/put", ...JSON_HEADERS }).resume();
    return { call, status: once(call, "response").then(([fields]) => fields[":status"], String) };
  },
};

for (const [version, begin] of Object.entries(BEGIN_JSON)) {
  test(`a JSON write by ${version} whose body arrives during a stop succeeds`, async () => {
    await using server = await startServer({ inMemory: true, drainMs: PATIENCE_MS, requestTimeoutMs: PATIENCE_MS });
    const { call, status } = begin(server.endpoint);
    await once(call, "continue");
    void server.stop();
    await pause(DELAY_MS);
    call.end(JSON_PUT);
    equal(await status, 200);
  });

  test(`a JSON write by ${version} that is still incomplete after drain_ms gets status 503`, async () => {
    await using server = await startServer({ inMemory: true, drainMs: 0, requestTimeoutMs: PATIENCE_MS });
    const { call, status } = begin(server.endpoint);
    await once(call, "continue");
    await server.stop();
    equal(await status, 503);
  });
}
