/**
 * The parts of a long message. Protobuf puts each length before its bytes, so a part is measured first and written later.
 * Neither step holds more of it than a piece. The parts are classes, because a generator function that is made anew takes microseconds.
 */
import { present } from "../../../base/assert.ts";
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { fieldBytes } from "../../../base/field-writer.ts";
import type { PairList } from "../../../core/kv/model.ts";
import { piece, type Writing } from "./piece.ts";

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

/** One message of `parts`, behind its prefix. It pauses after the prefix, so that its caller can give up a message that is too long. */
export function* message(parts: readonly Part[]): Writing {
  piece.prefix(yield* measureAll(parts));
  yield;
  yield* writeAll(parts);
}

/** Encoded fields. A function makes them once the parts before are measured. */
export function fixed(given: Uint8Array | (() => Uint8Array)): Part {
  return new Fixed(given);
}

/** A message of `parts` in `field`. */
export function nested(field: number, parts: readonly Part[]): Part {
  return new Nested(field, parts);
}

/** The items of the lists that `slices` gives, the same each time. */
export function items(slices: () => Iterable<PairList>, form: Form): Part {
  return new Items(slices, form);
}

class Fixed implements Part {
  private readonly given: Uint8Array | (() => Uint8Array);
  private bytes: Uint8Array = EMPTY_BYTES;

  constructor(given: Uint8Array | (() => Uint8Array)) {
    this.given = given;
  }

  // biome-ignore lint/correctness/useYield: it takes no time
  *measure(): Writing<number> {
    this.bytes = this.given instanceof Uint8Array ? this.given : this.given();
    return this.bytes.length;
  }

  *write(): Writing {
    const { bytes } = this;
    for (let from = 0; from < bytes.length;) {
      const end = Math.min(bytes.length, from + piece.room);
      piece.writer.copy(bytes, from, end);
      from = end;
      if (piece.room === 0) {
        yield;
      }
    }
  }
}

class Nested implements Part {
  private readonly field: number;
  private readonly parts: readonly Part[];
  private bytes = 0;

  constructor(field: number, parts: readonly Part[]) {
    this.field = field;
    this.parts = parts;
  }

  *measure(): Writing<number> {
    this.bytes = yield* measureAll(this.parts);
    return fieldBytes(this.bytes);
  }

  *write(): Writing {
    piece.writer.head(this.field, this.bytes);
    if (piece.room === 0) {
      yield;
    }
    yield* writeAll(this.parts);
  }
}

class Items implements Part {
  private readonly slices: () => Iterable<PairList>;
  private readonly form: Form;

  constructor(slices: () => Iterable<PairList>, form: Form) {
    this.slices = slices;
    this.form = form;
  }

  *measure(): Writing<number> {
    let bytes = 0;
    yield* measureItems(this.slices(), this.form, (more) => {
      bytes += more;
    });
    return bytes;
  }

  *write(): Writing {
    for (const list of this.slices()) {
      yield* writeItems(list, 0, list.length, this.form);
      yield;
    }
  }
}

/** Items that follow each other. */
export type Run = { readonly count: number; readonly bytes: number };

/** Whether a run that has an item ends before the next one. */
type IsFull = (run: Run, nextBytes: number) => boolean;

/** Cuts the items of `slices` into runs, at least one. The parts must be written in their order. */
export function* inRuns(slices: () => Iterable<PairList>, form: Form, isFull: IsFull): Writing<readonly Part[]> {
  return partsOfRuns(yield* measureRuns(slices, form, isFull), slices, form);
}

/** The first half of `inRuns`. */
export function* measureRuns(slices: () => Iterable<PairList>, form: Form, isFull: IsFull): Writing<readonly Run[]> {
  let run = { count: 0, bytes: 0 };
  const runs = [run];
  yield* measureItems(slices(), form, (bytes) => {
    if (run.count > 0 && isFull(run, bytes)) {
      run = { count: 0, bytes: 0 };
      runs.push(run);
    }
    run.count++;
    run.bytes += bytes;
  });
  return runs;
}

/** The second half of `inRuns`. */
export function partsOfRuns(runs: readonly Run[], slices: () => Iterable<PairList>, form: Form): readonly Part[] {
  const lists = slices()[Symbol.iterator]();
  let list: PairList | undefined;
  let from = 0;
  return runs.map(({ count, bytes }) => ({
    // biome-ignore lint/correctness/useYield: it is measured already
    *measure() {
      return bytes;
    },
    *write() {
      for (let left = count * form.stride; left > 0;) {
        if (list === undefined || from === list.length) {
          list = present<PairList>(lists.next().value, "the slices have the same items each time");
          from = 0;
        }
        const length = Math.min(left, list.length - from);
        yield* writeItems(list, from, from + length, form);
        from += length;
        left -= length;
        yield;
      }
    },
  }));
}

function* measureItems(slices: Iterable<PairList>, form: Form, add: (bytes: number) => void): Writing {
  for (const list of slices) {
    for (let index = 0; index < list.length; index += form.stride) {
      add(form.bytesOf(list, index));
      if (index % STEP_ITEMS === 0) {
        yield;
      }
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

function* measureAll(parts: readonly Part[]): Writing<number> {
  let bytes = 0;
  for (const part of parts) {
    bytes += yield* part.measure();
  }
  return bytes;
}

function* writeAll(parts: readonly Part[]): Writing {
  for (const part of parts) {
    yield* part.write();
  }
}
