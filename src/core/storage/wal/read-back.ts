/**
 * Reads the values of slots back from a running log, for a peer that catches up.
 * It must never return a value whose digest differs from the one asked for: a slot may have held others, and its file may be reused.
 */
import { ByteReader, MalformedBytes } from "../../../base/bytes.ts";
import { codeOf, firstErrorOf } from "../../../base/errors.ts";
import type { Hash64 } from "../../../base/hash64.ts";
import { readRecord } from "../../../paxos/codec/record-codec.ts";
import type { Batch } from "../../../paxos/terms/batch.ts";
import type { FileSystem } from "../../ports/file.ts";
import { corrupt, failureOf } from "../storage-failure.ts";
import { BATCH_HEADER_BYTES } from "./batch-header.ts";
import type { LiveSegment, ValuePlace } from "./live-segment.ts";
import { WindowReader } from "./segment-scan.ts";

/** The values that are looked for: one digest for each slot from `from` on. */
export type Wanted = { readonly from: number; readonly digests: readonly Hash64[] };

type Search = Wanted & { readonly found: Map<number, Batch> };

/** A deleted directory or a lack of descriptors says nothing against the disk, and must not end the server (STORAGE §6). */
const UNOPENED: readonly unknown[] = ["ENOENT", "EMFILE", "ENFILE"];
const DAMAGED = "damaged since it was written";

/** The wanted values in slot order, or null if a file cannot be opened. Rejects with a StorageFailure unless `segments` hold them all. */
export async function readBack(fileSystem: FileSystem, segments: readonly LiveSegment[], wanted: Wanted): Promise<readonly Batch[] | null> {
  const { from, digests } = wanted;
  const search: Search = { ...wanted, found: new Map() };
  const overlaps = ({ first, last }: ValuePlace): boolean => last >= from && first < from + digests.length;
  for (const { path, places, maxSlot } of segments) {
    const relevant = maxSlot >= from && search.found.size < digests.length ? places.filter(overlaps) : [];
    try {
      if (relevant.length > 0) {
        await searchFile(fileSystem, path, relevant, search);
      }
    } catch (thrown) {
      const error = firstErrorOf(thrown);
      if (UNOPENED.includes(codeOf(error))) {
        return null;
      }
      throw error instanceof MalformedBytes ? corrupt(path, `${DAMAGED}: ${error.message}`) : failureOf(error, path, "read the log");
    }
  }
  return digests.map((_, i) => {
    const slot = from + i;
    const batch = search.found.get(slot);
    if (batch === undefined) {
      const holder = segments.findLast(({ places }) => places.some(({ first, last }) => first <= slot && slot <= last));
      throw corrupt(holder?.path ?? "the log", `${DAMAGED}: the value of slot ${slot} is lost`);
    }
    return batch;
  });
}

async function searchFile(fileSystem: FileSystem, path: string, places: readonly ValuePlace[], search: Search): Promise<void> {
  await using file = await fileSystem.open(path, { mode: "read", durable: false });
  const windows = new WindowReader(file);
  for (const { position, bodyBytes } of places) {
    const reader = new ByteReader(await windows.view(position + BATCH_HEADER_BYTES, bodyBytes));
    while (reader.remaining > 0 && search.found.size < search.digests.length) {
      const record = readRecord(reader);
      if ("batch" in record && record.batch.digest === search.digests[record.slot - search.from]) {
        search.found.set(record.slot, record.batch);
      }
    }
  }
}
