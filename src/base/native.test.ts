/** What the callers of native.ts rely on, beyond Node's own results. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodedAs } from "./native.ts";

test("bytes are encoded without asking for their buffer, which would move a watcher's short key out of the heap", () => {
  const key = Object.defineProperty(Uint8Array.of(0x61, 0xfb, 0xff), "buffer", { get: () => assert.fail("the buffer was asked for") });
  const encodings = ["hex", "base64", "base64url"] as const;
  assert.deepEqual(
    encodings.map((encoding) => encodedAs(encoding, key)),
    ["61fbff", "Yfv/", "Yfv_"],
  );
});
