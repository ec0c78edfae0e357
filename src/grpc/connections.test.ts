/**
 * The limits on all connections of a server together, over real sockets: a full house of idle ones, clients that never read, clients that
 * never finish a request. Each time the one that costs most pays, and a client that behaves is served.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createConnection, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { Client, credentials } from "@grpc/grpc-js";
import { SLOW } from "../base/testing/run-settings.ts";
import type { Channel } from "./channel.ts";
import { connect } from "./client.ts";
import { Connections, type Conversation } from "./connections.ts";
import { RESET_BUDGET } from "./http2/flood-guard.ts";
import { ERROR, encodeFrame, encodeSettings, FLAG, FRAME, PREFACE, readU32, SETTING } from "./http2/frames.ts";
import { HpackDecoder } from "./http2/hpack-decoder.ts";
import { HpackEncoder } from "./http2/hpack-encoder.ts";
import { DEFAULT_LIMITS } from "./limits.ts";
import { GrpcServer, type GrpcServerOptions } from "./server.ts";
import type { Caller } from "./terms/caller.ts";
import type { GrpcLimits } from "./terms/limits.ts";
import { type ServiceLog, testServices } from "./testing/services.ts";
import { dataFrame, grpcMessage, parseFrames, requestFields, u32 } from "./testing/wire.ts";
import { secretOf } from "./tls/secret.ts";
import { TlsServer } from "./tls/server.ts";

const MIB = 1024 * 1024;
const linuxOnly = process.platform === "linux" ? {} : { skip: "needs a second loopback address" };
const PING_ANSWER = encodeFrame(FRAME.PING, FLAG.ACK, 0, new Uint8Array(8));

type Started = { readonly port: number; readonly server: GrpcServer; readonly log: ServiceLog; readonly met: readonly string[] };

async function start(t: TestContext, limits: Partial<GrpcLimits>, options: Partial<GrpcServerOptions> = {}): Promise<Started> {
  const { services, log } = testServices(limits);
  const met: string[] = [];
  const onLimit = (address: string, reason: string) => met.push(`${address.replace(/:\d+$/, "")} ${reason}`);
  const server = new GrpcServer({ ...services, onLimit, ...options });
  const { port } = await server.listen("127.0.0.1", 0);
  t.after(() => server.close());
  return { port, server, log, met };
}

/** A connection that sends `parts` and keeps what comes; `ended` is the error code of the GOAWAY that it ends with, -1 without one. */
class Raw {
  readonly ended: Promise<number>;
  readonly socket: Socket;
  private readonly chunks: Buffer[] = [];

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on("data", (chunk: Buffer) => {
      this.chunks.push(chunk);
      socket.write(PING_ANSWER); // whether or not it was asked for
    });
    socket.on("error", () => {});
    // `once` of node:events would reject where a write fails first.
    this.ended = new Promise((resolve) => socket.once("close", resolve)).then(() => {
      const goodbye = parseFrames(Buffer.concat(this.chunks), new HpackDecoder(1 << 16)).find(({ type }) => type === FRAME.GOAWAY);
      return goodbye === undefined ? -1 : readU32(goodbye.payload, 4);
    });
  }

  static async open(t: TestContext, port: number, ...parts: readonly Uint8Array[]): Promise<Raw> {
    const raw = new Raw(createConnection({ port, host: "127.0.0.1" }));
    t.after(() => raw.socket.destroy());
    await once(raw.socket, "connect");
    raw.socket.write(
      Buffer.concat([PREFACE, encodeFrame(FRAME.SETTINGS, 0, 0, encodeSettings([[SETTING.INITIAL_WINDOW_SIZE, 0]])), ...parts]),
    );
    await new Promise((resolve) => raw.socket.once("data", resolve).once("close", resolve));
    return raw;
  }
}

/** A well-behaved client; each `echo` is one call. */
function client(t: TestContext, port: number): { readonly echo: (text: string) => Promise<string> } {
  const made = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), { "grpc.use_local_subchannel_pool": 1 });
  t.after(() => made.close());
  const same = (bytes: Buffer): Buffer => bytes;
  const echo = (text: string) =>
    new Promise<string>((resolve) => {
      made.makeUnaryRequest("/test.Service/Echo", same, same, Buffer.from(text), (error, value) =>
        resolve(error?.message ?? String(value)),
      );
    });
  return { echo };
}

/** Whole unary calls on streams 1, 3, ... */
function calls(method: string, message: Uint8Array, count = 1): readonly Uint8Array[] {
  const encoder = new HpackEncoder();
  return Array.from({ length: count }, (_, i) => [
    encodeFrame(FRAME.HEADERS, FLAG.END_HEADERS, 2 * i + 1, encoder.encode(requestFields(`/test.Service/${method}`))),
    dataFrame(2 * i + 1, grpcMessage(message), true),
  ]).flat();
}

test("a full house of idle connections shuts nobody out: the one that was idle longest makes room", async (t) => {
  const { port, server, met } = await start(t, { connectionsMax: 4 });
  const idle: Raw[] = [];
  for (let i = 0; i < 4; i++) {
    idle.push(await Raw.open(t, port));
  }
  assert.equal(await client(t, port).echo("let in"), "let in");
  assert.equal(await idle[0]?.ended, ERROR.NO_ERROR);
  assert.equal(server.connections, 4);
  assert.deepEqual(met, ["127.0.0.1 Its connection was ended: idle, and others need the place."]);
});

test("an address that opens connections without end pays with its own, although others were idle longer", linuxOnly, async (t) => {
  const { port } = await start(t, { connectionsMax: 4 });
  const slow = createConnection({ port, host: "127.0.0.1", localAddress: "127.0.0.2" });
  t.after(() => slow.destroy());
  const outcome = (event: string): Promise<string> =>
    once(
      slow.on("error", () => {}),
      event,
    ).then(() => event);
  await outcome("connect");
  const first = Promise.race([outcome("data"), outcome("close")]);
  const flood: Raw[] = [];
  for (let i = 0; i < 12; i++) {
    flood.push(await Raw.open(t, port));
  }
  assert.equal(await flood[7]?.ended, ERROR.NO_ERROR);
  slow.write(PREFACE);
  assert.equal(await first, "data");
});

test("connections whose calls wait for the server are not ended for a newcomer", async (t) => {
  const { port, log, met } = await start(t, { connectionsMax: 1 });
  await Raw.open(t, port, ...calls("Hold", u32(1)));
  const late = createConnection({ port, host: "127.0.0.1" });
  late.on("error", () => {});
  await new Promise((resolve) => late.once("close", resolve));
  assert.deepEqual(met, ["127.0.0.1 Its new connection was refused: max_connections is reached, and all others are busy."]);
  assert.equal(log.held.length, 1);
});

test("if all connections are busy, a newcomer takes one from another address that has two more", linuxOnly, async (t) => {
  const { port, met } = await start(t, { connectionsMax: 2, guestsMax: 1 });
  const enter = (localAddress: string) => {
    const socket = createConnection({ port, host: "127.0.0.1", localAddress }).on("error", () => {});
    t.after(() => socket.destroy());
    socket.write(Buffer.concat([PREFACE, encodeFrame(FRAME.SETTINGS, 0, 0, new Uint8Array(0)), ...calls("Hold", u32(1))]));
    return once(socket, "data");
  };
  for (const host of [1, 1, 2, 3]) {
    await enter(`127.0.0.${host}`);
  }
  assert.deepEqual(met, [
    "127.0.0.1 Its connection was ended: max_connections is reached, and this address has the most.",
    "127.0.0.3 Its new connection serves only probes and operators: max_connections is reached, and all others are busy.",
  ]);
});

test("guests make room for each other, and are asked to leave", async (t) => {
  const { port, server } = await start(t, { connectionsMax: 1, guestsMax: 1 });
  await Raw.open(t, port, ...calls("Hold", u32(1)));
  const first = await Raw.open(t, port, ...calls("Hold", u32(1)));
  const second = await Raw.open(t, port);
  assert.equal(await first.ended, ERROR.NO_ERROR);
  assert.equal(server.connections <= 2, true);
  assert.equal(await second.ended, ERROR.NO_ERROR);
});

test("TLS handshakes that never end count for the memory they cost: the oldest make room, and a new client gets in", async (t) => {
  const secret = secretOf(new Uint8Array(32).fill(1));
  const tls = new TlsServer({ secrets: [secret], handshakeMsMax: 60_000 });
  const { port, server } = await start(t, { heldBytesMax: MIB }, { tls: () => tls });
  const clientHello = Buffer.from([0x16, 3, 1, 0, 4, 1, 2, 0, 0]); // a record of 4 bytes, which promises a message of 128 KiB
  const ended: Promise<unknown>[] = [];
  for (let i = 0; i < 12; i++) {
    const socket = createConnection({ port, host: "127.0.0.1" });
    t.after(() => socket.destroy());
    ended.push(
      once(
        socket.resume().on("error", () => {}),
        "close",
      ),
    );
    await once(socket, "connect");
    socket.write(clientHello);
  }
  await Promise.all(ended.slice(0, 3));
  assert.ok(server.connections <= 9);
  const security = { kind: "secret", secrets: [secret] } as const;
  const outcome = await new Promise<string>((resolve) => {
    const channel = connect(
      { host: "127.0.0.1", port, security },
      { onConnected: () => resolve("connected"), onRefused: () => resolve("refused"), onClosed: (reason) => resolve(reason) },
    );
    t.after(() => channel.close());
  });
  assert.equal(outcome, "connected");
});

test("a server that proved who it is keeps its place among strangers; any other client over TLS hears why it loses its own", async (t) => {
  const secret = secretOf(new Uint8Array(32).fill(1));
  const tls = new TlsServer({ secrets: [secret], handshakeMsMax: 10_000 });
  const isProved = ({ proof }: Caller): boolean => proof !== null;
  for (const isPeer of [isProved, () => false]) {
    const { port } = await start(t, { connectionsMax: 2 }, { tls: () => tls, isPeer });
    let closed = "";
    const channel = await new Promise<Channel>((resolve) => {
      const made = connect(
        { host: "127.0.0.1", port, security: { kind: "secret", secrets: [secret] } },
        {
          onConnected: () => resolve(made),
          onRefused: () => {},
          onClosed: (reason) => {
            closed = reason;
          },
        },
      );
    });
    t.after(() => channel.close());
    const strangers = [await Raw.open(t, port), await Raw.open(t, port), await Raw.open(t, port)];
    await Promise.race(strangers.map(({ ended }) => ended));
    const { message, statusMessage } = await channel.unary("/test.Service/Echo", Buffer.from("still here"));
    if (isPeer === isProved) {
      assert.deepEqual([String(message), closed], ["still here", ""]);
    } else {
      assert.match(`${closed} ${statusMessage}`, /idle, and others need the place/);
    }
  }
});

test("a client that lost its place dials again and notices nothing", async (t) => {
  const { port } = await start(t, { connectionsMax: 2 });
  const honest = client(t, port);
  for (let round = 0; round < 5; round++) {
    assert.equal(await honest.echo(`round ${round}`), `round ${round}`);
    const strangers = [await Raw.open(t, port), await Raw.open(t, port), await Raw.open(t, port)];
    await strangers[0]?.ended;
  }
});

test("a connection is ended after so long without a call, with a goodbye; one with a silent stream is not idle", async (t) => {
  const { port, log } = await start(t, { idleMsMax: 1 });
  const headers = new HpackEncoder().encode(requestFields("/test.Service/Raw"));
  const watching = await Raw.open(t, port, encodeFrame(FRAME.HEADERS, FLAG.END_HEADERS, 1, headers));
  assert.equal(await (await Raw.open(t, port)).ended, ERROR.NO_ERROR);
  assert.deepEqual([watching.socket.destroyed, log.raw[0]?.closed], [false, false]);
});

test("a flooder that dials again gets no new budget, and a client beside it is served", async (t) => {
  const { port, met } = await start(t, {});
  const resets = (count: number): readonly Uint8Array[] =>
    calls("Hold", u32(1), count).flatMap((frame, i) =>
      i % 2 === 0 ? [frame] : [frame, encodeFrame(FRAME.RST_STREAM, 0, i, u32(ERROR.CANCEL))],
    );
  const some = resets(RESET_BUDGET.burst / 2);
  const patient = await Raw.open(t, port, ...some);
  assert.equal(await (await Raw.open(t, port, ...resets(2 * RESET_BUDGET.burst))).ended, ERROR.ENHANCE_YOUR_CALM);
  assert.equal(await (await Raw.open(t, port, ...some)).ended, ERROR.ENHANCE_YOUR_CALM);
  assert.equal(await client(t, port).echo("served"), "served");
  assert.equal(patient.socket.destroyed, false);
  assert.equal(met[0], "127.0.0.1 Its connection was ended as a flood: too many calls cancelled, broken or above the limit.");
});

test("an address is distrusted for a minute after its flood, and no longer", (t) => {
  t.mock.timers.enable({ apis: ["setInterval", "Date"] });
  t.mock.method(performance, "now", () => Date.now());
  const connections = new Connections({ limits: DEFAULT_LIMITS, isPeer: () => false, onLimit: () => {} });
  const socket = { remoteAddress: "127.0.0.1", remotePort: 1 } as Socket;
  connections.watch(socket).flooded("too many pings");
  const distrusted = [59_000, 1000].map((ms) => {
    const distrust = t.mock.fn();
    t.mock.timers.tick(ms);
    connections.attach(socket, socket, { distrust } as unknown as Conversation);
    return distrust.mock.callCount();
  });
  connections.close();
  assert.deepEqual(distrusted, [1, 0]);
});

test("clients that never read are bounded together: those that hold most are ended, and one that reads is served", async (t) => {
  const { port, met } = await start(t, { heldBytesMax: 16 * MIB });
  const honest = client(t, port);
  assert.equal(await honest.echo("before"), "before");
  const light = await Raw.open(t, port, ...calls("Size", u32(MIB)));
  const deaf: Raw[] = [];
  for (let i = 0; i < 12; i++) {
    deaf.push(await Raw.open(t, port, ...calls("Size", u32(MIB), 4)));
  }
  assert.equal(await Promise.race(deaf.map(({ ended }) => ended)), ERROR.ENHANCE_YOUR_CALM);
  while (deaf.filter(({ socket }) => socket.destroyed).length < 9) {
    await new Promise(setImmediate); // 48 MiB were asked for, and 16 are allowed
  }
  assert.equal(await honest.echo("after"), "after");
  assert.match(met.join(), /127.0.0.1 Its connection was ended: \d+ bytes wait for this connection/);
  assert.equal(light.socket.destroyed, false);
});

test("a client that never reads pays for the memory, not the client whose request crosses the limit", async (t) => {
  const { port } = await start(t, { heldBytesMax: 8 * MIB });
  const deaf = await Raw.open(t, port, ...calls("Size", u32(MIB), 7));
  const value = "v".repeat(1.9 * MIB);
  assert.equal((await client(t, port).echo(value)).slice(0, 80), value.slice(0, 80));
  assert.equal(await deaf.ended, ERROR.ENHANCE_YOUR_CALM);
});

test("requests that never end are bounded together: the heaviest are refused, and their connections stay", async (t) => {
  const { port, met } = await start(t, { heldBytesMax: 4 * MIB });
  const encoder = new HpackEncoder();
  const headers = encodeFrame(FRAME.HEADERS, FLAG.END_HEADERS, 1, encoder.encode(requestFields("/test.Service/Echo")));
  const part = grpcMessage(new Uint8Array(MIB)).subarray(0, MIB / 2);
  const slow: Raw[] = [];
  for (let i = 0; i < 8; i++) {
    slow.push(await Raw.open(t, port, headers, dataFrame(1, part, false)));
  }
  while (met.length < 4) {
    await new Promise(setImmediate); // 8 MiB were announced, and 4 are allowed
  }
  assert.equal(await client(t, port).echo("served"), "served");
  assert.deepEqual(new Set(met), new Set(["127.0.0.1 too many requests are arriving at once"]));
  assert.equal(slow.filter(({ socket }) => socket.destroyed).length, 0);
});

test("a burst of large requests above heldBytesMax costs some of them, and not the client's connection", async (t) => {
  const { port, server, met } = await start(t, { heldBytesMax: 4 * MIB });
  const honest = client(t, port);
  const value = "v".repeat(MIB);
  const answers = await Promise.all(Array.from({ length: 40 }, () => honest.echo(value)));
  const failures = new Set(answers.filter((answer) => answer !== value));
  failures.delete("8 RESOURCE_EXHAUSTED: too many requests are arriving at once");
  assert.deepEqual([[...failures], met.filter((line) => line.includes("connection")), server.connections], [[], [], 1]);
  assert.ok(answers.includes(value));
});

test("a client that answers no keep-alive ping loses its connection", { ...SLOW, timeout: 60_000 }, async (t) => {
  const { port } = await start(t, { keepAliveIntervalMs: 1, keepAliveTimeoutMs: 1 });
  const socket = createConnection({ port, host: "127.0.0.1" });
  socket.write(Buffer.concat([PREFACE, encodeFrame(FRAME.SETTINGS, 0, 0, encodeSettings([])), ...calls("Hold", Buffer.of(1))]));
  assert.match(Buffer.concat(await socket.toArray()).toString("latin1"), /no answer to a keep-alive ping/);
});
