/** Finds the cluster's secret on this machine, for servers and for operators' commands. It must never silently use a file that others can read. */

import { parseSecrets } from "../../grpc/tls/secret.js";
import { badArgument, badInput, reasonOf } from "../../terminal/errors.js";
import { type Environment, type Flags, textFlag, variable } from "../../terminal/flags.js";
import { readPath } from "../../terminal/input/path.js";
import { warn } from "../../terminal/output/print.js";
import { isOpenToOthers, opennessText, readSecretText, SECRET_VARIABLE, usualSecretFile } from "./secret-file.js";

/**
 * The secret for an operator's command, from --secret-file, SYNOD_SECRET, SYNOD_SECRET_FILE or the default file. Undefined if none was
 * named and the default file is missing; the server's refusal then explains the remedy.
 */
export function operatorSecret(flags: Flags, environment: Environment): string | undefined {
  const flag = textFlag(flags, "secretFile");
  const text = flag === undefined ? variable(environment, SECRET_VARIABLE) : undefined;
  if (text !== undefined) {
    return checked(text, SECRET_VARIABLE);
  }
  const named = flag ?? variable(environment, "SYNOD_SECRET_FILE");
  const where = flag === undefined ? "SYNOD_SECRET_FILE" : "--secret-file";
  const path = named === undefined ? usualSecretFile() : readPath(named, where, warn);
  let content: string;
  try {
    content = readSecretText(path);
  } catch (error) {
    if (named === undefined) {
      return undefined;
    }
    throw badArgument(
      `the secret file '${named}' (${where}) cannot be read: ${reasonOf(error)}`,
      "the file of a server's user, or a copy of it",
    );
  }
  if (isOpenToOthers(path)) {
    if (named === undefined) {
      throw badArgument(`other users of this machine may read the secret file '${path}'`, `chmod 600 ${path}`);
    }
    warn(opennessText(path));
  }
  return checked(content, `the secret file '${path}'`);
}

function checked(text: string, source: string): string {
  const problem = parseSecrets(text);
  if (typeof problem === "string") {
    throw badInput(`${source} cannot be used: ${problem}`, "a new copy of the secret file of a server that works");
  }
  return text;
}
