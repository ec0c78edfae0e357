/** The small pure parts, each by table or property: gathering, sniffing, flood budgets, output. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../../base/bytes.ts";
import { fc } from "../../base/testing/fast-check.ts";
import { CONTROL_BUDGET, FloodGuard } from "./flood-guard.ts";
import { FrameReader } from "./frame-reader.ts";
import { encodeFrame, FRAME_HEADER_BYTES, PREFACE } from "./frames.ts";
import { Gather } from "./gather.ts";
import { Output, REFERENCE_BYTES_MIN } from "./output.ts";
import { SendQueue } from "./sender.ts";
import { sniffProtocol } from "./sniff.ts";
import { giveBack, takeBuffer } from "./spares.ts";

test("a gather holds little more than came, whatever was announced", () => {
  const gather = new Gather();
  gather.expect(1 << 30);
  gather.append(new Uint8Array(10));
  assert.ok(gather.capacity <= 4096);
  gather.append(new Uint8Array(10_000));
  assert.ok(gather.capacity <= 10_010 * 32);
});

test("lent frames are whole, and kept ones stay so while chunks and spare buffers are overwritten", async () => {
  const payloadBytes = fc.oneof(fc.integer({ min: 0, max: 40 }), fc.integer({ min: 9000, max: 17_000 }));
  const cut = fc.oneof(fc.integer({ min: 1, max: 100 }), fc.integer({ min: 5000, max: 60_000 }));
  await fc.assert(
    fc.property(fc.array(fc.tuple(payloadBytes, fc.boolean())), cut, (plan, chunkBytes) => {
      const frames = plan.map(([length], at) => Buffer.from(encodeFrame(0, 0, 1, new Uint8Array(length).fill(at))));
      const seen: Buffer[] = [];
      const onFrame = (bytes: Buffer, at: number, length: number) => {
        const frame = bytes.subarray(at, at + FRAME_HEADER_BYTES + length);
        const [, isKept] = plan[seen.length] ?? [];
        seen.push(isKept ? reader.keep(frame) : Buffer.from(frame));
      };
      const reader = new FrameReader({ reading: true, takeAhead: () => 0, onFrame, onOversizedFrame: () => assert.fail() }, 17_000);
      const bytes = Buffer.concat(frames);
      for (let at = 0; at < bytes.length; at += chunkBytes) {
        const chunk = bytes.subarray(at, at + chunkBytes);
        reader.push(chunk);
        chunk.fill(0xff);
      }
      assert.deepEqual(seen, frames);
    }),
  );
});

test("a buffer that is given back is handed out once more, for a length that suits it", () => {
  const first = takeBuffer(300_000);
  giveBack(first.subarray(5));
  assert.notEqual(takeBuffer(300_001).buffer, first.buffer);
  assert.notEqual(takeBuffer(230_000).buffer, first.buffer);
  const second = takeBuffer(250_000);
  assert.equal(second.buffer, first.buffer);
  assert.equal(second.length, 250_000);
  assert.notEqual(takeBuffer(250_000).buffer, first.buffer);
});

test("sniffing: the preface, its beginnings, TLS, and others", () => {
  for (let length = 0; length < PREFACE.length; length++) {
    assert.equal(sniffProtocol(PREFACE.subarray(0, length)), "more");
  }
  assert.equal(sniffProtocol(concatBytes([PREFACE, PREFACE])), "http2");
  assert.equal(sniffProtocol(Buffer.from("\x16\x03\x01")), "tls");
  for (const text of ["GET / HTTP/1.1", "P0", "PRI * HTTP/1.1"]) {
    assert.equal(sniffProtocol(Buffer.from(text)), "other");
  }
});

test("a flood budget is emptied by a flood, and filled by calls and by time", () => {
  let now = 0;
  const guard = new FloodGuard(CONTROL_BUDGET, () => now);
  const spendAll = () => {
    let spent = 0;
    while (guard.spend(1)) {
      spent++;
    }
    return spent;
  };
  assert.equal(spendAll(), CONTROL_BUDGET.burst);
  now += 1000;
  assert.ok(Math.abs(spendAll() - CONTROL_BUDGET.refillPerSecond) <= 2);
  for (let call = 0; call < 100; call++) {
    guard.earn();
  }
  assert.ok(spendAll() > 100 * (CONTROL_BUDGET.earnedPerCall - 1));
  for (let i = 0; i < 100_000; i++) {
    guard.earn();
  }
  assert.ok(spendAll() <= CONTROL_BUDGET.burst + CONTROL_BUDGET.earnedPerCall);
});

test("a queue sends what it got, in order; small messages that wait lie together", async () => {
  const size = fc.oneof(fc.integer({ min: 0, max: 60 }), fc.integer({ min: 900, max: 5000 }));
  await fc.assert(
    fc.property(fc.array(fc.tuple(size, fc.integer({ min: 0, max: 4000 })), { maxLength: 60 }), (steps) => {
      const queue = new SendQueue(1, 0);
      const output = new Output({ wantFlush: () => {}, grew: () => {} });
      const parts = steps.map(([length], at) => new Uint8Array(length).fill(at + 1));
      for (const [at, [, credit]] of steps.entries()) {
        queue.push(parts[at] as Uint8Array, queue.bytes > 0);
        queue.moveTo(output, Math.min(credit, queue.bytes));
      }
      queue.moveTo(output, queue.bytes);
      assert.deepEqual(concatBytes(output.take()), concatBytes(parts));
    }),
  );
  const queue = new SendQueue(1, 0);
  for (let message = 0; message < 10_000; message++) {
    queue.push(new Uint8Array(45), queue.bytes > 0);
  }
  const { parts } = queue as unknown as { readonly parts: readonly Uint8Array[] };
  assert.ok(parts.length < 200, `${parts.length} arrays, each of which takes hundreds of bytes`);
});

test("output keeps the order, copies what is small, refers to what is large, and says once that it is dirty", async () => {
  const piece = fc.oneof(fc.integer({ min: 1, max: 300 }), fc.integer({ min: REFERENCE_BYTES_MIN - 1, max: REFERENCE_BYTES_MIN + 1 }));
  await fc.assert(
    fc.property(fc.array(fc.array(piece, { maxLength: 30 }), { maxLength: 6 }), (rounds) => {
      let dirty = 0;
      const output = new Output({ wantFlush: () => dirty++, grew: () => {} });
      let next = 0;
      for (const [round, sizes] of rounds.entries()) {
        const expected: Uint8Array[] = [];
        const before = dirty;
        for (const size of sizes) {
          const bytes = new Uint8Array(size).fill(next++ % 256);
          expected.push(bytes);
          output.append(bytes);
        }
        assert.equal(dirty - before, sizes.length > 0 ? 1 : 0);
        assert.equal(output.size, concatBytes(expected).length);
        const taken = output.take().map((part) => new Uint8Array(part));
        assert.deepEqual(concatBytes(taken), concatBytes(expected));
        if (round % 2 === 0) {
          output.giveBack();
        }
      }
    }),
  );
});
