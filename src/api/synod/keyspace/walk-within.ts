/** A walk over those keys of a range that a caller may read. It jumps over the others, so they cost no time either. */
import { compareBytes } from "../../../base/bytes.ts";
import type { KeyRange, Ranges } from "../../../core/kv/auth/ranges.ts";
import type { KeyWalk, KvStore } from "../../../core/kv/kv-store.ts";
import { isOpenEnd } from "../../../core/kv/model.ts";

export function walkWithin(store: KvStore, readable: Ranges, wanted: KeyRange): KeyWalk {
  const parts = readable
    .map((range) => overlapOf(range, wanted))
    .filter(({ key, rangeEnd }) => isOpenEnd(rangeEnd) || compareBytes(key, rangeEnd) < 0);
  const [only] = parts;
  return only !== undefined && parts.length === 1 ? store.walkKeys(only.key, only.rangeEnd) : new JoinedWalk(store, parts);
}

function overlapOf(a: KeyRange, b: KeyRange): KeyRange {
  const endsFirst = isOpenEnd(b.rangeEnd) || (!isOpenEnd(a.rangeEnd) && compareBytes(a.rangeEnd, b.rangeEnd) < 0);
  return { key: compareBytes(a.key, b.key) > 0 ? a.key : b.key, rangeEnd: endsFirst ? a.rangeEnd : b.rangeEnd };
}

class JoinedWalk implements KeyWalk {
  state: KeyWalk["state"] = "none";
  revision = 0;
  bytes: Uint8Array = new Uint8Array();
  keyFrom = 0;
  keyLength = 0;
  valueLength = 0;
  lease = 0n;
  private readonly store: KvStore;
  private readonly parts: Iterator<KeyRange, undefined>;
  private walk: KeyWalk | undefined;

  constructor(store: KvStore, parts: Ranges) {
    this.store = store;
    this.parts = parts.values();
  }

  next(): boolean {
    while (this.walk?.next() !== true) {
      const { value: part } = this.parts.next();
      if (part === undefined) {
        return false;
      }
      this.walk = this.store.walkKeys(part.key, part.rangeEnd);
    }
    const { state, revision, bytes, keyFrom, keyLength, valueLength, lease } = this.walk;
    Object.assign(this, { state, revision, bytes, keyFrom, keyLength, valueLength, lease });
    return true;
  }

  park(): void {
    this.walk?.park();
  }
}
