/** Databases in memory, for tests. */
import { concatBytes } from "../../../base/bytes.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import type { Entry } from "../bolt-format.ts";
import { BoltReader } from "../bolt-reader.ts";
import { itemOf, measureBolt, writeBolt } from "../bolt-writer.ts";
import { exportStore } from "../export.ts";
import { type Imported, importStore } from "../import.ts";

function resultOf<T>(work: Generator<undefined, T>, between: () => void): T {
  let step = work.next();
  for (; step.done !== true; step = work.next()) {
    between();
  }
  return step.value;
}

function joined(pieces: Iterable<Uint8Array>, between: () => void): Uint8Array {
  const copies: Uint8Array[] = [];
  for (const piece of pieces) {
    copies.push(piece.slice());
    between();
  }
  return concatBytes(copies);
}

const nothing = (): void => {};

/** A database of these buckets, whose names and entries must be in order. */
export function boltOf(buckets: Readonly<Record<string, readonly Entry[]>>): Uint8Array {
  const list = Object.entries(buckets).map(([name, entries]) => [name, [entries.map(itemOf)]] as const);
  return joined(writeBolt(list, resultOf(measureBolt(list), nothing)), nothing);
}

/** `between` runs in each pause. */
export function fileOf(store: KvStore, between = nothing): Uint8Array {
  const image = store.openHistoryImage();
  between();
  const file = joined(resultOf(exportStore(image), between).pieces, between);
  image.close();
  return file;
}

export function openBolt(file: Uint8Array): Promise<BoltReader> {
  return BoltReader.open(async (position, length) => file.subarray(position, position + length), file.length);
}

export async function importOf(file: Uint8Array, memoryBytesMax = Number.POSITIVE_INFINITY): Promise<Imported> {
  return await importStore(await openBolt(file), { memoryBytesMax, onLeaf: nothing });
}
