/** A connection whose other side vanished silently: ended by the client itself, but never while anything still comes. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { ClientConnection, SILENCE_MS } from "./client-connection.ts";
import { encodeFrame, FRAME } from "./http2/frames.ts";
import { TestPort } from "./testing/wire.ts";

const TIMEOUT_MS = 100;

function harness() {
  const port = new TestPort();
  const ends: string[] = [];
  const owner = { connected: () => {}, changed: () => {}, busy: () => {}, over: (reason: string) => ends.push(reason) };
  const client = new ClientConnection({ authority: "a:1", messageBytesMax: 1000, streamQueueBytesMax: 1000 }, port, owner);
  const hear = (type: number, bytes = 0): void => client.session.receive(Buffer.from(encodeFrame(type, 0, 0, new Uint8Array(bytes))));
  hear(FRAME.SETTINGS);
  /** Makes a call that nobody answers; `afterMs` passes before it. */
  const late = async (afterMs = 0): Promise<string> => {
    port.time += afterMs;
    const reply = client.unary("/test.Service/Hold", new Uint8Array(1), { timeoutMs: TIMEOUT_MS });
    port.time += TIMEOUT_MS;
    client.onTimer();
    return (await reply).ending;
  };
  return { client, ends, hear, late };
}

test("late calls, and not a byte since the PING that followed the first: the connection ends", async () => {
  const { client, ends, late } = harness();
  await late();
  await late(SILENCE_MS - 2 * TIMEOUT_MS);
  deepEqual([client.usable, ends], [true, []]);
  equal(await late(), "given-up");
  deepEqual([client.usable, ends], [false, ["the server has gone silent"]]);
});

test("a slow server that still answers PINGs keeps its connection, however late its calls are", async () => {
  const { client, hear, late } = harness();
  for (let i = 0; i < 10; i++) {
    await late(SILENCE_MS);
    hear(FRAME.PING, 8);
  }
  equal(client.usable, true);
});
