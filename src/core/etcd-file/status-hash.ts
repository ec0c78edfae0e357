/** The hash that etcd's `snapshot status` shows of a file, so that operators can compare it. */
import { crc32c } from "../../base/crc32c.js";
import type { BoltReader } from "./bolt-reader.js";

/** A CRC-32C over each bucket's name, keys and values. It reads all buckets. */
export async function statusHashOf(bolt: BoltReader): Promise<number> {
  let hash = 0;
  const add = (bytes: Uint8Array): void => {
    hash = crc32c(bytes, 0, bytes.length, hash);
  };
  for (const name of bolt.bucketNames) {
    add(Uint8Array.from(name, (character) => character.charCodeAt(0)));
    for await (const entries of bolt.leavesOf(name)) {
      for (const { key, value } of entries) {
        add(key);
        add(value);
      }
    }
  }
  return hash;
}
