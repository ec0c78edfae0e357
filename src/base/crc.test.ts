/** Both checksums against the values that the catalogue of CRC algorithms has. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { crc32 as zlibCrc32 } from "node:zlib";
import { crc32, FOLDED_BYTES_MIN } from "./crc32.ts";
import { crc32c } from "./crc32c.ts";
import { utf8Encode } from "./utf8.ts";

test("the check values of the catalogue", () => {
  const digits = utf8Encode("123456789");
  equal(crc32c(digits), 0xe3069283);
  equal(crc32(digits), 0xcbf43926);
});

test("a long input has zlib's checksum, at any length and offset, and after any earlier bytes", () => {
  const bytes = Buffer.from(Int32Array.from({ length: 40_000 }, (_, i) => Math.imul(i * i + 1, 0x9e3779b1)).buffer);
  for (const around of [FOLDED_BYTES_MIN, FOLDED_BYTES_MIN + 4800, 150_000]) {
    for (let i = 0; i < 140; i++) {
      const part = bytes.subarray(i, around + 2 * i - 70);
      const previous = i % 2 === 0 ? 0 : bytes.readUInt32LE(i);
      equal(crc32(part, previous), zlibCrc32(part, previous), `${part.length} bytes`);
    }
  }
  equal(crc32(new Uint8Array(new ArrayBuffer(0)), 7), 7);
});
