/** Finds the cluster's secret on this machine, for servers and for operators' commands. It must never silently use a file that others can read. */

import { parseSecrets } from "../../grpc/tls/secret.ts";
import { badArgument, badInput, CliError, reasonOf } from "../../terminal/errors.ts";
import { type Environment, type Flags, textFlag, variable } from "../../terminal/flags.ts";
import { readKeyText } from "../../terminal/input/file.ts";
import { readPath } from "../../terminal/input/path.ts";
import { isRereadable } from "../../terminal/input/rereadable.ts";
import { warn } from "../../terminal/output/print.ts";
import { isOpenToOthers, opennessText, SECRET_VARIABLE, usualSecretFile } from "./secret-file.ts";

/** `readSecret` reads the file again, if the secret has one that allows it. It throws a `CliError`. */
export type OperatorSecret = { readonly secret?: string; readonly readSecret?: () => string };

/**
 * The secret for an operator's command, from --secret-file, SYNOD_SECRET, SYNOD_SECRET_FILE or the default file. Undefined if none was
 * named and the default file is missing; the server's refusal then explains the remedy.
 */
export function operatorSecret(flags: Flags, environment: Environment): string | undefined {
  return openOperatorSecret(flags, environment).secret;
}

/** As `operatorSecret`, for a command that may outlive a rotation. */
export function openOperatorSecret(flags: Flags, environment: Environment): OperatorSecret {
  const flag = textFlag(flags, "secretFile");
  const text = flag === undefined ? variable(environment, SECRET_VARIABLE) : undefined;
  if (text !== undefined) {
    return { secret: checked(text, SECRET_VARIABLE) };
  }
  const named = flag ?? variable(environment, "SYNOD_SECRET_FILE");
  const where = flag === undefined ? "SYNOD_SECRET_FILE" : "--secret-file";
  const path = named === undefined ? usualSecretFile() : readPath(named, where);
  const shown = named === undefined ? `'${path}'` : `'${named}' (${where})`;
  let hasWarned = false;
  const admit = (content: string): string => {
    if (!hasWarned && isOpenToOthers(path)) {
      if (named === undefined) {
        throw badArgument(`other users of this machine may read the secret file '${path}'`, `chmod 600 ${path}`);
      }
      warn(opennessText(path));
      hasWarned = true;
    }
    return checked(content, `the secret file '${path}'`);
  };
  let first: string;
  try {
    first = readKeyText(path);
  } catch (error) {
    if (named === undefined) {
      return {};
    }
    throw unreadable(shown, error);
  }
  const secret = admit(first);
  return isRereadable(path) ? { secret, readSecret: () => admit(rereadSecret(path, shown)) } : { secret };
}

/**
 * As `openOperatorSecret`, for a command that tries the secret only after a refusal. The function opens it once, at its first call. A
 * secret that cannot be used gets only a warning, so that it does not hide what the servers said.
 */
export function spareSecret(flags: Flags, environment: Environment): () => OperatorSecret {
  let opened: OperatorSecret | undefined;
  return () => {
    try {
      opened ??= openOperatorSecret(flags, environment);
    } catch (error) {
      if (!(error instanceof CliError)) {
        throw error;
      }
      warn(`the secret is not tried: ${error.message}; try ${error.hint}`);
      opened = {};
    }
    return opened;
  };
}

/** The text of a secret file that has worked before. `shown` names it in the `CliError`. */
export function rereadSecret(path: string, shown = `'${path}'`): string {
  try {
    return readKeyText(path);
  } catch (error) {
    throw unreadable(shown, error);
  }
}

function unreadable(shown: string, error: unknown): CliError {
  return badArgument(`the secret file ${shown} cannot be read: ${reasonOf(error)}`, "the file of a server's user, or a copy of it");
}

function checked(text: string, source: string): string {
  const problem = parseSecrets(text);
  if (typeof problem === "string") {
    throw badInput(`${source} cannot be used: ${problem}`, "a new copy of the secret file of a server that works");
  }
  return text;
}
