/** Reads the files that hold settings. */

import { InputTooLarge } from "../../../base/limited-input.js";
import { badArgument, CliError, EXIT, reasonOf } from "../../../terminal/errors.js";
import { decodeText } from "../../../terminal/input/decode.js";
import { readInput } from "../../../terminal/input/file.js";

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
