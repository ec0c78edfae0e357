/**
 * A store that is loaded only to be checked or written again may leave its long values in the file that it came from. Such a version has
 * its true weight and hash, but a short note in place of its value. So the store applies commands and counts as any other, but must never
 * answer a read.
 */

/** Where a value lies, and its checksum if the file has none. Only the reader of the file knows what they mean. */
export type ValuePlace = { readonly position: number; readonly crc: number };

/** The room of a left value in a chunk. */
export type Gap = ValuePlace & { readonly into: Uint8Array };

/** Only a value that is longer than its note can be left. */
export const NOTE_BYTES = 12;

const note = new Uint8Array(NOTE_BYTES);
const fields = new DataView(note.buffer);

/** Valid until the next call of either function. */
export function noteOf({ position, crc }: ValuePlace): Uint8Array {
  fields.setFloat64(0, position);
  fields.setUint32(8, crc);
  return note;
}

export function readNote(bytes: Uint8Array, from: number): ValuePlace {
  note.set(bytes.subarray(from, from + NOTE_BYTES));
  return { position: fields.getFloat64(0), crc: fields.getUint32(8) };
}
