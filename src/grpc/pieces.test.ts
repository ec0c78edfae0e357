/** The small pure parts, each by table or property: timeouts, status messages, metadata, message reading, deadlines. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../base/bytes.ts";
import { fc } from "../base/testing/fast-check.ts";
import { Deadlines } from "./deadlines.ts";
import { MessageReader } from "./message-reader.ts";
import { appendMetadata, metadataFromFields, metadataGet } from "./terms/metadata.ts";
import { decodeStatusMessage, encodeStatusMessage, GRPC_STATUS } from "./terms/status.ts";
import { grpcMessage } from "./testing/wire.ts";
import { formatTimeout, parseTimeout } from "./timeout.ts";

test("grpc-timeout: units, and what is not a timeout", () => {
  for (const [text, ms] of [
    ["1H", 3_600_000],
    ["2M", 120_000],
    ["3S", 3000],
    ["99999999m", 99_999_999],
    ["500u", 0.5],
    ["1000000n", 1],
    ["0n", 0],
  ] as const) {
    assert.equal(parseTimeout(text), ms);
  }
  for (const text of ["", "S", "1", "1x", "-1S", "1.5S", "123456789S", " 1S"]) {
    assert.equal(parseTimeout(text), undefined, text);
  }
});

test("grpc-timeout: what is formatted parses to the same or a little more, in at most eight digits", async () => {
  await fc.assert(
    fc.property(fc.double({ min: 0, max: 1e12, noNaN: true }), (ms) => {
      const text = formatTimeout(ms);
      const parsed = parseTimeout(text);
      assert.ok(parsed !== undefined && parsed >= ms * (1 - 1e-12) && parsed <= ms * 1.001 + 0.002, `${ms} -> ${text}`);
    }),
  );
});

test("status messages survive any text, and broken escapes are shown as they came", async () => {
  assert.equal(encodeStatusMessage("50 % ü\n"), "50 %25 %C3%BC%0A");
  await fc.assert(
    fc.property(fc.string({ unit: "grapheme" }), (text) => assert.equal(decodeStatusMessage(encodeStatusMessage(text)), text)),
  );
  assert.equal(decodeStatusMessage("100%"), "100%");
  assert.equal(decodeStatusMessage("%ff%zz"), "%ff%zz");
});

test("metadata: text and bytes survive, reserved names stay out, joined values are split", () => {
  const fields: string[] = [];
  const bytes = Uint8Array.of(0, 255, 7);
  appendMetadata(fields, [
    ["x-a", "1"],
    ["x-a", "2"],
    ["x-bin", bytes],
  ]);
  assert.deepEqual(fields, ["x-a", "1", "x-a", "2", "x-bin", "AP8H"]);
  const read = metadataFromFields([
    ":path",
    "/a/b",
    "te",
    "trailers",
    "grpc-timeout",
    "1S",
    "x!",
    "odd name",
    "x-odd",
    "\x7f",
    ...fields,
    "y-bin",
    "AQ==, Ag",
  ]);
  assert.deepEqual(read, [
    ["x-a", "1"],
    ["x-a", "2"],
    ["x-bin", bytes],
    ["y-bin", Uint8Array.of(1)],
    ["y-bin", Uint8Array.of(2)],
  ]);
  assert.equal(metadataGet(read, "x-a"), "1");
  assert.equal(metadataGet(read, "none"), undefined);
  assert.throws(() => appendMetadata([], [["grpc-status", "0"]]));
  assert.throws(() => appendMetadata([], [["Upper", "0"]]));
  assert.throws(() => appendMetadata([], [["x", "line\nbreak"]]));
});

const LENDER = { keep: (part: Buffer) => Buffer.from(part) };

test("a message reader gives the same messages for any cut of the bytes", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 6 }),
      fc.iterator(fc.integer({ min: 1, max: 20 }), { minLength: Infinity }),
      (messages, cuts) => {
        const bytes = Buffer.from(concatBytes(messages.map(grpcMessage)));
        const seen: Uint8Array[] = [];
        const reader = new MessageReader(1000, (message) => seen.push(message) > 0);
        for (let at = 0; at < bytes.length;) {
          const next = at + (cuts.next().value as number);
          assert.equal(reader.push(bytes.subarray(at, next), LENDER), undefined);
          bytes.fill(0xff, at, Math.min(next, bytes.length));
          at = next;
        }
        assert.equal(reader.midway, false);
        assert.deepEqual(
          seen.map((message) => new Uint8Array(message)),
          messages,
        );
      },
    ),
  );
});

test("a message reader refuses what is too large, compressed or unknown, by the prefix alone", () => {
  const faults = [
    ["0000010001", GRPC_STATUS.RESOURCE_EXHAUSTED, /65537 bytes is above the limit of 65536/],
    ["0100000001", GRPC_STATUS.UNIMPLEMENTED, /compressed/],
    ["0700000001", GRPC_STATUS.INTERNAL, /flag 7/],
  ] as const;
  for (const [prefix, status, message] of faults) {
    for (const cut of [0, 2]) {
      const reader = new MessageReader(65_536, () => true);
      const bytes = Buffer.from(prefix, "hex");
      const fault = reader.push(bytes.subarray(0, cut), LENDER) ?? reader.push(bytes.subarray(cut), LENDER);
      assert.equal(fault?.status, status);
      assert.match(fault?.message ?? "", message);
    }
  }
});

test("deadlines come due in any order, and the timer is never armed too late", () => {
  const armed: number[] = [];
  const deadlines = new Deadlines((at) => armed.push(at));
  deadlines.set(1, 50);
  deadlines.set(3, 30);
  deadlines.set(5, 90);
  deadlines.delete(1);
  assert.deepEqual(armed, [50, 30]);
  assert.deepEqual(deadlines.expire(29), []);
  assert.deepEqual(deadlines.expire(30), [3]);
  assert.deepEqual(deadlines.expire(100), [5]);
  assert.deepEqual(armed, [50, 30, 30, 90]);
});
