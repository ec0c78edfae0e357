/** The balancing client against small HTTP/2 servers that misbehave on demand. If it repeated more than Go's, it would hide failures. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { constants, createServer, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, createServer as createTcpServer, type Server } from "node:net";
import { type TestContext, test } from "node:test";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { BalancingClient } from "../../support/balancing-client.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";

type Handler = (stream: ServerHttp2Stream) => void;

const serve: Handler = (stream) => {
  stream.respond({}, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": 0 })).end(Buffer.alloc(5));
};
const unavailable: Handler = (stream) => stream.respond({ "grpc-status": 14, "grpc-message": "no leader" }, { endStream: true });
const giveUp: Handler = (stream) => stream.respond({ "grpc-status": 4 }, { endStream: true });
const refuse: Handler = (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM);
/** Node cannot name stream 0 as the last, so the first call is served. */
const goAway: Handler = (stream) => (stream.id === 1 ? serve(stream) : stream.session?.goaway(constants.NGHTTP2_NO_ERROR, 1));

/** The failures of six calls. One more server takes connections, and never completes a handshake. */
async function failuresOf(t: TestContext, method: "put" | "range", handlers: readonly Handler[]): Promise<object> {
  const servers: Server[] = [
    createTcpServer((socket) => socket.on("error", () => undefined).resume()),
    ...handlers.map((handle) =>
      createServer().on("stream", (stream: ServerHttp2Stream) => handle(stream.on("error", () => undefined).resume())),
    ),
  ];
  for (const server of servers) {
    server.on("connection", (socket) => socket.unref());
  }
  await Promise.all(servers.map((server) => once(server.listen(0, "127.0.0.1").unref(), "listening")));
  const client = new BalancingClient(servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`));
  t.after(() => client.close());
  await until("the handshakes", () => client.connections === handlers.length || null);
  for (let call = 0; call < 6; call++) {
    await (method === "put" ? client.call(KV.method.put, {}, PATIENCE_MS) : client.call(KV.method.range, {}, PATIENCE_MS));
  }
  return client.failures;
}

for (const [title, method, handlers, failures] of [
  ["an unavailable server fails its share of the puts", "put", [serve, serve, unavailable], { "no leader": 2 }],
  ["a read is repeated at the next server", "range", [serve, unavailable], {}],
  ["a put is repeated if the server's deadline came first", "put", [serve, giveUp], {}],
  ["a refused put is sent again", "put", [serve, refuse], {}],
  ["a put beyond a GOAWAY is sent again", "put", [serve, goAway], {}],
  ["a put that is refused twice fails", "put", [refuse, refuse], { "stream refused": 6 }],
] as const) {
  test(title, async (t) => assert.deepEqual(await failuresOf(t, method, handlers), failures));
}
