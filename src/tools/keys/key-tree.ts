/** The lines of `tree`. A line's branches depend on later keys, so all lines are kept until the end: as bytes, with no object for each. */
import { Piece } from "../../terminal/output/piece.ts";
import { bytesOf, printableBytes } from "../../terminal/output/text.ts";

const SLASH = 0x2f;
const EQUALS = bytesOf(" = ");

/** How the lines in one folder begin. */
type Branches = { readonly indent: string; readonly middle: Uint8Array; readonly last: Uint8Array };

export class KeyTree {
  keyCount = 0;
  private readonly folder: Uint8Array;
  /** The lines without their branches. */
  private readonly text = new Piece();
  /** For each line: where it ends in `text`, its level below the root, and whether it is the last in its folder. */
  private readonly ends: number[] = [];
  private readonly depths: number[] = [];
  private readonly isLast: boolean[] = [];
  /** The lines on the way from the root to the previous key. */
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
      this.ends[this.ends.length - 1] = text.length;
    }
    this.previous = key;
    this.keyCount++;
  }

  /** The numbers of the lines, and the function that appends each in turn, for `printWith`. It can be called once. */
  lines(): readonly [lines: Iterable<number>, add: (piece: Piece, line: number) => void] {
    const { ends, depths, isLast } = this;
    const text = this.text.take();
    const levels: Branches[] = [];
    const add = (piece: Piece, line: number): void => {
      const depth = depths[line] as number;
      const branches = levels[depth];
      if (branches !== undefined) {
        piece.add(isLast[line] ? branches.last : branches.middle);
      }
      piece.add(text.subarray(ends[line - 1] ?? 0, ends[line]));
      piece.endLine();
      if (depths[line + 1] === depth + 1) {
        levels[depth + 1] = branchesOf(branches === undefined ? "" : branches.indent + (isLast[line] ? "   " : "│  "));
      }
    };
    return [ends.keys(), add];
  }

  private addLine(name: Uint8Array, depth: number): void {
    const { path } = this;
    const sibling = path[depth];
    if (sibling !== undefined) {
      this.isLast[sibling] = false;
    }
    while (path.length > depth) {
      path.pop();
    }
    path.push(this.ends.length);
    this.text.add(printableBytes(name));
    this.ends.push(this.text.length);
    this.depths.push(depth);
    this.isLast.push(true);
  }
}

function branchesOf(indent: string): Branches {
  return { indent, middle: bytesOf(`${indent}├─ `), last: bytesOf(`${indent}└─ `) };
}
