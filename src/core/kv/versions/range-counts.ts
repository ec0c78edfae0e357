/**
 * Remembers how many keys follow the pages that were read last. Each page of a list comes with the count of all later keys, so
 * without this a list would cost the square of its length. It is no part of the state: a count at a visible revision never changes.
 */
import { byteString } from "../../../base/bytes.ts";

/** More lists than this are rarely under way at once. The oldest count is forgotten first. */
const COUNTS_MAX = 4096;
/** Ranges with longer ends are not remembered, which bounds the memory. */
const ENDS_BYTES_MAX = 2048;

/** The keys that exist at revision `at`, from `key` up to `rangeEnd`. Backwards, they go down to `rangeEnd` and include it. */
export type CountedRange = { readonly at: number; readonly key: Uint8Array; readonly rangeEnd: Uint8Array; readonly isBackwards: boolean };

export class RangeCounts {
  private readonly counts = new Map<string, number>();

  get(range: CountedRange): number | undefined {
    return isShort(range) ? this.counts.get(nameOf(range)) : undefined;
  }

  set(range: CountedRange, count: number): void {
    if (!isShort(range)) {
      return;
    }
    this.counts.set(nameOf(range), count);
    if (this.counts.size > COUNTS_MAX) {
      const [oldest = ""] = this.counts.keys();
      this.counts.delete(oldest);
    }
  }
}

function isShort({ key, rangeEnd }: CountedRange): boolean {
  return key.length + rangeEnd.length <= ENDS_BYTES_MAX;
}

function nameOf({ at, key, rangeEnd, isBackwards }: CountedRange): string {
  return `${at}${isBackwards ? "-" : "+"}${key.length} ${byteString(key)}${byteString(rangeEnd)}`;
}
