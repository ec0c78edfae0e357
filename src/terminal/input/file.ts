/** Reads the files that users name. It must never read one without a limit. */
import { decodeFile } from "../../base/encoding.ts";
import { INPUT_BYTES_MAX, InputTooLarge, readWithin } from "../../base/limited-input.ts";
import { badInput, type CliError, fileFailure } from "../errors.ts";

export type InputKind = keyof typeof INPUT_BYTES_MAX;

/** The bytes at a path, or of an open file, within the limit of their kind. Throws `InputTooLarge`, or the system's error. */
export function readInput(file: string | number, kind: InputKind): Buffer {
  const bytes = readWithin(process.getBuiltinModule("node:fs"), file, INPUT_BYTES_MAX[kind]);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The text of a file with a secret, a key or certificates. Throws as `readInput` does. */
export function readKeyText(path: string, kind: InputKind = "settings"): string {
  return decodeFile(readInput(path, kind), { isLenient: true });
}

/** As `readInput`, for keys and values. `what` names them for the user, such as "the value". Throws a `CliError`. */
export function readData(path: string, kind: InputKind, what: string): Buffer {
  try {
    return readInput(path, kind);
  } catch (error) {
    throw inputFailure(what, `'${path}'`, error);
  }
}

/** Words the failure to read `what` from `source`. */
export function inputFailure(what: string, source: string, error: unknown): CliError {
  const problem = `${what} could not be read from ${source}`;
  return error instanceof InputTooLarge ? badInput(`${problem}: ${error.message}`, "smaller parts") : fileFailure(problem, error);
}
