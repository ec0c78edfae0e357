/** Unpacking bodies, whatever size their gzip states. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { MalformedBytes } from "../../base/bytes.ts";
import { ONLY_IN_FULL, SLOW } from "../../base/testing/run-settings.ts";
import { unpack, zip } from "./object.ts";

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

/** A gzip of zeros, in members of 16 MiB. */
function bombOf(members: number): Uint8Array {
  return Buffer.concat(Array(members).fill(gzipSync(Buffer.alloc(16 * 2 ** 20))));
}

function partOf(body: Uint8Array): Promise<Uint8Array> {
  const header = { kind: "part", before: "", after: "", anchors: [], saltDigest: "" } as const;
  return unpack({ header, isEncrypted: false, body, checksum: "", bytes: body.length }, () => assert.fail());
}

test("only a part may hold more than 64 MiB, for a large revision", SLOW, async () => {
  await assert.rejects(contentOf(bombOf(5)), { message: "unpacked, it is larger than 64 MiB" });
  assert.equal((await partOf(bombOf(5))).length, 80 * 2 ** 20);
});

test("a part above its limit is refused without being kept", { skip: ONLY_IN_FULL }, async () => {
  const peakKib = process.resourceUsage().maxRSS;
  await assert.rejects(partOf(bombOf(300)), { message: /^unpacked, it is larger than 3\.9\d* GiB$/ });
  assert.ok(process.resourceUsage().maxRSS - peakKib < 512 * 1024);
});
