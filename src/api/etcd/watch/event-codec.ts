/** Events of the store as a field of WatchResponse, for a copy that has room for all of them. */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import type { FieldWriter } from "../../../base/field-writer.ts";
import { newFound, type PairList } from "../../../core/kv/model.ts";
import { EVENT, writeFound } from "../../rpc/long/pair-codec.ts";

/** The number of that field. */
export const EVENTS = 11;

const found = newFound();

/** `list` has each pair with the one before it. A good guess of `typicalBytes`, the size of an event, saves moving it. */
export function writeEvents(writer: FieldWriter, list: PairList, typicalBytes: number): void {
  for (let index = 0; index < list.length; index += 2) {
    const mark = writer.open(EVENTS, typicalBytes);
    list.find(index, found);
    writer.number(EVENT.type, found.version === 0 ? EVENT.deleteType : 0);
    writeFound(writer, EVENT.pair, found);
    if (list.find(index + 1, found)) {
      writeFound(writer, EVENT.previous, found);
    }
    writer.close(mark);
  }
  found.bytes = EMPTY_BYTES; // it would keep a page of the store in memory
}
