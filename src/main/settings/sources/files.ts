/** Reads the files that hold settings. */
import { InputTooLarge } from "../../../base/limited-input.js";
import { badArgument, reasonOf } from "../../../terminal/errors.js";
import { readInput } from "../../../terminal/input/file.js";

/** The bytes of the file that the flag or variable `where` names. Throws `CliError`. */
export function readConfigFile(path: string, where: string): Buffer {
  try {
    return readInput(path, "settings");
  } catch (error) {
    const hint = error instanceof InputTooLarge ? "the path of a file with settings" : "the path of a file that this user may read";
    throw badArgument(`the configuration file '${path}' (${where}) cannot be read: ${reasonOf(error)}`, hint);
  }
}
