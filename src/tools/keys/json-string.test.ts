import { equal } from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { Piece } from "../../terminal/output/piece.ts";
import { textOf } from "../../terminal/output/text.ts";
import { addJsonString } from "./json-string.ts";

test("addJsonString agrees with JSON.stringify for each character and for noise, and also escapes what YAML needs", () => {
  const characters = Buffer.from(Array.from({ length: 0x10100 }, (_, code) => String.fromCodePoint(code)).join(""));
  const noise = createHash("shake128", { outputLength: 100_000 }).digest();
  const escapeOf = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  for (const bytes of [Buffer.of(), Buffer.of(0), Buffer.of(0xf0, 0x9f, 0x98), characters, noise]) {
    const expected = JSON.stringify(textOf(bytes)).replace(/[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff\p{Bidi_C}]/gu, escapeOf);
    const piece = new Piece();
    piece.add("before ");
    addJsonString(piece, Buffer.concat([Buffer.of(0xe2), bytes]), 1);
    equal(textOf(piece.take()), `before ${expected}`);
  }
});
