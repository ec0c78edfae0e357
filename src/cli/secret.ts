/** Finds the cluster's secret on this machine, for servers and for operators' commands. It must never use a file that others can read. */
import { readFileSync } from "node:fs";
import { badArgument } from "../../packages/client/src/ctl/frame/errors.js";
import { type Environment, type Flags, textFlag, variable } from "../../packages/client/src/ctl/frame/flags.js";
import { isOpenToOthers, usualSecretFile } from "../main/secret-file.js";

/** The variable that holds the secret itself, in place of a file. */
export const SECRET_VARIABLE = "SYNOD_SECRET";

/**
 * The secret for an operator's command, from --secret-file, SYNOD_SECRET, SYNOD_SECRET_FILE or the default file. Undefined if none was
 * named and the default file is missing; the server's refusal then explains the remedy.
 */
export function operatorSecret(flags: Flags, environment: Environment): string | undefined {
  const flag = textFlag(flags, "secretFile");
  const text = flag === undefined ? variable(environment, SECRET_VARIABLE) : undefined;
  if (text !== undefined) {
    return text;
  }
  const named = flag ?? variable(environment, "SYNOD_SECRET_FILE");
  const path = named ?? usualSecretFile();
  try {
    if (!isOpenToOthers(path)) {
      return readFileSync(path, "utf8");
    }
  } catch (error) {
    if (named === undefined) {
      return undefined;
    }
    const reason = error instanceof Error && "code" in error ? String(error.code) : String(error);
    const where = flag === undefined ? "SYNOD_SECRET_FILE" : "--secret-file";
    throw badArgument(`the secret file '${named}' (${where}) cannot be read: ${reason}`, "the file of a server's user, or a copy of it");
  }
  throw badArgument(`other users of this machine may read the secret file '${path}'`, `chmod 600 ${path}`);
}
