/** What a cluster holds and what a snapshot file holds, in one form. */
import { BoltReader } from "../../../src/core/etcd-file/bolt-reader.ts";
import { importStore } from "../../../src/core/etcd-file/import.ts";

type AnyPair = Record<"key" | "value", Uint8Array> & Record<"createRevision" | "modRevision" | "version" | "lease", number | bigint>;

export const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** A line for each pair, sorted. */
export function linesOf(pairs: readonly AnyPair[]): readonly string[] {
  const lineOf = (pair: AnyPair): string =>
    [Buffer.from(pair.key), Buffer.from(pair.value), pair.createRevision, pair.modRevision, pair.version, pair.lease].join(" ");
  return pairs.map(lineOf).sort();
}

export async function contentOf(file: Uint8Array) {
  const bolt = await BoltReader.open(async (position, length) => file.subarray(position, position + length), file.length);
  const { store } = await importStore(bolt, { memoryBytesMax: 2 ** 30, onLeaf: () => {} });
  const image = store.openHistoryImage();
  const latest = new Map<string, AnyPair>();
  for (const pair of image.versions()) {
    if (pair !== undefined) {
      latest.set(Buffer.from(pair.key).toString("hex"), { ...pair, key: Buffer.from(pair.key), value: Buffer.from(pair.value) });
    }
  }
  const ttls = new Map<bigint, number>();
  for (const lease of image.leases()) {
    if (lease !== undefined) {
      ttls.set(lease.id, lease.ttlSeconds);
    }
  }
  const { revision, users } = image;
  image.close();
  return { revision, lines: linesOf([...latest.values()].filter(({ version }) => version > 0)), ttls, users };
}
