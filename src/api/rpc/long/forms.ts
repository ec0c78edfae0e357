/** Pairs, keys and events of the store as the items of long answers. A long value is spread over pieces, and found anew for each. */

import { fieldBytes, numberBytes } from "../../../base/field-writer.ts";
import { newFound, type PairList } from "../../../core/kv/model.ts";
import { PAIR, pairBytes } from "../../../core/kv/pair-fields.ts";
import { EVENT, writeFound } from "./pair-codec.ts";
import type { Form } from "./parts.ts";
import { piece, WHOLE_BYTES_MAX, type Writing } from "./piece.ts";

/** Filled anew for each use: nothing in it outlives a yield. */
const found = newFound();
const { writer } = piece;

/** Each pair as a KeyValue in `field`. */
export function pairsIn(field: number): Form {
  return { stride: 1, bytesOf: pairFieldBytes, write: (list, index) => writePair(field, list, index) };
}

/** Each key as bytes in `field`. */
export function keysIn(field: number): Form {
  return {
    stride: 1,
    bytesOf: (list, index) => (list.find(index, found) ? fieldBytes(found.valueFrom - found.keyFrom) : 0),
    write: (list, index) => {
      list.find(index, found);
      writer.slice(field, found.bytes, found.keyFrom, found.valueFrom);
      return undefined;
    },
  };
}

/** Each value, which is not empty, as bytes in `field`. */
export function valuesIn(field: number): Form {
  return {
    stride: 1,
    bytesOf: (list, index) => (list.find(index, found) ? fieldBytes(found.valueEnd - found.valueFrom) : 0),
    write: (list, index) => writeValue(field, list, index),
  };
}

/** Each pair with the one before it, as `HistoryReader.list` lists them, as an Event in `field`. */
export function eventsIn(field: number): Form {
  const typeOf = (list: PairList, index: number): number => (list.find(index, found) && found.version === 0 ? EVENT.deleteType : 0);
  const eventBytes = (list: PairList, index: number): number =>
    numberBytes(typeOf(list, index)) + pairFieldBytes(list, index) + pairFieldBytes(list, index + 1);
  function* finish(pair: Writing, list: PairList, index: number): Writing {
    yield* pair;
    yield* writePair(EVENT.previous, list, index + 1) ?? [];
  }
  return {
    stride: 2,
    bytesOf: (list, index) => fieldBytes(eventBytes(list, index)),
    write: (list, index) => {
      writer.head(field, eventBytes(list, index)).number(EVENT.type, typeOf(list, index));
      const rest = writePair(EVENT.pair, list, index);
      return rest === undefined ? writePair(EVENT.previous, list, index + 1) : finish(rest, list, index);
    },
  };
}

function pairFieldBytes(list: PairList, index: number): number {
  return list.find(index, found) ? fieldBytes(pairBytes(found)) : 0;
}

function writePair(field: number, list: PairList, index: number): Writing | undefined {
  if (!list.find(index, found)) {
    return undefined;
  }
  if (found.valueEnd - found.valueFrom > Math.min(WHOLE_BYTES_MAX, piece.room)) {
    return writeLongPair(field, list, index);
  }
  writeFound(writer, field, found);
  return undefined;
}

function* writeLongPair(field: number, list: PairList, index: number): Writing {
  list.find(index, found);
  const { lease } = found;
  writer.head(field, pairBytes(found)).slice(PAIR.key, found.bytes, found.keyFrom, found.valueFrom);
  writer.number(PAIR.createRevision, found.createRevision).number(PAIR.modRevision, found.modRevision).number(PAIR.version, found.version);
  yield* writeValue(PAIR.value, list, index);
  writer.int64(PAIR.lease, lease);
}

function* writeValue(field: number, list: PairList, index: number): Writing {
  list.find(index, found);
  const length = found.valueEnd - found.valueFrom;
  writer.head(field, length);
  for (let done = 0; done < length;) {
    const bytes = Math.min(length - done, piece.room);
    writer.copy(found.bytes, found.valueFrom + done, found.valueFrom + done + bytes);
    done += bytes;
    yield;
    list.find(index, found);
  }
}
