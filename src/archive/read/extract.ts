/** A state as etcd's snapshot file. */
import { createHash } from "node:crypto";
import { exportStore } from "../../core/etcd-file/export.ts";
import type { KvStore } from "../../core/kv/kv-store.ts";

/** The file in pieces that are valid until the next: the database, and then its SHA-256. */
export function* snapshotOf(store: KvStore, onProgress: (done: number, all: number) => void): Generator<Uint8Array, void> {
  const image = store.openHistoryImage();
  const measuring = exportStore(image);
  let step = measuring.next();
  while (step.done !== true) {
    step = measuring.next();
  }
  const checksum = createHash("sha256");
  let bytes = 0;
  for (const piece of step.value.pieces) {
    checksum.update(piece);
    bytes += piece.length;
    onProgress(bytes, step.value.bytes);
    yield piece;
  }
  image.close();
  yield checksum.digest();
}
