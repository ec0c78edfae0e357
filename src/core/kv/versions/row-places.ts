/**
 * Which cell holds which row. A row keeps its number for life, because links, the index, the history and readers all name it by that.
 * Usually its cell has the same number. When the table shrinks below that number, the row becomes a guest in a lower cell, whose own
 * number then names no row. When the table grows over it again, the guest goes home.
 */
import { type Cells, NO_CELL } from "./cells.ts";
import { NumberTable } from "./number-table.ts";

/** Two more numbers for each row, which take memory only where they are used. Cell `n` has those at 2n and 2n + 1. */
export type Column = Pick<NumberTable, "get" | "set">;

export class RowPlaces {
  private readonly cells: Cells<unknown>;
  private readonly columns: NumberTable[] = [];
  private readonly cellOfGuest = new NumberTable();
  private readonly guestInCell = new NumberTable();
  private guests = 0;

  constructor(cells: Cells<unknown>) {
    this.cells = cells;
  }

  get memoryBytes(): number {
    const own = this.cells.memoryBytes + this.cellOfGuest.memoryBytes + this.guestInCell.memoryBytes;
    return this.columns.reduce((sum, { memoryBytes }) => sum + memoryBytes, own);
  }

  get freeBytes(): number {
    return this.cells.freeBytes;
  }

  /** Its numbers move with their rows. */
  addColumn(): Column {
    const column = new NumberTable();
    this.columns.push(column);
    return column;
  }

  /** For a row that was freed, this is any cell. */
  cellOf(row: number): number {
    return row < this.cells.end ? row : this.cellOfGuest.get(row);
  }

  /** Whether the cell with this number holds another row, so that no row has the number. */
  isLent(row: number): boolean {
    return this.guests > 0 && this.guestInCell.get(row) !== 0;
  }

  /** The number of a new row, which is also that of its cell. */
  take(): number {
    const cell = this.cells.take();
    const lent = this.guests > 0 ? this.cellOfGuest.get(cell) : NO_CELL;
    if (lent === NO_CELL) {
      return cell;
    }
    this.cells.copy(lent, cell);
    this.moveColumns(lent, cell);
    this.removeGuest(cell, lent);
    return lent;
  }

  free(row: number): void {
    const cell = this.cellOf(row);
    this.cells.free(cell);
    if (cell !== row) {
      this.removeGuest(row, cell);
    }
  }

  /** Makes the table one cell shorter. It has a free one. */
  shrink(): void {
    const cell = this.cells.dropLast();
    if (cell === NO_CELL) {
      return;
    }
    const last = this.cells.end;
    const guest = this.guestInCell.get(last);
    const row = guest === 0 ? last : guest;
    this.guests += guest === 0 ? 1 : 0;
    this.guestInCell.move(last, cell);
    this.guestInCell.set(cell, row);
    this.cellOfGuest.set(row, cell);
    this.moveColumns(last, cell);
  }

  /** Gives back the memory that `shrink` has won. */
  trim(): void {
    this.cells.trim();
    this.guestInCell.truncate(this.cells.end);
    for (const column of this.columns) {
      column.truncate(2 * this.cells.end);
    }
  }

  private removeGuest(row: number, cell: number): void {
    this.cellOfGuest.set(row, NO_CELL);
    this.guestInCell.set(cell, 0);
    if (--this.guests === 0) {
      this.cellOfGuest.truncate(0);
      this.guestInCell.truncate(0);
    }
  }

  private moveColumns(from: number, to: number): void {
    for (const column of this.columns) {
      column.move(2 * from, 2 * to);
      column.move(2 * from + 1, 2 * to + 1);
    }
  }
}
