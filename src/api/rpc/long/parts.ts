/**
 * The parts of a long message. Protobuf puts each length before its bytes, so a part is measured first and written later.
 * Neither step holds more of it than a piece.
 */
import { EMPTY_BYTES } from "../../../base/bytes.js";
import { fieldBytes } from "../../../base/field-writer.js";
import type { PairList } from "../../../kv/model.js";
import { piece, type Writing } from "./piece.js";

/** Items between two yields. */
const STEP_ITEMS = 256;

export interface Part {
  measure(): Writing<number>;
  /** After `measure`. Ends with room in the piece. */
  write(): Writing;
}

/** How the entries of a list are encoded. */
export interface Form {
  /** The entries that make one item. */
  readonly stride: number;
  bytesOf(list: PairList, index: number): number;
  /** Writes an item into the piece, or returns the work of writing it if it is long. */
  write(list: PairList, index: number): Writing | undefined;
}

/** One message of `parts`, behind its prefix. */
export function* message(parts: readonly Part[]): Writing {
  const all = sequence(parts);
  piece.prefix(yield* all.measure());
  yield;
  yield* all.write();
}

/** Encoded fields. A function makes them once the parts before are measured. */
export function fixed(given: Uint8Array | (() => Uint8Array)): Part {
  let bytes = given instanceof Uint8Array ? given : EMPTY_BYTES;
  return {
    // biome-ignore lint/correctness/useYield: it takes no time
    *measure() {
      bytes = given instanceof Uint8Array ? given : given();
      return bytes.length;
    },
    *write() {
      for (let from = 0; from < bytes.length; ) {
        const end = Math.min(bytes.length, from + piece.room);
        piece.writer.copy(bytes, from, end);
        from = end;
        if (piece.room === 0) {
          yield;
        }
      }
    },
  };
}

/** A message of `parts` in `field`. */
export function nested(field: number, parts: readonly Part[]): Part {
  const all = sequence(parts);
  let bytes = 0;
  return {
    *measure() {
      bytes = yield* all.measure();
      return fieldBytes(bytes);
    },
    *write() {
      piece.writer.head(field, bytes);
      yield;
      yield* all.write();
    },
  };
}

/** The items of the lists that `slices` gives, the same each time. */
export function items(slices: () => Iterable<PairList>, form: Form): Part {
  return {
    *measure() {
      let bytes = 0;
      for (const list of slices()) {
        for (let index = 0; index < list.length; index += form.stride) {
          bytes += form.bytesOf(list, index);
          if (index % STEP_ITEMS === 0) {
            yield;
          }
        }
        yield;
      }
      return bytes;
    },
    *write() {
      for (const list of slices()) {
        yield* writeItems(list, 0, list.length, form);
        yield;
      }
    },
  };
}

/**
 * Cuts items into runs of at most `bytesMax`, or of a single item. `send` makes a message of each run, and is told its bytes.
 */
export function* inRuns(slices: Iterable<PairList>, form: Form, bytesMax: number, send: (run: Part, bytes: number) => Writing): Writing {
  for (const list of slices) {
    for (let from = 0, end = 0; from < list.length; from = end) {
      let bytes = 0;
      for (; end < list.length; end += form.stride) {
        const more = form.bytesOf(list, end);
        if (end > from && bytes + more > bytesMax) {
          break;
        }
        bytes += more;
      }
      // biome-ignore lint/correctness/useYield: it is measured already
      const measure = function* (): Writing<number> {
        return bytes;
      };
      yield* send({ measure, write: () => writeItems(list, from, end, form) }, bytes);
    }
    yield;
  }
}

function* writeItems(list: PairList, from: number, end: number, form: Form): Writing {
  for (let index = from; index < end; index += form.stride) {
    const rest = form.write(list, index);
    if (rest !== undefined) {
      yield* rest;
    }
    if (piece.room === 0 || index % STEP_ITEMS === 0) {
      yield;
    }
  }
}

function sequence(parts: readonly Part[]): Part {
  return {
    *measure() {
      let bytes = 0;
      for (const part of parts) {
        bytes += yield* part.measure();
      }
      return bytes;
    },
    *write() {
      for (const part of parts) {
        yield* part.write();
      }
    },
  };
}
