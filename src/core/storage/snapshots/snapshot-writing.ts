/**
 * Writes snapshot files: one of our own state, written front to back, and one that is received in any order.
 * Both end the same way (STORAGE §3): synced, renamed, the directory synced, everything read back; only then do they exist.
 */
import { assert } from "../../../base/assert.ts";
import { MalformedBytes } from "../../../base/bytes.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import type { File, FileSystem } from "../../ports/file.ts";
import type { SnapshotBase, SnapshotReceiver, SnapshotWriter } from "../../ports/snapshot-store.ts";
import { pathIn, removeIfThere, snapshotName, writeAt } from "../directory/layout.ts";
import { SNAPSHOT_CHUNK_MAX, SNAPSHOT_CHUNKS_MAX, SNAPSHOT_SYNC_BYTES } from "../limits.ts";
import { corrupt, guard } from "../storage-failure.ts";
import {
  type ChunkPlace,
  encodeEnd,
  encodeHead,
  hashChunks,
  isWhole,
  placeOf,
  readContent,
  readPlace,
  SNAPSHOT_HEAD_BYTES,
} from "./snapshot-file.ts";
import { WriteBehind } from "./write-behind.ts";

/** The part of the store that a snapshot writer or receiver needs. */
export type SnapshotSite = {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  /** A verified snapshot is in place. */
  readonly onPlaced: (meta: SnapshotMeta, bytes: number) => void;
  /** Finished or given up: the temporary file is gone. */
  readonly onEnd: () => void;
  /** No log needs the disk, and no request waits. A writer then goes on before the disk has taken a chunk. */
  readonly isOffline?: boolean;
};

/** The temporary file of a writer or receiver. It is appended to, then either becomes a snapshot or is deleted. */
class TemporarySnapshot {
  private readonly site: SnapshotSite;
  private readonly file: File;
  private readonly behind: WriteBehind | null;
  readonly path: string;
  private end = SNAPSHOT_HEAD_BYTES;
  private unsynced = SNAPSHOT_HEAD_BYTES;
  /** The operation under way: the next one waits for it, so that a file is never closed during a write. */
  private running: Promise<unknown> = Promise.resolve();
  private syncs: Promise<void> = Promise.resolve();
  private ended = false;

  private constructor(site: SnapshotSite, path: string, file: File) {
    this.site = site;
    this.path = path;
    this.file = file;
    this.behind = site.isOffline === true ? new WriteBehind(file) : null;
  }

  static async open(site: SnapshotSite, name: string): Promise<TemporarySnapshot> {
    const path = pathIn(site.directory, name);
    return await guard(path, "begin a snapshot", async () => {
      await removeIfThere(site.fileSystem, path);
      const file = await site.fileSystem.open(path, { mode: "create", durable: false });
      const temporary = new TemporarySnapshot(site, path, file);
      try {
        await writeAt(file, 0, encodeHead());
      } catch (error) {
        await temporary.discard();
        throw error;
      }
      return temporary;
    });
  }

  /** Appends a chunk, and syncs once SNAPSHOT_SYNC_BYTES are unsynced. */
  append(chunk: Uint8Array): Promise<ChunkPlace> {
    return this.alone("write a snapshot", async () => {
      assert(!this.ended, "a snapshot takes chunks until it is finished or given up");
      const place = placeOf(chunk, this.end);
      await (this.behind?.write(place.offset, chunk) ?? writeAt(this.file, place.offset, chunk));
      this.end += chunk.length;
      this.unsynced += chunk.length;
      if (this.unsynced >= SNAPSHOT_SYNC_BYTES) {
        await (this.behind?.beginSync() ?? this.sync());
        this.unsynced = 0;
      }
      return place;
    });
  }

  /** The caller closes the file, which stays readable when it is renamed or deleted. */
  openToRead(): Promise<File> {
    return this.alone("read a snapshot", () => this.site.fileSystem.open(this.path, { mode: "read", durable: false }));
  }

  /** Makes it the snapshot that `meta` describes, and reads it back whole. */
  async place(meta: SnapshotMeta, chunks: readonly ChunkPlace[]): Promise<void> {
    const { fileSystem, directory } = this.site;
    const path = pathIn(directory, snapshotName(meta.index));
    const end = encodeEnd({ meta, chunks }, this.end);
    await this.alone("finish a snapshot", async () => {
      assert(!this.ended, "a snapshot is finished once, or given up");
      await this.behind?.drain();
      await writeAt(this.file, this.end, end);
      await this.sync();
      await this.file.close();
      await fileSystem.rename(this.path, path);
      await fileSystem.syncDirectory(directory);
      this.ended = true;
    });
    await guard(path, "verify a snapshot", () => verifySnapshot(fileSystem, path, meta, this.site.isOffline));
    this.site.onPlaced(meta, this.end + end.length);
    this.site.onEnd();
  }

  /** Deletes the file, unless it has already become a snapshot. */
  async discard(): Promise<void> {
    const discarded = await this.alone("remove a snapshot", async () => {
      if (this.ended) {
        return false;
      }
      this.ended = true;
      await this.behind?.drain().catch(() => "the file is not wanted");
      await this.file.close();
      await removeIfThere(this.site.fileSystem, this.path);
      return true;
    });
    if (discarded) {
      this.site.onEnd();
    }
  }

  /** Fails for good after one failure: the kernel may have dropped those pages, and would report success the next time. */
  private sync(): Promise<void> {
    this.syncs = this.syncs.then(() => this.file.sync());
    return this.syncs;
  }

  private alone<T>(action: string, work: () => Promise<T>): Promise<T> {
    const result = this.running.then(() => guard(this.path, action, work));
    this.running = result.catch(() => {}); // the caller gets the failure
    return result;
  }
}

/** Reads a snapshot in place from beginning to end. Throws a StorageFailure of kind corrupt unless it is what `meta` says. */
export async function verifySnapshot(fileSystem: FileSystem, path: string, meta: SnapshotMeta, mayBlock = false): Promise<void> {
  await using file = await fileSystem.open(path, { mode: "read", durable: false, mayBlock });
  const content = await readContent(file, path);
  if (content.meta.index !== meta.index || content.meta.hash !== meta.hash || content.meta.chain !== meta.chain) {
    throw corrupt(path, "does not hold the snapshot that its name and the log state");
  }
  const room = new Uint8Array(Math.min(content.meta.bytes, SNAPSHOT_CHUNK_MAX));
  for (const place of content.chunks) {
    await readPlace(file, path, place, room);
  }
}

export class DiskSnapshotWriter implements SnapshotWriter {
  private readonly temporary: TemporarySnapshot;
  private readonly base: SnapshotBase;
  private readonly chunks: ChunkPlace[] = [];
  private open = true;

  private constructor(temporary: TemporarySnapshot, base: SnapshotBase) {
    this.temporary = temporary;
    this.base = base;
  }

  static async begin(site: SnapshotSite, name: string, base: SnapshotBase): Promise<DiskSnapshotWriter> {
    return new DiskSnapshotWriter(await TemporarySnapshot.open(site, name), base);
  }

  async push(chunk: Uint8Array): Promise<void> {
    assert(this.open, "a snapshot takes chunks until it is finished");
    assert(chunk.length > 0 && chunk.length <= SNAPSHOT_CHUNK_MAX, "a chunk has 1 to SNAPSHOT_CHUNK_MAX bytes");
    assert(this.chunks.length < SNAPSHOT_CHUNKS_MAX, "a snapshot has at most SNAPSHOT_CHUNKS_MAX chunks");
    this.chunks.push(await this.temporary.append(chunk));
  }

  async finish(): Promise<SnapshotMeta> {
    assert(this.open, "a snapshot is finished once");
    this.open = false;
    const meta: SnapshotMeta = {
      ...this.base,
      chunks: this.chunks.length,
      bytes: this.chunks.reduce((sum, place) => sum + place.bytes, 0),
      hash: hashChunks(this.chunks.map((place) => place.hash)),
    };
    await this.temporary.place(meta, this.chunks);
    return meta;
  }

  async abort(): Promise<void> {
    this.open = false;
    await this.temporary.discard();
  }
}

export class DiskSnapshotReceiver implements SnapshotReceiver {
  readonly meta: SnapshotMeta;
  private readonly temporary: TemporarySnapshot;
  private readonly places = new Map<number, ChunkPlace>();
  private bytes = 0;
  private open = true;
  private wakeReader = (): void => {};

  private constructor(temporary: TemporarySnapshot, meta: SnapshotMeta) {
    this.temporary = temporary;
    this.meta = meta;
  }

  static async begin(site: SnapshotSite, name: string, meta: SnapshotMeta): Promise<DiskSnapshotReceiver> {
    return new DiskSnapshotReceiver(await TemporarySnapshot.open(site, name), meta);
  }

  async storeChunk(chunk: number, bytes: Uint8Array): Promise<void> {
    assert(this.open, "a snapshot takes chunks until it is finished");
    if (this.places.has(chunk)) {
      return;
    }
    const fits = bytes.length > 0 && bytes.length <= SNAPSHOT_CHUNK_MAX && this.bytes + bytes.length <= this.meta.bytes;
    if (!Number.isSafeInteger(chunk) || chunk < 0 || chunk >= this.meta.chunks || !fits) {
      throw new MalformedBytes(`chunk ${chunk} of ${bytes.length} bytes does not belong to the snapshot at slot ${this.meta.index}`);
    }
    this.places.set(chunk, await this.temporary.append(bytes));
    this.bytes += bytes.length; // count it only now: a chunk that found no space is sent again
    this.wakeReader();
  }

  async *chunks(roomFor?: (bytes: number) => Uint8Array): AsyncIterable<Uint8Array> {
    const { path } = this.temporary;
    const file = await this.temporary.openToRead();
    try {
      for (let chunk = 0; chunk < this.meta.chunks; chunk++) {
        const place = await this.whenStored(chunk);
        if (place === undefined) {
          return;
        }
        yield await guard(path, "read a snapshot", () => readPlace(file, path, place, roomFor?.(place.bytes)));
      }
    } finally {
      await file.close();
    }
  }

  /** Undefined once the snapshot is given up. */
  private async whenStored(chunk: number): Promise<ChunkPlace | undefined> {
    while (this.open && !this.places.has(chunk)) {
      await new Promise<void>((resolve) => {
        this.wakeReader = resolve;
      });
    }
    return this.places.get(chunk);
  }

  async finish(): Promise<boolean> {
    assert(this.open, "a snapshot is finished once");
    this.open = false;
    const chunks = [...this.places].sort(([a], [b]) => a - b).map(([, place]) => place);
    if (!isWhole({ meta: this.meta, chunks })) {
      await this.abort();
      return false;
    }
    await this.temporary.place(this.meta, chunks);
    return true;
  }

  async abort(): Promise<void> {
    this.open = false;
    this.places.clear();
    this.wakeReader();
    await this.temporary.discard();
  }
}
