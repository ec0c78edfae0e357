import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { fromBase64, toBase64, toBase64Url } from "./base64.js";

test("both alphabets are written and read as Node does", () => {
  for (let length = 0; length < 300; length++) {
    const bytes = Uint8Array.from({ length }, (_, at) => (at * 89 + length * 53) ^ (at >>> 1));
    equal(toBase64(bytes), Buffer.from(bytes).toString("base64"));
    equal(toBase64Url(bytes), Buffer.from(bytes).toString("base64url"));
    deepEqual([fromBase64(toBase64(bytes)), fromBase64(toBase64Url(bytes))], [bytes, bytes]);
  }
});

test("other characters are skipped, and padding ends the text", () => {
  for (const text of ["QU\nJD", " QUJD!", "Q", "QQ==QUJD", "=", "QUé"]) {
    deepEqual(fromBase64(text), new Uint8Array(Buffer.from(text, "base64")), text);
  }
});
