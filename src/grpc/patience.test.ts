/** Connecting over real sockets: whose slowness a timeout counts, and which addresses are dialled. */
import { equal } from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { type TestContext, test } from "node:test";
import type { ConnectOptions } from "./channel.ts";
import { connect, TOO_SLOW } from "./client.ts";
import { GrpcServer } from "./server.ts";
import { testServices } from "./testing/services.ts";

function outcomeOf(t: TestContext, options: ConnectOptions): Promise<string | undefined> {
  return new Promise((resolve) => {
    const events = { onConnected: () => resolve("connected"), onRefused: () => resolve("refused") };
    const channel = connect(options, { ...events, onClosed: (_reason, code) => resolve(code) });
    t.after(() => channel.close());
  });
}

async function serve(t: TestContext): Promise<number> {
  const server = new GrpcServer(testServices({}).services);
  t.after(() => server.close());
  return (await server.listen("127.0.0.1", 0)).port;
}

test("a stall of this process is not counted against the server", async (t) => {
  const outcome = outcomeOf(t, { host: "127.0.0.1", port: await serve(t), connectTimeoutMs: 800 });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 900);
  equal(await outcome, "connected");
});

test("a machine that accepts, and whose server says nothing, is slow", async (t) => {
  const mute = createServer().listen(0, "127.0.0.1");
  t.after(() => mute.close());
  await once(mute, "listening");
  equal(await outcomeOf(t, { host: "127.0.0.1", port: (mute.address() as AddressInfo).port, connectTimeoutMs: 100 }), TOO_SLOW);
});

test("given addresses are tried in turn, and the name is not looked up", async (t) => {
  const addresses = [
    { address: "::1", family: 6 },
    { address: "127.0.0.1", family: 4 },
  ];
  equal(await outcomeOf(t, { host: "peer.invalid", port: await serve(t), addresses }), "connected");
});
