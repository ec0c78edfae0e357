/** Reads settings, scripts and documents as text, whole or line by line. Lines may end in LF, CRLF or CR. */
import { decodeFile, decoderFor, EncodingError } from "../../base/encoding.ts";
import { formatBytes } from "../../base/quantities.ts";
import { badInput, SAVE_AS_UTF8 } from "../errors.ts";
import { strayAt, textOf } from "../output/text.ts";

/** Twice the largest request that a server can be set to take, which leaves room for escapes. */
export const LINE_BYTES_MAX = 128 * 1024 * 1024;
const LINE_END = /\r\n?|\n/;
/** UTF-16's marks begin with this byte or the next, which UTF-8 never has. */
const UTF16_MARK_MIN = 0xfe;

/** The text of a whole file, with LF as the only line end. `name` is for errors. Throws a `CliError`. */
export function decodeText(bytes: Uint8Array, name: string): string {
  try {
    return decodeFile(bytes);
  } catch (error) {
    throw refusalOf(error, name, bytes, 1);
  }
}

/** The lines of a stream without their ends, each as soon as it is complete. Throws a `CliError`. */
export async function* decodeLines(
  stream: AsyncIterable<Uint8Array>,
  name: string,
  lineBytesMax = LINE_BYTES_MAX,
): AsyncGenerator<string, undefined> {
  let decode: ReturnType<typeof decoderFor> | undefined;
  let [line, lineBytes, number, isAfterReturn] = ["", 0, 1, false];
  const textIn = (piece: Uint8Array, isLast: boolean): string => {
    try {
      decode ??= decoderFor(piece);
      return decode(piece, isLast);
    } catch (error) {
      throw refusalOf(error, name, piece, isAfterReturn && piece[0] === 0x0a ? number - 1 : number);
    }
  };
  for await (const piece of withWholeMark(stream)) {
    const text = textIn(piece, false);
    const parts: readonly string[] = (isAfterReturn ? text.replace(/^\n/, "") : text).split(LINE_END);
    isAfterReturn = text === "" ? isAfterReturn : text.endsWith("\r");
    for (const [at, part] of parts.entries()) {
      line += part;
      lineBytes += Buffer.byteLength(part);
      if (lineBytes > lineBytesMax) {
        throw badInput(`line ${number} of ${name} is longer than ${formatBytes(lineBytesMax)}`, "shorter lines");
      }
      if (at < parts.length - 1) {
        yield line;
        [line, lineBytes, number] = ["", 0, number + 1];
      }
    }
  }
  line += textIn(new Uint8Array(0), true);
  if (line !== "") {
    yield line;
  }
  return undefined;
}

/** A pipe may deliver the first byte alone. Any other than that of a mark must not wait: it may be an empty line that wants an answer. */
async function* withWholeMark(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let head: Uint8Array | undefined = new Uint8Array(0);
  for await (const piece of stream) {
    const bytes: Uint8Array = head === undefined ? piece : Buffer.concat([head, piece]);
    head = head !== undefined && bytes.length < 2 && (bytes[0] ?? UTF16_MARK_MIN) >= UTF16_MARK_MIN ? bytes : undefined;
    if (head === undefined) {
      yield bytes;
    }
  }
  yield head ?? new Uint8Array(0);
}

/** Words the decoder's refusal of `bytes`, which begin in line `lineFirst`. The decoder tells no place, so invalid UTF-8 is looked for. */
function refusalOf(error: unknown, name: string, bytes: Uint8Array, lineFirst: number): unknown {
  if (!(error instanceof EncodingError)) {
    return error;
  }
  // A piece may begin with the rest of a character.
  const text = error.isInvalidUtf8 ? textOf(bytes).replace(/^[\udc80-\udcbf]+/u, "") : undefined;
  const linesBefore = text?.slice(0, Math.max(0, strayAt(text))).match(/\r\n?|\n/g)?.length ?? 0;
  const place = text === undefined ? name : `line ${lineFirst + linesBefore} of ${name}`;
  return badInput(`${place} cannot be read: ${error.message}`, SAVE_AS_UTF8);
}

/** Gives the line of an offset in `text`, counted from 1. */
export function lineFinder(text: string): (offset: number) => number {
  let [line, lineFrom] = [1, 0]; // the last answer, since readers mostly move forward
  return (offset) => {
    if (offset < lineFrom) {
      [line, lineFrom] = [1, 0];
    }
    for (let end = text.indexOf("\n", lineFrom); end >= 0 && end < offset; end = text.indexOf("\n", lineFrom)) {
      [line, lineFrom] = [line + 1, end + 1];
    }
    return line;
  };
}
