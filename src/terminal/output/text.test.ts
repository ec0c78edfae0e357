/** Any bytes survive the way to text and back, also through Go's quoting. */
import { deepEqual, doesNotMatch, equal } from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { test } from "node:test";
import { fc } from "../../base/testing/fast-check.js";
import { bytesOf, harmless, printable, quote, textOf, unquote } from "./text.js";

const characters = fc.string({ unit: "binary" }).map((text) => Buffer.from(text));
const mixtures = fc.array(fc.oneof(fc.uint8Array(), characters)).map((parts) => Buffer.concat(parts));

test("property: no byte is lost, and no control character is shown", () => {
  fc.assert(
    fc.property(mixtures, (bytes) => {
      const text = textOf(bytes);
      deepEqual(bytesOf(text), bytes);
      deepEqual(bytesOf(unquote(quote(text))), bytes);
      doesNotMatch(printable(text), /\p{C}/u);
    }),
  );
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
