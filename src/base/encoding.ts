/** Turns a text file, as editors and shells save it, into plain UTF-8. Bytes that are not valid UTF-8 pass unchanged. */
import { concatBytes } from "./bytes.js";
import { utf8Encode } from "./utf8.js";

type Decoder = { decode(bytes: Uint8Array, options: { stream: boolean }): string };
declare const TextDecoder: new (label: string, options: { fatal: boolean }) => Decoder;

const UTF8_MARK = [0xef, 0xbb, 0xbf];
const NO_BYTES: Uint8Array = new Uint8Array(0);

/** The file's encoding cannot be read. The message is a clause that begins with "it". */
export class EncodingError extends Error {
  override readonly name = "EncodingError";
}

/** Removes a byte-order mark and converts UTF-16, piece by piece. */
export class Utf8Converter {
  /** The first bytes, held back while they may be part of a mark. Undefined once the encoding is known. */
  private head: Uint8Array | undefined = NO_BYTES;
  private utf16: Decoder | undefined;

  /** Throws `EncodingError`. */
  convert(piece: Uint8Array, isLast: boolean): Uint8Array {
    const bytes = this.head === undefined ? piece : this.begin(this.head.length === 0 ? piece : concatBytes([this.head, piece]), isLast);
    try {
      return this.utf16 === undefined ? bytes : utf8Encode(this.utf16.decode(bytes, { stream: !isLast }));
    } catch (cause) {
      throw new EncodingError("it begins as UTF-16, but does not go on so", { cause });
    }
  }

  /** Without a mark, UTF-16 shows by the zero byte of its first character, which is ASCII in all our formats. */
  private begin(head: Uint8Array, isLast: boolean): Uint8Array {
    const [first = 0xff, second, third, fourth] = head;
    if (!isLast && head.length < UTF8_MARK.length && first >= 0x80) {
      this.head = head;
      return NO_BYTES;
    }
    this.head = undefined;
    const isLittle = (first === 0xff && second === 0xfe) || second === 0;
    if ((first === 0 && second === 0) || (isLittle && third === 0 && fourth === 0)) {
      throw new EncodingError("it is UTF-32, or not text");
    }
    if (isLittle || (first === 0xfe && second === 0xff) || first === 0) {
      this.utf16 = new TextDecoder(isLittle ? "utf-16le" : "utf-16be", { fatal: true });
    }
    return UTF8_MARK.every((byte, at) => head[at] === byte) ? head.subarray(UTF8_MARK.length) : head;
  }
}

/** A whole file as UTF-8. Throws `EncodingError`. */
export function asUtf8(file: Uint8Array): Uint8Array {
  return new Utf8Converter().convert(file, true);
}
