/** The verifier of etcd's Snapshot stream, on whole and broken streams. */
import { deepEqual, rejects } from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { verified } from "./snapshot-stream.ts";

const [ONE, TWO] = [Buffer.from("one"), Buffer.from("two")];
const CHECKSUM = createHash("sha256").update("onetwo").digest();

function read(blobs: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
  const responses = ReadableStream.from(blobs.map((blob) => ({ blob })));
  return Array.fromAsync(
    verified(responses, (problem) => new Error(problem)),
    ({ blob }) => blob,
  );
}

test("a whole stream passes, with its checksum", async () => {
  deepEqual(await read([ONE, TWO, CHECKSUM]), [ONE, TWO, CHECKSUM]);
});

for (const [name, blobs] of Object.entries({
  "is empty": [],
  "ends early": [ONE, TWO],
  "lacks a blob": [ONE, CHECKSUM],
  "is out of order": [TWO, ONE, CHECKSUM],
  "goes on after its checksum": [ONE, TWO, CHECKSUM, ONE],
})) {
  test(`a stream that ${name} is refused`, () => rejects(read(blobs), /does not match its checksum/));
}
