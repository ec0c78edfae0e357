/** Packed files on a real disk. The zip archives were made by Info-ZIP 3.0. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { gzipSync } from "node:zlib";
import { NodeFileSystem } from "../adapters/node-file-system.ts";
import { openUnpacked } from "./unpack.ts";

/** It begins as a backup does. */
const CONTENT = `SYSN${"a".repeat(600)}`;
const ZIPS = {
  plain:
    "UEsDBBQAAAAIAKR9ml0t1GWMDAAAAFwCAAABAAAAcwuODPZLHAWjgAYAAFBLAQIeAxQAAAAIAKR9ml0t1GWMDAAAAFwCAAABAAAAAAAAAAEAAACkgQAAAABzUEsFBgAA" +
    "AAABAAEALwAAACsAAAAAAA==",
  streamed:
    "UEsDBBQACAAIAKR9ml0AAAAAAAAAAFwCAAABAAAAcwuODPZLHAWjgAYAAFBLBwgt1GWMDAAAAFwCAABQSwECHgMUAAgACACkfZpdLdRljAwAAABcAgAAAQAAAAAAAAAB" +
    "AAAApIEAAAAAc1BLBQYAAAAAAQABAC8AAAA7AAAAAAA=",
  zip64:
    "UEsDBC0AAAAIAKR9ml0t1GWM//////////8BABQAcwEAEABcAgAAAAAAAAwAAAAAAAAAC44M9kscBaOABgAAUEsBAh4DLQAAAAgApH2aXS3UZYwMAAAA/////wEADAAA" +
    "AAAAAQAAAKSBAAAAAHMBAAgAXAIAAAAAAABQSwYGLAAAAAAAAAAeAy0AAAAAAAAAAAABAAAAAAAAAAEAAAAAAAAAOwAAAAAAAAA/AAAAAAAAAFBLBgcAAAAAegAAAAAA" +
    "AAABAAAAUEsFBgAAAAABAAEAOwAAAP////8AAA==",
  folderOfMac:
    "UEsDBAoAAAAAAKR9ml0AAAAAAAAAAAAAAAACAAAAZC9QSwMEFAAAAAgApH2aXS3UZYwMAAAAXAIAAAMAAABkL3MLjgz2SxwFo4AGAABQSwMECgAAAAAApH2aXQAAAAAA" +
    "AAAAAAAAAAkAAABfX01BQ09TWC9QSwMECgAAAAAApH2aXV458V8CAAAAAgAAAAwAAABfX01BQ09TWC8uX3N5ClBLAQIeAwoAAAAAAKR9ml0AAAAAAAAAAAAAAAACAAAA" +
    "AAAAAAAAEADtQQAAAABkL1BLAQIeAxQAAAAIAKR9ml0t1GWMDAAAAFwCAAADAAAAAAAAAAEAAACkgSAAAABkL3NQSwECHgMKAAAAAACkfZpdAAAAAAAAAAAAAAAACQAA" +
    "AAAAAAAAABAA7UFNAAAAX19NQUNPU1gvUEsBAh4DCgAAAAAApH2aXV458V8CAAAAAgAAAAwAAAAAAAAAAQAAAKSBdAAAAF9fTUFDT1NYLy5fc1BLBQYAAAAABAAEANIA" +
    "AACgAAAAAAA=",
  stored:
    "UEsDBAoAAAAAAKR9ml1vCGObBAAAAAQAAAABAAAAdVNZU05QSwECHgMKAAAAAACkfZpdbwhjmwQAAAAEAAAAAQAAAAAAAAAAAAAApIEAAAAAdVBLBQYAAAAAAQABAC8A" +
    "AAAjAAAAAAA=",
  twoFiles:
    "UEsDBBQAAAAIAKR9ml0t1GWMDAAAAFwCAAABAAAAcwuODPZLHAWjgAYAAFBLAwQKAAAAAACkfZpdHwjqRgIAAAACAAAAAQAAAHR4ClBLAQIeAxQAAAAIAKR9ml0t1GWM" +
    "DAAAAFwCAAABAAAAAAAAAAEAAACkgQAAAABzUEsBAh4DCgAAAAAApH2aXR8I6kYCAAAAAgAAAAEAAAAAAAAAAQAAAKSBKwAAAHRQSwUGAAAAAAIAAgBeAAAATAAAAAAA",
  encrypted:
    "UEsDBBQACQAIAKR9ml0t1GWMGAAAAFwCAAABAAAAcwwGEyafkJFJhe3lay+UW0j9uPpf4XtUUVBLBwgt1GWMGAAAAFwCAABQSwECHgMUAAkACACkfZpdLdRljBgAAABc" +
    "AgAAAQAAAAAAAAABAAAApIEAAAAAc1BLBQYAAAAAAQABAC8AAABHAAAAAAA=",
};
const zip = (name: keyof typeof ZIPS): Buffer => Buffer.from(ZIPS[name], "base64");

const folder = mkdtempSync(join(tmpdir(), "synod-unpack-"));
const path = join(folder, "file");
Object.assign(process.env, { TMPDIR: folder });
after(() => rmSync(folder, { recursive: true }));

/** The content, or the error. */
async function unpacked(bytes: Uint8Array, fileSystem = new NodeFileSystem(), onUnpacked = (_: number) => {}): Promise<string> {
  writeFileSync(path, bytes);
  try {
    const file = await openUnpacked({ fileSystem, path, onUnpacked });
    const content = await file.read(0, await file.size());
    await file.close();
    return Buffer.from(content).toString();
  } catch (error) {
    return String(error).replaceAll(path, "F");
  } finally {
    assert.deepEqual(readdirSync(folder), ["file"], "no temporary file is left");
  }
}

test("gzip and zip are unpacked, also one inside the other", async () => {
  const inParts = Buffer.concat([gzipSync(CONTENT.slice(0, 9)), gzipSync(CONTENT.slice(9))]);
  const zips = [zip("plain"), zip("streamed"), zip("zip64"), zip("folderOfMac"), gzipSync(zip("plain"))];
  for (const bytes of [Buffer.from(CONTENT), gzipSync(CONTENT), inParts, ...zips]) {
    assert.equal(await unpacked(bytes), CONTENT);
  }
  assert.equal(await unpacked(zip("stored")), "SYSN");
});

test("other forms are named, with the command that unpacks them", async () => {
  const tar = Buffer.alloc(1024).fill("ustar", 257, 262);
  for (const [bytes, expected] of [
    [tar, /a tar archive.* tar -xf F\n/],
    [gzipSync(tar), /a tar archive.* tar -xf F\n/],
    [Buffer.from("fd377a585a000004", "hex"), /xz.* xz -dc F > /],
    [Buffer.from("28b52ffd2400", "hex"), /zstd.* zstd -dc F > /],
    [Buffer.from("BZh91AY&SY"), /bzip2.* bzip2 -dc F > /],
    [zip("twoFiles"), /several files.* unzip F\n/],
    [zip("encrypted"), /encrypted.* unzip F\n/],
    [gzipSync("a letter"), /not a backup/],
    [gzipSync(""), /holds no data/],
  ] as const) {
    assert.match(await unpacked(bytes), expected);
  }
});

test("an archive that is cut off or damaged gives its content or a refusal", async () => {
  for (const whole of [gzipSync(CONTENT), zip("zip64")]) {
    for (let at = 4; at < whole.length; at++) {
      assert.match(await unpacked(whole.subarray(0, at)), /^MalformedBytes/, `cut at ${at}`);
      const outcome = await unpacked(Buffer.from(whole).fill(0xff, at, at + 1));
      assert.ok(outcome === CONTENT || /^(MalformedBytes|StorageFailure)/.test(outcome), `byte ${at}: ${outcome}`);
    }
  }
});

test("unpacking takes at most half of the free space, and stops at once at what is no backup", async () => {
  const zeros = gzipSync(Buffer.alloc(16 * 1024 * 1024));
  const small = Object.assign(new NodeFileSystem(), { freeBytes: async () => 4 * 1024 * 1024 });
  assert.match(await unpacked(Buffer.concat([gzipSync(CONTENT), zeros]), small), /more than the 2 MiB.*TMPDIR.*gzip -dc F/);
  assert.match(await unpacked(zeros, new NodeFileSystem(), () => assert.fail("it went on")), /not a backup/);
});
