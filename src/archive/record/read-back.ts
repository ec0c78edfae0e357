/** Checks by their checksums that the bucket gives back a base and its log. It needs no key. */
import type { Bucket } from "../bucket/bucket.ts";
import { logParts } from "../format/log-index.ts";
import { type Extent, pieceName } from "../format/names.ts";
import { type ManifestHeader, readIfWhole } from "../format/object.ts";

export type KnownBase = Extent & { readonly header: ManifestHeader };

/** Reads the pieces of a base from the bucket. False if one is missing, damaged, or not the one that `header` lists. */
export async function readsBack(bucket: Bucket, base: Extent, header: ManifestHeader, signal: AbortSignal): Promise<boolean> {
  for (const [at, checksum] of header.pieces.entries()) {
    signal.throwIfAborted();
    if ((await readIfWhole(bucket, pieceName(base, at + 1), "piece"))?.checksum !== checksum) {
      return false;
    }
  }
  return true;
}

/** Whether whole parts lead to `revision` from the first revision that the file of `base` may have. */
export async function logReaches(bucket: Bucket, base: KnownBase, revision: number, signal: AbortSignal): Promise<boolean> {
  let reached = base.first;
  for await (const part of reached < revision ? logParts(bucket, base.timeline, base.header.partBefore) : []) {
    signal.throwIfAborted();
    if (part.first > reached + 1 || reached >= revision) {
      break;
    }
    if (part.last > reached && (await readIfWhole(bucket, part.name, "part")) !== undefined) {
      reached = part.last;
    }
  }
  return reached >= revision;
}
