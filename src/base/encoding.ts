/** Turns the bytes of a user's file into text: UTF-8, or the UTF-16 that a byte-order mark names. It must never guess an encoding. */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";

type Decoder = { decode(bytes: Uint8Array, options: { stream: boolean }): string };
declare const TextDecoder: new (label: string, options: { fatal: boolean }) => Decoder;

/** The ASCII of UTF-16 is valid UTF-8 too, so only its zero bytes give it away. */
const ZERO_BYTES = "zero bytes, as in binary data, UTF-32, or UTF-16 without a byte-order mark";

/** The bytes are not text that we read. The message names the cause. */
export class EncodingError extends Error {
  override readonly name = "EncodingError";
  readonly isInvalidUtf8: boolean;

  constructor(message: string, isInvalidUtf8: boolean, cause?: unknown) {
    super(message, { cause });
    this.isInvalidUtf8 = isInvalidUtf8;
  }
}

export type DecodeOptions = {
  /** Refuses nothing: invalid bytes become U+FFFD. For PEM files and secrets, whose parsers skip comments and check all else. */
  readonly isLenient?: boolean;
};

/** A decoder for the pieces of a file that begins with `head`, which must have the whole mark of UTF-16. It throws `EncodingError`. */
export function decoderFor(head: Uint8Array, { isLenient = false }: DecodeOptions = {}): (piece: Uint8Array, isLast: boolean) => string {
  const encoding = getBOMEncoding(head) ?? "utf-8";
  const decoder = new TextDecoder(encoding, { fatal: !isLenient });
  return (piece, isLast) => {
    let text: string;
    try {
      text = decoder.decode(piece, { stream: !isLast });
    } catch (cause) {
      const isUtf8 = encoding === "utf-8";
      throw isUtf8 && piece.includes(0)
        ? zeroBytesError()
        : new EncodingError(`the text is not valid ${encoding.toUpperCase()}`, isUtf8, cause);
    }
    if (!isLenient && text.includes("\0")) {
      throw zeroBytesError();
    }
    return text;
  };
}

function zeroBytesError(): EncodingError {
  return new EncodingError(`the text has ${ZERO_BYTES}`, false);
}

/** The text of a whole file, with LF as the only line end. Throws `EncodingError`. */
export function decodeFile(bytes: Uint8Array, options?: DecodeOptions): string {
  return decoderFor(bytes, options)(bytes, true).replace(/\r\n?/g, "\n");
}

/** For a parser that has refused a leniently decoded text: the likely cause and its remedy, to end its sentence with. Mostly empty. */
export function zeroBytesNote(text: string): string {
  return text.includes("\0") ? ` (it has ${ZERO_BYTES}; save text as UTF-8)` : "";
}
