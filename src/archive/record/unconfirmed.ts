/**
 * A timeline may begin although nothing shows that the cluster has the history of the one before, since a backup must go on. That cluster
 * may be a wiped or foreign one with the same id, so the end of the earlier timeline may be the last copy of the real data.
 */
import type { Bucket } from "../bucket/bucket.js";
import type { Manifests } from "../format/bases.js";
import { readBases } from "../format/catalog.js";
import { logParts } from "../format/log-index.js";
import { type Cause, type PartHeader, readIfWhole } from "../format/object.js";

/** With these causes a timeline begins without the operator's word. */
const UNASKED: readonly (Cause | undefined)[] = ["gap", "damage", "recipients", "users"];

export type UnconfirmedOptions = {
  readonly bucket: Bucket;
  readonly manifests: Manifests;
  /** The operator has confirmed that this timeline has ended, and all before it. */
  readonly endTimeline?: string | undefined;
};

/**
 * Of the timelines that have ended unasked since the operator's last word, the newest and the oldest that have a base.
 * Not all of them, because an archiver that leaves a gap every day must not fill the bucket. `names` ascend.
 */
export async function unconfirmedEnds(names: readonly string[], options: UnconfirmedOptions): Promise<readonly string[]> {
  const { bucket, manifests, endTimeline = "" } = options;
  const ends: string[] = [];
  let hasSuccessor = false;
  for (const name of names.slice(names.indexOf(endTimeline) + 1).toReversed()) {
    if (hasSuccessor && (await readBases(bucket, name, manifests)).some(({ isFinished }) => isFinished)) {
      ends.push(name);
    }
    const header = await firstHeader(bucket, name);
    if (header !== undefined && !UNASKED.includes(header.cause)) {
      break;
    }
    hasSuccessor ||= header !== undefined;
  }
  return ends.toSpliced(1, ends.length - 2);
}

/** Each part tells why its timeline began. */
async function firstHeader(bucket: Bucket, timeline: string): Promise<PartHeader | undefined> {
  for await (const { name } of logParts(bucket, timeline)) {
    const part = await readIfWhole(bucket, name, "part");
    if (part !== undefined) {
      return part.header;
    }
  }
  return undefined;
}
