/** Writes results to stdout and remarks to stderr. It must never change a key or value, and never write a remark to stdout. */
import { goJson } from "./go.js";

/** A line of output, without its end. */
export type Line = string | Uint8Array;

/** A result in each format of --write-out that its command offers. */
export type Result = {
  readonly simple: () => readonly Line[];
  /** A value for `goJson`. */
  readonly json?: () => unknown;
  readonly fields?: () => readonly Line[];
  readonly table?: () => readonly Line[];
  readonly protobuf?: () => Uint8Array;
};

/** Prints a result in one of its formats. */
export function show(result: Result, format: string | undefined): Promise<void> {
  if (format === "protobuf" && result.protobuf !== undefined) {
    return write(result.protobuf());
  }
  if (format === "json" && result.json !== undefined) {
    return print([goJson(result.json())]);
  }
  return print((format === "fields" || format === "table" ? result[format]?.() : undefined) ?? result.simple());
}

/** Resolves when the reader has taken the lines, so a slow reader slows the command down. */
export function print(lines: readonly Line[]): Promise<void> {
  return write(Buffer.concat(lines.flatMap((line) => [line, "\n"]).map((part) => (typeof part === "string" ? Buffer.from(part) : part))));
}

/** Writes a line to stderr. */
export function note(line: string): void {
  process.stderr.write(`${line}\n`);
}

/** `1 key` or `2 keys`. */
export function keyCount(count: number): string {
  return `${count} ${count === 1 ? "key" : "keys"}`;
}

function write(bytes: Uint8Array): Promise<void> {
  return new Promise((resolve) => process.stdout.write(bytes, () => resolve()));
}
