/**
 * The one decoder of settings, scripts and documents. It takes UTF-8 and UTF-16, with or without a byte-order mark, and lines that end in
 * LF, CRLF or CR. Bytes that are not UTF-8 are kept as `textOf` keeps them; each reader decides what they mean.
 */
import { EncodingError, Utf8Converter } from "../../base/encoding.js";
import { formatBytes } from "../../base/quantities.js";
import { badInput } from "../errors.js";
import { textOf } from "../output/text.js";

/** Twice the largest request that a server can be set to take, which leaves room for escapes. */
export const LINE_BYTES_MAX = 128 * 1024 * 1024;
const LINE_END = /\r\n?|\n/;

/** The text of a whole file, with LF as the only line end. `name` is for errors. Throws a `CliError`. */
export function decodeText(bytes: Uint8Array, name: string): string {
  return textOf(converter(name)(bytes, true)).replace(/\r\n?/g, "\n");
}

/** The lines of a stream without their ends, each as soon as it is complete. Throws a `CliError`. */
export async function* decodeLines(
  stream: AsyncIterable<Uint8Array>,
  name: string,
  lineBytesMax = LINE_BYTES_MAX,
): AsyncGenerator<string, undefined> {
  const convert = converter(name);
  // Lines are collected in Latin-1, one character for each byte, because a piece may end within a character.
  const latin1 = (piece: Uint8Array, isLast: boolean): string => Buffer.from(convert(piece, isLast)).toString("latin1");
  const decoded = (line: string): string => textOf(Buffer.from(line, "latin1"));
  let [line, number, isAfterReturn] = ["", 1, false];
  for await (const piece of stream) {
    const text = latin1(piece, false);
    const parts: readonly string[] = (isAfterReturn ? text.replace(/^\n/, "") : text).split(LINE_END);
    isAfterReturn = text === "" ? isAfterReturn : text.endsWith("\r");
    for (const [at, part] of parts.entries()) {
      line += part;
      if (line.length > lineBytesMax) {
        throw badInput(`line ${number} of ${name} is longer than ${formatBytes(lineBytesMax)}`, "shorter lines");
      }
      if (at < parts.length - 1) {
        yield decoded(line);
        [line, number] = ["", number + 1];
      }
    }
  }
  line += latin1(new Uint8Array(0), true);
  if (line !== "") {
    yield decoded(line);
  }
  return undefined;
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

/** The warning for data with bytes that are not UTF-8. It may be binary on purpose, or come from an editor with another encoding. */
export function keptBytesWarning(line: number): string {
  return `line ${line} is not UTF-8; its bytes are taken as they are`;
}

function converter(name: string): Utf8Converter["convert"] {
  const utf8 = new Utf8Converter();
  return (piece, isLast) => {
    try {
      return utf8.convert(piece, isLast);
    } catch (error) {
      throw error instanceof EncodingError ? badInput(`${name} cannot be read: ${error.message}`, "saving it as UTF-8") : error;
    }
  };
}
