/** Loads the state machine from a snapshot. */
import { EMPTY_BYTES } from "../../base/bytes.js";
import { uncleared } from "../../base/native.js";
import { LONG_SLICE_UNITS } from "../../base/slices.js";
import type { KvStore, Restore } from "../../kv/kv-store.js";
import { hasLargePages, LARGE_PAGE_BYTES } from "../../kv/versions/slab.js";
import type { SnapshotMeta } from "../../paxos/terms/message.js";
import { type MemoryLimit, NO_MEMORY_LIMIT } from "../../ports/memory-limit.js";
import type { SnapshotStore } from "../../ports/snapshot-store.js";

/** Lets requests in between two slices of work. A server that is starting has none, and needs no slices. */
type Pause = () => Promise<void>;

type LoadOptions = { readonly pause?: Pause; readonly memoryLimit?: MemoryLimit | undefined };

/** Fills `restore` with all chunks of the snapshot. Throws what the storage or the state machine finds wrong. */
export async function loadStore(
  snapshots: Pick<SnapshotStore, "chunks">,
  meta: SnapshotMeta,
  restore: Restore,
  { pause, memoryLimit = NO_MEMORY_LIMIT }: LoadOptions = {},
): Promise<KvStore> {
  restore.fitTo(memoryLimit.bytes);
  const pages = meta.bytes > LARGE_PAGE_BYTES && hasLargePages(memoryLimit.bytes) ? new ReadPages() : undefined;
  const roomFor = (bytes: number): Uint8Array => {
    memoryLimit.watch();
    return pages?.roomFor(bytes) ?? uncleared(bytes);
  };
  return await loadChunks(snapshots.chunks(meta.index, roomFor), restore, pages, pause);
}

/** The same from any source. It is read one chunk ahead, so a chunk must stay valid while the next is made. */
export async function loadChunks(source: AsyncIterable<Uint8Array>, restore: Restore, pages?: ReadPages, pause?: Pause): Promise<KvStore> {
  const chunks = source[Symbol.asyncIterator]();
  try {
    let next = await chunks.next();
    while (next.done !== true) {
      pages?.donateTo(restore);
      [next] = await Promise.all([chunks.next(), consume(restore, next.value, pause)]); // the disk reads ahead meanwhile
    }
  } finally {
    await chunks.return?.();
  }
  return restore.finish();
}

async function consume(restore: Restore, chunk: Uint8Array, pause: Pause | undefined): Promise<void> {
  restore.write(chunk);
  while (!restore.step(pause === undefined ? Number.MAX_SAFE_INTEGER : LONG_SLICE_UNITS)) {
    await pause?.();
  }
}

/**
 * The memory that the chunks of a large snapshot are read into, and that then becomes the store's.
 * The first touch of new memory costs several times as much as filling it, and this way the disk's thread pays for it.
 */
class ReadPages {
  private current: Uint8Array = EMPTY_BYTES;
  private used = 0;
  private full: Uint8Array = EMPTY_BYTES;

  roomFor(bytes: number): Uint8Array {
    if (this.used + bytes > this.current.length) {
      this.full = this.current;
      this.current = uncleared(LARGE_PAGE_BYTES);
      this.used = 0;
    }
    this.used += bytes;
    return this.current.subarray(this.used - bytes, this.used);
  }

  /** Gives away the page that is full. All chunks but the newest must have been consumed. */
  donateTo(restore: Restore): void {
    if (this.full.length > 0) {
      restore.donate(this.full);
      this.full = EMPTY_BYTES;
    }
  }
}
