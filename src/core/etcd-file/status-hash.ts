/** The hash that etcd's `snapshot status` shows of a file, so that operators can compare it. */
import { crc32c } from "../../base/crc32c.ts";
import type { BoltReader } from "./bolt-reader.ts";

/** A CRC-32C over each bucket's name, keys and values. It reads all buckets. */
export async function statusHashOf(bolt: BoltReader): Promise<number> {
  let hash = 0;
  for (const name of bolt.bucketNames) {
    const nameBytes = Uint8Array.from(name, (character) => character.charCodeAt(0));
    hash = crc32c(nameBytes, 0, nameBytes.length, hash);
    for await (const entries of bolt.leavesOf(name)) {
      hash = entries.reduce((before, { bytes, from, valueEnd }) => crc32c(bytes, from, valueEnd, before), hash);
    }
  }
  return hash;
}
