/** Loads the state machine from a snapshot. */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { uncleared } from "../../../base/native.ts";
import { LONG_SLICE_UNITS } from "../../../base/slices.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import type { KvStore, Restore } from "../../kv/kv-store.ts";
import { type MemoryLimit, NO_MEMORY_LIMIT } from "../../ports/memory-limit.ts";
import type { SnapshotStore } from "../../ports/snapshot-store.ts";

/** Lets requests in between two slices of work. A server that is starting has none, and needs no slices. */
type Pause = () => Promise<void>;

type LoadOptions = {
  readonly pause?: Pause;
  readonly memoryLimit?: MemoryLimit | undefined;
  /** Called at the start, and after each chunk. */
  readonly checkRoom?: () => void;
};

/** Fills `restore` with all chunks of the snapshot. Throws what the storage or the state machine finds wrong. */
export async function loadStore(
  snapshots: Pick<SnapshotStore, "chunks">,
  meta: SnapshotMeta,
  restore: Restore,
  { pause, memoryLimit = NO_MEMORY_LIMIT, checkRoom }: LoadOptions = {},
): Promise<KvStore> {
  restore.fitTo(memoryLimit.bytes);
  checkRoom?.();
  // The disk fills one array while the other is consumed, so a load leaves no garbage.
  let [filling, other]: [Uint8Array, Uint8Array] = [EMPTY_BYTES, EMPTY_BYTES];
  const roomFor = (bytes: number): Uint8Array => {
    memoryLimit.watch();
    [filling, other] = [other.length < bytes ? uncleared(2 * bytes) : other, filling];
    return filling.subarray(0, bytes);
  };
  const chunks = snapshots.chunks(meta.index, roomFor)[Symbol.asyncIterator]();
  try {
    let next = await chunks.next();
    while (next.done !== true) {
      [next] = await Promise.all([chunks.next(), consume(restore, next.value, pause)]);
      checkRoom?.();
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
