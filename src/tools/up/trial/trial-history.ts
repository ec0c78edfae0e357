/**
 * The history of the writing client, checked while it runs and kept for `synod check-history`. Each key belongs to one piece, so old pieces
 * can be dropped. It must never declare a write lost by itself: the linearizability checker decides.
 */
import { checkHistory } from "../../../linearizability/check.ts";
import { explain } from "../../../linearizability/explain.ts";
import { formatOperation } from "../../../linearizability/history-format.ts";
import type { Operation } from "../../../linearizability/operation.ts";

/** The limit for all pieces together, in characters. It lasts some minutes. */
export const HISTORY_CHARS_MAX = 32 * 1024 * 1024;

type OfKey = { readonly operations: Operation[]; isChecked: boolean; isLost: boolean };
type Piece = { readonly number: number; readonly lines: string; readonly hasLoss: boolean };

export class TrialHistory {
  /** Keys whose operations were checked. */
  checked = 0;
  /** Keys whose history is not linearizable: an acknowledged write is missing, or a read was stale. */
  lost = 0;
  /** The evidence of the last loss. */
  evidence = "";
  private readonly charsMax: number;
  private readonly pieces: Piece[] = [];
  private readonly open = new Map<string, OfKey>();
  private chars = 0;
  /** The number of the piece that is written now. */
  private number = 1;

  constructor(charsMax = HISTORY_CHARS_MAX) {
    this.charsMax = charsMax;
  }

  /** Keys of the piece that is written now. */
  get keys(): readonly string[] {
    return [...this.open.keys()];
  }

  add(operation: Operation): void {
    this.open.getOrInsert(operation.key, { operations: [], isChecked: false, isLost: false }).operations.push(operation);
  }

  /** Checks all operations on `key`. Call it after the key was read. */
  judge(key: string): void {
    const known = this.open.get(key);
    if (known === undefined || known.isLost) {
      return;
    }
    const result = checkHistory(known.operations);
    this.checked += known.isChecked ? 0 : 1;
    known.isChecked = true;
    if (result.kind === "not-linearizable") {
      known.isLost = true;
      this.lost++;
      this.evidence = `${explain(result.contradiction, known.operations)}.`;
    }
  }

  /** Ends the piece: none of its keys is asked for again. */
  endPiece(): void {
    const lines = this.openLines();
    this.pieces.push({ number: this.number++, lines, hasLoss: [...this.open.values()].some(({ isLost }) => isLost) });
    this.chars += lines.length;
    this.open.clear();
    while (this.chars > this.charsMax && this.pieces.length > 1) {
      const [gone] = this.pieces.splice(
        Math.max(
          0,
          this.pieces.findIndex(({ hasLoss }) => !hasLoss),
        ),
        1,
      );
      this.chars -= gone?.lines.length ?? 0;
    }
  }

  /** The piece `from`, or the next one that is kept. `next` is 0 after the last piece. */
  part(from: number): { readonly lines: string; readonly next: number } {
    const piece = this.pieces.find(({ number }) => number >= from);
    return piece === undefined ? { lines: this.openLines(), next: 0 } : { lines: piece.lines, next: piece.number + 1 };
  }

  private openLines(): string {
    return [...this.open.values()].flatMap(({ operations }) => operations.map((operation) => `${formatOperation(operation)}\n`)).join("");
  }
}
