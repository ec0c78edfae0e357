/** How the long messages of JSON streams share tight memory. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { LongLines, STREAM_FRAMING, UNARY_FRAMING } from "./long-lines.ts";

/** Streams that have each printed the first slice of a message, while memory is tight. */
function begun(count: number, hasSpare: boolean, bytes = 20_000) {
  const clock = new TestClock();
  const server = { clock };
  const state = { hasSpare, woken: new Set<number>(), written: [] as string[] };
  const memory = { isTight: () => true, hasSpare: () => state.hasSpare, answered: () => {} };
  const out = { hasRoom: true, write: (text: Buffer) => void state.written.push(String(text).trim().replaceAll(" ", "")) };
  const streams = Array.from(
    { length: count },
    (_, i) => new LongLines({ server, out, connection: memory, framing: STREAM_FRAMING }, () => state.woken.add(i)),
  );
  for (const [i, lines] of streams.entries()) {
    lines.write(Buffer.from(`[${i}`.padEnd(bytes)), false);
  }
  return { clock, state, streams, rooms: () => streams.map((lines) => lines.hasRoom()) };
}

test("one message is gathered at a time, and the next one when readers have made room", async () => {
  const { clock, state, streams, rooms } = begun(3, true);
  deepEqual(rooms(), [true, false, false]);
  state.hasSpare = false;
  streams[0]?.write(Buffer.from("]"), true);
  deepEqual([rooms().slice(1), state.written], [[false, false], ['{"result":[0]}']]);
  state.hasSpare = true;
  clock.advance(10);
  await null;
  deepEqual([rooms().slice(1), state.woken.has(1)], [[true, false], true]);
  streams[1]?.close();
  await null;
  deepEqual([rooms()[2], state.woken.has(2)], [true, true]);
});

test("a message within the bytes that are free waits for nobody", () => {
  deepEqual(begun(2, false, 16_000).rooms(), [true, true]);
});

test("after 10 s without room, messages are split", async () => {
  const { clock, state, streams, rooms } = begun(2, false);
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 10) {
      clock.advance(10);
    }
    await null;
  };
  rooms();
  await pass(9990);
  deepEqual([rooms(), state.woken.size], [[false, false], 0]);
  await pass(10);
  deepEqual([rooms(), state.woken.size], [[true, true], 2]);
  streams[1]?.write(Buffer.from("]"), true);
  deepEqual(state.written, ['{"result":[0', '{"result":[1', "]}"]);
});

test("a unary answer is gathered only if it fits the room that is left, and is split after a second", async () => {
  const clock = new TestClock();
  const server = { clock };
  const connection = { isTight: () => true, hasSpare: (bytes: number) => bytes < 1_000_000, answered: () => {} };
  const written: number[] = [];
  const begin = (messageBytes: number): LongLines => {
    const out = { hasRoom: true, write: () => void written.push(messageBytes) };
    const lines = new LongLines({ server, out, connection, framing: UNARY_FRAMING }, () => lines.hasRoom());
    lines.write(Buffer.alloc(20_000), false, messageBytes);
    return lines;
  };
  const short = begin(100_000);
  deepEqual([short.hasRoom(), written], [true, []]);
  short.close();
  deepEqual(begin(3_000_000).hasRoom(), false);
  for (let ms = 0; ms < 1000; ms += 10) {
    deepEqual(written, []);
    clock.advance(10);
    await null;
  }
  deepEqual(written, [3_000_000]);
});
