/** Unpacking bodies, whatever size their gzip states. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { MalformedBytes } from "../../../base/bytes.js";
import { unpack, zip } from "./object.js";

function contentOf(body: Uint8Array): Promise<Uint8Array> {
  return unpack({ header: { kind: "piece" }, isEncrypted: false, body, checksum: "", bytes: body.length }, () => assert.fail());
}

test("a body is unpacked whole, from an empty one to one that is larger than a chunk", async () => {
  for (const bytes of [0, 1, 2 ** 20, 17 * 2 ** 20]) {
    const content = Buffer.alloc(bytes, "content");
    assert.ok(content.equals(await contentOf(gzipSync(content))), `${bytes} bytes`);
  }
});

test("a body with stretches that were zipped before is unpacked whole", async () => {
  const [a, b, c, d] = [Buffer.from("line\n"), Buffer.alloc(2 ** 20, "large"), Buffer.from("c"), Buffer.from("d")];
  const { zipped } = await zip([a, await zip([b], {}), await zip([c, b], {}), c, d], {});
  assert.ok(Buffer.concat([a, b, c, b, c, d]).equals(await contentOf(zipped)));
});

test("a body that is cut short, or states a wrong size, is damaged", async () => {
  const zipped = gzipSync(Buffer.alloc(1000, "content"));
  const withSize = (byte: number): Uint8Array => Uint8Array.from(zipped).fill(byte, -4);
  for (const body of [zipped.subarray(0, 3), zipped.subarray(0, -1), withSize(0), withSize(0xff)]) {
    await assert.rejects(contentOf(body), MalformedBytes);
  }
});
