/** Our server and our client against `node:http2`, which ends a stream whose DATA uses a setting before it is acknowledged. */
import { deepEqual, equal } from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectHttp2, createSecureServer, createServer, type Http2Session, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { type TestContext, test } from "node:test";
import { connect } from "./client.ts";
import { GrpcServer } from "./server.ts";
import { GRPC_STATUS } from "./terms/status.ts";
import { testServices } from "./testing/services.ts";
import { grpcMessage, u32 } from "./testing/wire.ts";
import type { Security } from "./tls/client.ts";

const BYTES = 3_000_000;
const WINDOWS = [70_000, 200_000, 900_000];
const pem = (name: string): string => readFileSync(new URL(`testdata/${name}.pem`, import.meta.url), "utf8");

/** Widens the windows while the other end waits for them, and then counts what `stream` brings. */
async function widenAndRead(session: Http2Session, stream: NodeJS.ReadableStream): Promise<number> {
  session.setLocalWindowSize(100 * BYTES);
  await once(stream, "readable");
  for (const initialWindowSize of WINDOWS) {
    await new Promise((resolve) => session.settings({ initialWindowSize }, resolve));
  }
  let bytes = 0;
  for await (const chunk of (stream as ServerHttp2Stream).iterator({ destroyOnReturn: false })) {
    bytes += chunk.length;
  }
  return bytes;
}

async function callOf(t: TestContext, server: Server, message: Uint8Array, security?: Security) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const nothing = () => {};
  const { port } = server.address() as AddressInfo;
  const channel = connect({ host: "127.0.0.1", port, security }, { onConnected: nothing, onRefused: nothing, onClosed: nothing });
  t.after(() => {
    channel.close();
    server.close();
  });
  return await channel.unary("/test.Service/Echo", message);
}

function answer(stream: ServerHttp2Stream, text: string): void {
  stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
  stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(grpcMessage(Buffer.from(text)));
}

for (const [method, request] of [
  ["Size", u32(BYTES)],
  ["Count", Buffer.concat([u32(1), u32(BYTES)])],
] as const) {
  test(`the answer of ${method} arrives whole at a client that widens its windows meanwhile`, async (t) => {
    const server = new GrpcServer(testServices().services);
    t.after(() => server.close());
    const session = connectHttp2(`http://127.0.0.1:${(await server.listen("127.0.0.1", 0)).port}`);
    t.after(() => session.destroy());
    await once(session, "connect");
    const call = session.request({ ":method": "POST", ":path": `/test.Service/${method}`, "content-type": "application/grpc" });
    call.end(grpcMessage(request));
    equal(await widenAndRead(session, call), 5 + BYTES);
  });
}

test("a request arrives whole at a server that widens its windows meanwhile", async (t) => {
  const server = createServer().on("stream", async (stream: ServerHttp2Stream) => {
    answer(stream, String(await widenAndRead(stream.session as Http2Session, stream)));
  });
  const { status, message = [] } = await callOf(t, server, new Uint8Array(BYTES));
  deepEqual([status, Buffer.from(message).toString()], [GRPC_STATUS.OK, String(5 + BYTES)]);
});

test(":scheme is https with TLS, and http without", async (t) => {
  const sayScheme = (stream: ServerHttp2Stream, headers: Record<string, unknown>) => answer(stream.resume(), String(headers[":scheme"]));
  const secure = createSecureServer({ cert: pem("server"), key: pem("server-key") }).on("stream", sayScheme);
  const replies = [
    await callOf(t, secure, u32(1), { kind: "certificate", trustsAnyone: true }),
    await callOf(t, createServer().on("stream", sayScheme), u32(1)),
  ];
  deepEqual(
    replies.map(({ message = [] }) => Buffer.from(message).toString()),
    ["https", "http"],
  );
});
