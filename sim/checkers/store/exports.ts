/**
 * Checks that servers at the same slot export the same bytes (invariant 21). The state hash is a sum, so it does not see an order that
 * depends on a server's past. etcd's hash does, and finds members that were made from such files corrupt. It must change nothing.
 */
import { chainHash, type Hash64, hashBytes, ZERO_HASH } from "../../../src/base/hash64.ts";
import { exportStore } from "../../../src/core/etcd-file/export.ts";
import type { KvStore } from "../../../src/core/kv/kv-store.ts";
import { Violation } from "../../observer.ts";

const FORMATS = { "etcd's": etcdFileOf, "Synod's": snapshotOf };

/** `stores`: by the index of their server, each between two batches. */
export function compareExports(stores: ReadonlyMap<number, KvStore>): void {
  const all = [...stores];
  for (const [format, exportOf] of Object.entries(FORMATS)) {
    const firstAtSlot = new Map<number, { readonly server: number; readonly hash: Hash64 }>();
    for (const [server, store] of all) {
      const slot = store.appliedSlot;
      if (!all.some(([other, { appliedSlot }]) => other !== server && appliedSlot === slot)) {
        continue;
      }
      const hash = hashOfPieces(exportOf(store));
      const first = firstAtSlot.getOrInsert(slot, { server, hash });
      if (first.hash !== hash) {
        throw new Violation("21", `after slot ${slot} n${server + 1} and n${first.server + 1} export different bytes in ${format} format`);
      }
    }
  }
}

/** `undefined` is a pause of the export. */
function hashOfPieces(pieces: Iterable<Uint8Array | undefined>): Hash64 {
  let hash = ZERO_HASH;
  for (const piece of pieces) {
    if (piece !== undefined && piece.length > 0) {
      hash = chainHash(hash, hashBytes(piece));
    }
  }
  return hash;
}

function* etcdFileOf(store: KvStore): Iterable<Uint8Array | undefined> {
  const image = store.openHistoryImage();
  const { pieces } = yield* exportStore(image);
  yield* pieces;
  image.close();
}

/** A view closes itself at its end. */
function* snapshotOf(store: KvStore): Iterable<Uint8Array | undefined> {
  const view = store.openReadView();
  while (!view.done) {
    yield view.next(Number.POSITIVE_INFINITY);
  }
}
