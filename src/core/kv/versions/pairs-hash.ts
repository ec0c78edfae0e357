/** The checksum of HashKV: of the pairs at one revision, computed from their stored bytes. */
import { crc32 } from "../../../base/native.ts";
import type { Found } from "../model.ts";
import { HASH_SEED, ItemHasher } from "./state-hash.ts";

const NEVER_COMPACTED = -1;

export class PairsHash {
  private readonly hasher = new ItemHasher().begin(HASH_SEED.state);

  /** The pairs must come in the order of their keys. */
  add({ bytes, keyFrom, valueFrom, valueEnd, createRevision, modRevision, version, lease }: Found): void {
    const { hasher } = this;
    hasher.word(crc32(bytes.subarray(keyFrom, valueEnd))).word(valueFrom - keyFrom);
    hasher.number(createRevision).number(modRevision).number(version);
    const hasLease = lease !== 0n; // arithmetic on a bigint allocates
    hasher.word(hasLease ? Number(lease >> 32n) : 0).word(hasLease ? Number(BigInt.asIntN(32, lease)) : 0);
  }

  end(): number {
    return this.hasher.end().low >>> 0;
  }
}

/** etcd names the first revision that is kept, and the store the last one that is gone. */
export function compactRevisionOf(compactedRevision: number): number {
  return compactedRevision === 0 ? NEVER_COMPACTED : compactedRevision + 1;
}
