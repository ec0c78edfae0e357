/** Writes results to stdout and remarks to stderr. A pipe gets the exact bytes of keys and values; a terminal gets harmless text. */
import { goJson } from "./go.js";
import { writeStdout } from "./stdout.js";
import { MARKS } from "./table.js";
import { bytesOf, harmless, textOf } from "./text.js";

const LINE_END = Buffer.from("\n");

/** `printEach` writes once it has this much. */
const PIECE_BYTES = 64 * 1024;

let lastNote: Promise<unknown> = Promise.resolve();

/** A line of output, without its end. */
export type Line = string | Uint8Array | Painted;
/** Text with the colours of `painter`. The data in it must be escaped already. */
export type Painted = { readonly painted: string };

/** A result in each format of --write-out that its command offers. */
export type Result = {
  readonly simple: () => readonly Line[];
  /** A value for `goJson`. */
  readonly json?: () => unknown;
  readonly fields?: () => readonly Line[];
  readonly table?: () => readonly Line[] | Promise<readonly Line[]>;
  readonly protobuf?: () => Uint8Array;
};

/** Prints a result in one of its formats. */
export async function show(result: Result, format: string | undefined): Promise<void> {
  if (format === "protobuf" && result.protobuf !== undefined) {
    return writeStdout(bytesFor(process.stdout, result.protobuf()));
  }
  if (format === "json" && result.json !== undefined) {
    return print([goJson(result.json())]);
  }
  return print((format === "fields" || format === "table" ? await result[format]?.() : undefined) ?? result.simple());
}

/** Resolves when the reader has taken the lines, so a slow reader slows the command down. */
export function print(lines: readonly Line[]): Promise<void> {
  return writeStdout(Buffer.concat(lines.flatMap((line) => [bytesFor(process.stdout, line), LINE_END])));
}

/** Prints a line for each item, without holding them all. Gives their number. */
export async function printEach<T>(items: Iterable<T> | AsyncIterable<T>, lineOf: (item: T) => Line): Promise<number> {
  const pieces: Uint8Array[] = [];
  let [count, bytes] = [0, 0];
  for await (const item of items) {
    const line = bytesFor(process.stdout, lineOf(item));
    pieces.push(line, LINE_END);
    count++;
    bytes += line.length;
    if (bytes >= PIECE_BYTES) {
      await writeStdout(Buffer.concat(pieces.splice(0)));
      bytes = 0;
    }
  }
  await writeStdout(Buffer.concat(pieces));
  return count;
}

/** `line` as `stream` may get it. */
export function bytesFor({ isTTY }: { readonly isTTY?: boolean }, line: Line): Uint8Array {
  if (typeof line === "string") {
    return bytesOf(isTTY === true ? harmless(line) : line);
  }
  if ("painted" in line) {
    const parts = isTTY === true ? line.painted.split(MARKS).map((part, at) => (at % 2 === 0 ? harmless(part) : part)) : [line.painted];
    return Buffer.from(parts.join(""));
  }
  return isTTY === true ? Buffer.from(harmless(textOf(line))) : line;
}

/** Writes a line to stderr. */
export function note(line: string): void {
  process.stderr.write(`${harmless(line)}\n`);
}

/** As `note`, for a process that renews leases: a paused terminal or a full pipe would stop all its work. The line may be lost. */
export function noteInBackground(line: string): void {
  const { write } = process.getBuiltinModule("node:fs");
  lastNote = lastNote.then(() => new Promise((resolve) => write(process.stderr.fd, `${harmless(line)}\n`, resolve)));
}

/** Writes a warning to stderr. */
export function warn(sentence: string): void {
  note(`Warning: ${sentence}`);
}
