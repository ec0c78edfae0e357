/** The events that a watcher wants, and whether a given one is among them. Knows no revisions. */
import { byteString } from "../../../base/bytes.ts";
import type { HistoryReader } from "../../kv/kv-store.ts";
import { isOpenEnd } from "../../kv/model.ts";

/** Which events a watcher wants: of one key or a range (as in `RangeRequest`), of one kind or both, with the pair before or without. */
export type Interest = {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array | undefined;
  readonly puts: boolean;
  readonly deletes: boolean;
  readonly withPrevious: boolean;
};

/** Whether the reader's current event matches the interest. */
export function wants({ key, rangeEnd, puts, deletes }: Interest, event: HistoryReader): boolean {
  if (!(event.isDelete ? deletes : puts)) {
    return false;
  }
  const order = compareKey(event, key);
  return rangeEnd === undefined ? order === 0 : order >= 0 && (isOpenEnd(rangeEnd) || compareKey(event, rangeEnd) < 0);
}

/** Like `compareBytes`, but reads the event's key in place. */
function compareKey({ bytes, keyFrom, keyLength }: HistoryReader, other: Uint8Array): number {
  const length = Math.min(keyLength, other.length);
  for (let i = 0; i < length; i++) {
    const difference = (bytes[keyFrom + i] as number) - (other[i] as number);
    if (difference !== 0) {
      return difference;
    }
  }
  return keyLength - other.length;
}

/** A string that is unique to this interest. Keys are encoded with one code unit per byte. */
export function nameOf({ key, rangeEnd, puts, deletes, withPrevious }: Interest): string {
  const flags = Number(puts) + 2 * Number(deletes) + 4 * Number(withPrevious);
  const start = `${flags} ${key.length} ${byteString(key)}`;
  return rangeEnd === undefined ? start : `${start} ${byteString(rangeEnd)}`;
}
