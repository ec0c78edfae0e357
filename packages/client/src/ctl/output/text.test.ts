/** Any bytes survive the way to text and back, also through Go's quoting and a file of `export`. */
import { deepEqual, doesNotMatch, equal } from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { documentLine, parseDocument } from "../tools/document.js";
import { bytesOf, printable, quote, textOf, unquote } from "./text.js";

const characters = fc.string({ unit: "binary" }).map((text) => Buffer.from(text));
const mixtures = fc.array(fc.oneof(fc.uint8Array(), characters)).map((parts) => Buffer.concat(parts));

test("property: no byte is lost, and no control character is shown", () => {
  fc.assert(
    fc.property(mixtures, (bytes) => {
      const text = textOf(bytes);
      deepEqual(bytesOf(text), bytes);
      deepEqual(bytesOf(unquote(quote(text))), bytes);
      deepEqual(parseDocument(Buffer.from(documentLine(text, text)).toString(), ""), new Map([[text, text]]));
      doesNotMatch(printable(text), /\p{C}/u);
    }),
  );
});

test("valid characters stay readable beside stray bytes", () => {
  equal(quote(textOf(Buffer.concat([Buffer.from("é💩"), Buffer.of(0xff, 0xc0, 0x80)]))), '"é💩\\xff\\xc0\\x80"');
});
