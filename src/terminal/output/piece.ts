/** Output that is gathered for one write, in memory that is used again for the next. */
import { bytesOf } from "./text.ts";

const FIRST_BYTES = 256;
/** Longer text is measured, so that no memory is reserved in vain. */
const GUESSED_UNITS_MAX = 64 * 1024;
/** The longest UTF-8 for one unit of UTF-16. */
const UNIT_BYTES_MAX = 3;
const LINE_END = 0x0a;

export class Piece {
  length = 0;
  private buffer = Buffer.allocUnsafe(FIRST_BYTES);

  /** Text becomes what `bytesOf` makes of it. */
  add(part: string | Uint8Array): void {
    if (typeof part !== "string") {
      this.reserve(part.length).set(part, this.length);
      this.length += part.length;
    } else if (part.length <= GUESSED_UNITS_MAX && part.isWellFormed()) {
      this.length += this.reserve(UNIT_BYTES_MAX * part.length).write(part, this.length);
    } else {
      this.add(bytesOf(part));
    }
  }

  endLine(): void {
    this.reserve(1)[this.length++] = LINE_END;
  }

  /** The memory, with room for `bytes` more. Whoever writes to it moves `length`. */
  reserve(bytes: number): Buffer {
    if (this.length + bytes > this.buffer.length) {
      const larger = Buffer.allocUnsafe(2 * this.length + bytes + FIRST_BYTES);
      this.buffer.copy(larger, 0, 0, this.length);
      this.buffer = larger;
    }
    return this.buffer;
  }

  /** Empties the piece. The result is valid until something is added. */
  take(): Buffer {
    const bytes = this.buffer.subarray(0, this.length);
    this.length = 0;
    return bytes;
  }
}
