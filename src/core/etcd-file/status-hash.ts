/** The hash that etcd's `snapshot status` shows of a file, so that operators can compare it. */
import { crc32c } from "../../base/crc32c.ts";
import type { BoltReader, LeafEntry } from "./bolt-reader.ts";

/** Reads the bucket `key` with a reader of its own, and shows all its entries in order. */
type ReadHistory<T> = (onLeaf: (entries: readonly LeafEntry[]) => void) => Promise<T>;

/** A CRC-32C over each bucket's name, keys and values. The history is most of a file, so it is hashed while `readHistory` checks it. */
export async function withStatusHash<T>(bolt: BoltReader, readHistory: ReadHistory<T>): Promise<T & { readonly hash: number }> {
  let hash = 0;
  const add = (entries: readonly LeafEntry[]): void => {
    hash = entries.reduce((before, { bytes, from, valueEnd }) => crc32c(bytes, from, valueEnd, before), hash);
  };
  const addBuckets = async (names: readonly string[]): Promise<void> => {
    for (const name of names) {
      const nameBytes = Uint8Array.from(name, (character) => character.charCodeAt(0));
      hash = crc32c(nameBytes, 0, nameBytes.length, hash);
      for await (const entries of name === "key" ? [] : bolt.leavesOf(name)) {
        add(entries);
      }
    }
  };
  const historyEnd = bolt.bucketNames.indexOf("key") + 1;
  await addBuckets(bolt.bucketNames.slice(0, historyEnd));
  const found = await readHistory(add);
  await addBuckets(bolt.bucketNames.slice(historyEnd));
  return { ...found, hash };
}
