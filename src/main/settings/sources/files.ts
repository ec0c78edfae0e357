/** Reads the files that hold settings. */

import { InputTooLarge } from "../../../base/limited-input.ts";
import { badArgument, CliError, EXIT, reasonOf } from "../../../terminal/errors.ts";
import { decodeText } from "../../../terminal/input/decode.ts";
import { readInput } from "../../../terminal/input/file.ts";

/** The text of the file that the flag or variable `where` names. Throws `CliError`. */
export function readConfigFile(path: string, where: string): string {
  try {
    return decodeText(readInput(path, "settings"), path);
  } catch (error) {
    if (error instanceof CliError) {
      throw error.with({ exitCode: EXIT.badArguments });
    }
    const hint = error instanceof InputTooLarge ? "the path of a file with settings" : "the path of a file that this user may read";
    throw badArgument(`the configuration file '${path}' (${where}) cannot be read: ${reasonOf(error)}`, hint);
  }
}
