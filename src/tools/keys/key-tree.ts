/** The lines of `tree`. A line's branches depend on later keys, so all lines are kept until the end: as bytes, with no object for each. */
import { Piece } from "../../terminal/output/piece.ts";
import { bytesOf, printableBytes } from "../../terminal/output/text.ts";

const SLASH = 0x2f;
const EQUALS = bytesOf(" = ");
/** Each line begins with a head: whether it is the last in its folder, its level below the root, and where the next line begins. */
const [IS_LAST, DEPTH, END, HEAD_BYTES] = [0, 1, 5, 11];
const END_BYTES = 6;

/** How the lines in one folder begin. */
type Branches = { readonly indent: string; readonly middle: Uint8Array; readonly last: Uint8Array };

export class KeyTree {
  keyCount = 0;
  private readonly folder: Uint8Array;
  /** The lines without their branches. */
  private readonly text = new Piece();
  /** Where the lines begin that lead from the root to the previous key. */
  private readonly path: number[] = [];
  private previous: Uint8Array;

  /** `folder` is the root: the beginning of all keys, up to a slash. */
  constructor(folder: Uint8Array) {
    this.folder = folder;
    this.previous = folder;
    this.addLine(folder.length > 0 ? folder : bytesOf("."), 0);
  }

  /** Keys must come in ascending order. So a key that ends with a slash comes before those of its folder, and gives that line a value. */
  add(key: Uint8Array, value: Uint8Array | undefined): void {
    const { previous, text } = this;
    let from = this.folder.length;
    let depth = 1;
    let isShared = true;
    for (let at = from; at < key.length; at++) {
      isShared &&= key[at] === previous[at];
      if (key[at] === SLASH || at === key.length - 1) {
        if (!isShared) {
          this.addLine(key.subarray(from, at + 1), depth);
        }
        from = at + 1;
        depth++;
      }
    }
    if (value !== undefined) {
      text.add(EQUALS);
      text.add(printableBytes(value));
      this.endLine();
    }
    this.previous = key;
    this.keyCount++;
  }

  /** The places of the lines, and the function that appends each in turn, for `printWith`. It can be called once. */
  lines(): readonly [lines: Iterable<number>, add: (piece: Piece, line: number) => void] {
    const text = this.text.take();
    const endOf = (line: number): number => text.readUIntLE(line + END, END_BYTES);
    const levels: Branches[] = [];
    function* places(): Generator<number, void> {
      for (let line = 0; line < text.length; line = endOf(line)) {
        yield line;
      }
    }
    const add = (piece: Piece, line: number): void => {
      const [isLast, depth, end] = [text[line + IS_LAST] === 1, text.readUInt32LE(line + DEPTH), endOf(line)];
      const branches = levels[depth];
      if (branches !== undefined) {
        piece.add(isLast ? branches.last : branches.middle);
      }
      piece.add(text.subarray(line + HEAD_BYTES, end));
      piece.endLine();
      if (end < text.length && text.readUInt32LE(end + DEPTH) === depth + 1) {
        levels[depth + 1] = branchesOf(branches === undefined ? "" : branches.indent + (isLast ? "   " : "│  "));
      }
    };
    return [places(), add];
  }

  private addLine(name: Uint8Array, depth: number): void {
    const { path, text } = this;
    const bytes = text.reserve(HEAD_BYTES);
    const sibling = path[depth];
    if (sibling !== undefined) {
      bytes[sibling + IS_LAST] = 0;
    }
    while (path.length > depth) {
      path.pop();
    }
    path.push(text.length);
    bytes[text.length + IS_LAST] = 1;
    bytes.writeUInt32LE(depth, text.length + DEPTH);
    text.length += HEAD_BYTES;
    text.add(printableBytes(name));
    this.endLine();
  }

  private endLine(): void {
    const { path, text } = this;
    text.reserve(0).writeUIntLE(text.length, (path.at(-1) as number) + END, END_BYTES);
  }
}

function branchesOf(indent: string): Branches {
  return { indent, middle: bytesOf(`${indent}├─ `), last: bytesOf(`${indent}└─ `) };
}
