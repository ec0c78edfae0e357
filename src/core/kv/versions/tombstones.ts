/**
 * What a tombstone adds to the row of the put that it ends: its revision and its hash. So a delete needs 16 bytes for each key, however
 * long that is, and a store that fits into the memory can be deleted there.
 */
import type { Column, RowPlaces } from "./row-places.ts";
import { copyBytes, RECORD_HEADER_BYTES, recordBytes } from "./slab.ts";
import { HASH_SEED, ItemHasher } from "./state-hash.ts";

const WORD = 2 ** 32;

/** A key, where it lies. */
type Key = { readonly bytes: Uint8Array; readonly keyFrom: number; readonly keyLength: number };

export class Tombstones {
  private readonly places: RowPlaces;
  private readonly revisions: Column;
  private readonly hashes: Column;
  private readonly hasher = new ItemHasher();
  private record = new Uint8Array(0);
  private recordWords = new Int32Array(0);

  constructor(places: RowPlaces) {
    this.places = places;
    this.revisions = places.addColumn();
    this.hashes = places.addColumn();
  }

  /** 0 if the row has no tombstone. */
  revisionOf(row: number): number {
    const at = this.at(row);
    return this.revisions.get(at) * WORD + this.revisions.get(at + 1);
  }

  hashHighOf(row: number): number {
    return this.hashes.get(this.at(row)) | 0;
  }

  hashLowOf(row: number): number {
    return this.hashes.get(this.at(row) + 1) | 0;
  }

  add(row: number, revision: number, key: Key): void {
    const { high, low } = this.hashOf(revision, key);
    this.setRevision(row, revision);
    this.hashes.set(this.at(row), high);
    this.hashes.set(this.at(row) + 1, low);
  }

  remove(row: number): void {
    this.setRevision(row, 0);
  }

  private at(row: number): number {
    return 2 * this.places.cellOf(row);
  }

  private setRevision(row: number, revision: number): void {
    this.revisions.set(this.at(row), Math.floor(revision / WORD));
    this.revisions.set(this.at(row) + 1, revision % WORD);
  }

  /** The hash of a put with an empty value, whose other numbers are 0. It covers a record in one piece, so the key is copied. */
  private hashOf(revision: number, { bytes, keyFrom, keyLength }: Key): ItemHasher {
    const size = recordBytes(keyLength, 0);
    if (size > this.record.length) {
      this.record = new Uint8Array(2 * size);
      this.recordWords = new Int32Array(this.record.buffer);
    }
    const { record, recordWords } = this;
    recordWords[(size >> 2) - 1] = 0;
    recordWords[1] = keyLength;
    copyBytes(bytes, keyFrom, keyLength, { into: record, at: RECORD_HEADER_BYTES });
    return this.hasher
      .begin(HASH_SEED.version)
      .number(revision)
      .number(0)
      .number(0)
      .word(0)
      .word(0)
      .words(recordWords, 1, size >> 2)
      .end();
  }
}
