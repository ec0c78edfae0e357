/**
 * The keys of each lease, as a ring of their rows in the order in which they were attached. A key takes eight bytes outside the
 * JavaScript heap, and no step depends on how many keys its lease has.
 */
import type { Column, RowPlaces } from "../versions/row-places.ts";
import { NO_ROW, type Row } from "../versions/versions.ts";

/** What a lease keeps of its ring. `addedCount` never falls. */
export type Ring = { firstRow: Row; keyCount: number; addedCount: number };

export class KeyRings {
  /** For each row the next and the one before. The next is NO_ROW for a row that is in no ring. */
  private readonly links: Column;
  private readonly places: RowPlaces;

  constructor(places: RowPlaces) {
    this.places = places;
    this.links = places.addColumn();
  }

  add(ring: Ring, row: Row): void {
    ring.firstRow ||= row;
    this.join(ring.keyCount === 0 ? row : this.before(ring.firstRow), row);
    this.join(row, ring.firstRow);
    ring.keyCount++;
    ring.addedCount++;
  }

  /** Ignores a row that was never added, such as one that is older than the lease whose id it names. */
  remove(ring: Ring, row: Row): void {
    const next = this.after(row);
    if (next === NO_ROW) {
      return;
    }
    this.join(this.before(row), next);
    this.links.set(2 * this.places.cellOf(row), NO_ROW);
    ring.keyCount--;
    if (ring.firstRow === row) {
      ring.firstRow = ring.keyCount === 0 ? NO_ROW : next;
    }
  }

  /** Its rows, or only the last `most`. Do not add or remove a row meanwhile. */
  *rowsOf({ firstRow, keyCount }: Readonly<Ring>, most = keyCount): Generator<Row, void, undefined> {
    let row = firstRow;
    for (let back = most < keyCount ? most : 0; back > 0; back--) {
      row = this.before(row);
    }
    for (let left = Math.min(most, keyCount); left > 0; row = this.after(row), left--) {
      yield row;
    }
  }

  private after(row: Row): Row {
    return this.links.get(2 * this.places.cellOf(row));
  }

  private before(row: Row): Row {
    return this.links.get(2 * this.places.cellOf(row) + 1);
  }

  private join(row: Row, next: Row): void {
    this.links.set(2 * this.places.cellOf(row), next);
    this.links.set(2 * this.places.cellOf(next) + 1, row);
  }
}
