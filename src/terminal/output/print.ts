/** Writes results to stdout and remarks to stderr. A pipe gets the exact bytes of keys and values; a terminal gets harmless text. */
import { chain } from "../../base/iterables.ts";
import { goJsonParts } from "./go.ts";
import { Piece } from "./piece.ts";
import { clearProgress } from "./status-line.ts";
import { writeStdout } from "./stdout.ts";
import { MARKS } from "./table.ts";
import { bytesOf, harmless, textOf } from "./text.ts";

/** Output is written once there is this much. */
const PIECE_BYTES = 64 * 1024;

/** Remembered, since `process.stdout` is a getter that takes as long as printing a line. */
let isTerminal: boolean | undefined;
let lastNote: Promise<unknown> = Promise.resolve();

/** A line of output, without its end. */
export type Line = string | Uint8Array | Painted;
/** Text with the colours of `painter`. The data in it must be escaped already. */
export type Painted = { readonly painted: string };

/** A result in each format of --write-out that its command offers. */
export type Result = {
  readonly simple: () => Iterable<Line>;
  /** A value for `goJson`. */
  readonly json?: () => unknown;
  readonly fields?: () => Iterable<Line>;
  readonly table?: () => readonly Line[] | Promise<readonly Line[]>;
  readonly protobuf?: () => Uint8Array;
};

/** Prints a result in one of its formats. */
export async function show(result: Result, format: string | undefined): Promise<void> {
  if (format === "protobuf" && result.protobuf !== undefined) {
    return writeStdout(bytesFor(process.stdout, result.protobuf()));
  }
  if (format === "json" && result.json !== undefined) {
    return printJson(result.json());
  }
  return print((format === "fields" || format === "table" ? await result[format]?.() : undefined) ?? result.simple());
}

/** Resolves when the reader has taken the lines, so a slow reader slows the command down. */
export function print(lines: Iterable<Line>): Promise<void> {
  return printWith(lines, addLine);
}

/** Prints a text that has its own line ends. */
export function printText(text: Line): Promise<void> {
  return printWith([text], addPart);
}

/** Prints `goJson` of a value as one line, without holding all of it. */
export function printJson(value: unknown): Promise<void> {
  return printWith(chain([goJsonParts(value), ["\n"]]), addPart);
}

/** Prints a line for each item, and makes it only then. */
export function printEach<T>(items: Iterable<T>, lineOf: (item: T) => Line): Promise<void> {
  return printWith(items, (piece, item) => addLine(piece, lineOf(item)));
}

/** Prints the bytes that `add` appends for each item. They reach a terminal as they are, so `add` must escape the data. */
export async function printWith<T>(items: Iterable<T>, add: (piece: Piece, item: T) => void): Promise<void> {
  const piece = new Piece();
  const rest = items[Symbol.iterator]();
  for (let hasMore = true; hasMore;) {
    hasMore = fill(piece, rest, add);
    clearProgress();
    await writeStdout(piece.take());
  }
}

/** Adds items until the piece is full. False once there are no more. */
function fill<T>(piece: Piece, items: Iterator<T>, add: (piece: Piece, item: T) => void): boolean {
  while (piece.length < PIECE_BYTES) {
    const next = items.next();
    if (next.done === true) {
      return false;
    }
    add(piece, next.value);
  }
  return true;
}

function addLine(piece: Piece, line: Line): void {
  addPart(piece, line);
  piece.endLine();
}

function addPart(piece: Piece, part: Line): void {
  isTerminal ??= process.stdout.isTTY === true;
  piece.add(isTerminal ? bytesFor(process.stdout, part) : isPainted(part) ? part.painted : part);
}

function isPainted(line: Line): line is Painted {
  return typeof line === "object" && !(line instanceof Uint8Array);
}

/** `line` as `stream` may get it. */
export function bytesFor({ isTTY }: { readonly isTTY?: boolean }, line: Line): Uint8Array {
  if (typeof line === "string") {
    return bytesOf(isTTY === true ? harmless(line) : line);
  }
  if (isPainted(line)) {
    const parts = isTTY === true ? line.painted.split(MARKS).map((part, at) => (at % 2 === 0 ? harmless(part) : part)) : [line.painted];
    return Buffer.from(parts.join(""));
  }
  return isTTY === true ? Buffer.from(harmless(textOf(line))) : line;
}

/** Writes a line to stderr. */
export function note(line: string): void {
  clearProgress();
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
