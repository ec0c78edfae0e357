/** Writes results to stdout and remarks to stderr. A pipe gets the exact bytes of keys and values; a terminal gets harmless text. */
import { goJson } from "./go.js";
import { MARKS } from "./table.js";
import { harmless, textOf } from "./text.js";

const LINE_END = Buffer.from("\n");

/** A line of output, without its end. */
export type Line = string | Uint8Array;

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
    return write(bytesFor(process.stdout, result.protobuf()));
  }
  if (format === "json" && result.json !== undefined) {
    return print([goJson(result.json())]);
  }
  return print((format === "fields" || format === "table" ? await result[format]?.() : undefined) ?? result.simple());
}

/** Resolves when the reader has taken the lines, so a slow reader slows the command down. */
export function print(lines: readonly Line[]): Promise<void> {
  return write(Buffer.concat(lines.flatMap((line) => [bytesFor(process.stdout, line), LINE_END])));
}

/** `line` as `stream` may get it. Data comes as bytes; only a string may keep the colours of `painter`. */
export function bytesFor(stream: { readonly isTTY?: boolean }, line: Line): Uint8Array {
  if (stream.isTTY !== true) {
    return typeof line === "string" ? Buffer.from(line) : line;
  }
  const parts = typeof line === "string" ? line.split(MARKS) : [textOf(line)];
  return Buffer.from(parts.map((part, at) => (at % 2 === 0 ? harmless(part) : part)).join(""));
}

/** Writes a line to stderr. */
export function note(line: string): void {
  process.stderr.write(`${harmless(line)}\n`);
}

/** Writes a warning to stderr. */
export function warn(sentence: string): void {
  note(`Warning: ${sentence}`);
}

function write(bytes: Uint8Array): Promise<void> {
  return new Promise((resolve) => process.stdout.write(bytes, () => resolve()));
}
