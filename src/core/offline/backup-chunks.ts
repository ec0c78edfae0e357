/** Writes the state of an opened backup as chunks. The values that its store has left in the file are read again, and checked again. */
import { assert, present } from "../../base/assert.ts";
import { EMPTY_BYTES, MalformedBytes } from "../../base/bytes.ts";
import { crc32, uncleared } from "../../base/native.ts";
import type { File, FileSystem } from "../ports/file.ts";
import { SNAPSHOT_CHUNK_MAX } from "../storage/limits.ts";
import { type ChunkPlace, readPlace } from "../storage/snapshots/snapshot-file.ts";
import { aboutBackup, type OpenedBackup } from "./backup-file.ts";
import { chunksOfStore, type Fill } from "./state.ts";

/** Each chunk is valid until the next. Rejects with a StorageFailure. */
export async function* chunksOfBackup(fileSystem: FileSystem, path: string, { store, chunks }: OpenedBackup): AsyncIterable<Uint8Array> {
  await using file = await aboutBackup(path, () => fileSystem.open(path, { mode: "read", durable: false, mayBlock: true }));
  const fill = chunks === null ? fromDatabase(file) : fromChunks(file, path, chunks);
  yield* chunksOfStore(store, (gaps) => aboutBackup(path, () => fill(gaps)));
}

/** etcd orders its values by revision, so they are fetched one by one. A position is that in the file. */
function fromDatabase(file: File): Fill {
  return async (gaps) => {
    for (const { into, position, crc } of gaps) {
      const value = await file.read(position, into.length, into);
      if (value.length !== into.length || crc32(value) !== crc) {
        throw new MalformedBytes(`the value at byte ${position} has changed since it was checked`);
      }
      if (value.buffer !== into.buffer) {
        into.set(value);
      }
    }
  };
}

/** A snapshot has its values in the order in which they are wanted. A position counts the bytes of all chunks, without their kinds. */
function fromChunks(file: File, path: string, places: readonly ChunkPlace[]): Fill {
  const room = uncleared(SNAPSHOT_CHUNK_MAX);
  let [next, end] = [0, 0];
  /** The bytes before `end`. */
  let body: Uint8Array = EMPTY_BYTES;
  const moveTo = async (position: number): Promise<void> => {
    let place: ChunkPlace;
    do {
      place = present(places[next++], "a left value lies in a chunk");
      end += place.bytes - 1;
    } while (end <= position);
    body = (await readPlace(file, path, place, room)).subarray(1);
  };
  return async (gaps) => {
    for (const { into, position } of gaps) {
      for (let filled = 0; filled < into.length;) {
        if (position + filled >= end) {
          await moveTo(position + filled);
        }
        const from = position + filled - (end - body.length);
        assert(from >= 0, "values are wanted in the order of the file");
        const part = body.subarray(from, from + into.length - filled);
        into.set(part, filled);
        filled += part.length;
      }
    }
  };
}
