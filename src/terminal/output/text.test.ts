/** Any bytes survive the way to text and back, also through Go's quoting. */
import { deepEqual, doesNotMatch, equal } from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { test } from "node:test";
import { fc } from "../../base/testing/fast-check.ts";
import { Piece } from "./piece.ts";
import { bytesOf, harmless, hexOf, printable, printableBytes, quote, textOf, unquote } from "./text.ts";

const characters = fc.string({ unit: "binary" }).map((text) => Buffer.from(text));
const mixtures = fc.array(fc.oneof(fc.uint8Array(), characters)).map((parts) => Buffer.concat(parts));

test("property: no byte is lost, and no control character is shown", async () => {
  await fc.assert(
    fc.property(mixtures, (bytes) => {
      const text = textOf(bytes);
      deepEqual(bytesOf(text), bytes);
      deepEqual(bytesOf(unquote(quote(text))), bytes);
      doesNotMatch(printable(text), /\p{C}/u);
    }),
  );
});

test("property: bytes are printed as their text is, and in hex as by Node", async () => {
  const ascii = fc.array(fc.constantFrom(0x1f, 0x20, 0x21, 0x7e, 0x7f), { maxLength: 4 }).map((codes) => Buffer.from(codes));
  const property = fc.property(fc.oneof(mixtures, ascii), (bytes) => {
    deepEqual(Buffer.from(printableBytes(bytes)), Buffer.from(printable(textOf(bytes))));
    equal(hexOf(bytes), bytes.toString("hex").replace(/../g, "\\x$&"));
  });
  await fc.assert(property, { numRuns: 1000 });
});

test("property: a piece has the bytes of its parts, however it grows, and also when it is used again", async () => {
  const repeated = fc.tuple(mixtures, fc.constantFrom(1, 10, 3000)).map(([bytes, times]) => Buffer.concat(Array(times).fill(bytes)));
  const piece = new Piece();
  const property = fc.property(fc.array(fc.tuple(repeated, fc.boolean()), { maxLength: 5 }), (parts) => {
    for (const one of [piece, new Piece()]) {
      for (const [bytes, isText] of parts) {
        one.add(isText ? textOf(bytes) : bytes);
        one.endLine();
      }
      equal(one.take().equals(Buffer.concat(parts.flatMap(([bytes]) => [bytes, Buffer.from("\n")]))), true);
    }
  });
  await fc.assert(property);
});

test("valid characters stay readable beside stray bytes", () => {
  equal(quote(textOf(Buffer.concat([Buffer.from("é💩"), Buffer.of(0xff, 0xc0, 0x80)]))), '"é💩\\xff\\xc0\\x80"');
});

test("a terminal gets line ends, tabs and every script, but no commands", () => {
  equal(harmless("a\r\n\tb\n👩‍🚀 می‌خواهم\u00a0"), "a\r\n\tb\n👩‍🚀 می‌خواهم\u00a0");
  equal(harmless("\u001b]2;T\u0007\r\u009b\u202e\udce9"), String.raw`\x1b]2;T\a\r\u009b\u202e\xe9`);
});

test("a space at either end of a key is visible, except in Go's quotes", () => {
  deepEqual([printable(" a b "), quote(" a b ")], [String.raw`\x20a b\x20`, '" a b "']);
});

test("textOf takes a sequence for a character exactly if Node does", () => {
  for (let first = 0xc0; first <= 0xff; first++) {
    for (const second of [0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0]) {
      const sequence = Buffer.of(first, second, 0x82, 0x80).subarray(0, first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4);
      const bytes = Buffer.of(0xff, ...sequence);
      equal(textOf(bytes).codePointAt(1), isUtf8(sequence) ? sequence.toString().codePointAt(0) : 0xdc00 + first);
      deepEqual(bytesOf(textOf(bytes)), bytes);
    }
  }
});
