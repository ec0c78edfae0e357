/** The program of the thread that hashes a file. It is a file of its own in the bundle too (scripts/build.js). */
import { createHash } from "node:crypto";
import { readSync } from "node:fs";
import { parentPort, workerData } from "node:worker_threads";

export type Sha256Job = { readonly descriptor: number; readonly end: number };

/** It stays in the processor's cache between the read and the hash. */
const BLOCK_BYTES = 256 * 1024;

const { descriptor, end }: Sha256Job = workerData;
const hash = createHash("sha256");
const block = new Uint8Array(BLOCK_BYTES);
for (let at = 0, count = 1; at < end && count > 0; at += count) {
  count = readSync(descriptor, block, 0, Math.min(BLOCK_BYTES, end - at), at);
  hash.update(block.subarray(0, count));
}
parentPort?.postMessage(hash.digest());
