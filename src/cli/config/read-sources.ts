/** Gathers the layers of a server's configuration from the process: flags, argument, environment, file. It must never judge a value. */
import { readFileSync } from "node:fs";
import { badArgument } from "../../../packages/client/src/ctl/frame/errors.js";
import { type Environment, type Flags, textFlag, variable } from "../../../packages/client/src/ctl/frame/flags.js";
import { openFilesMax } from "../../main/config/open-files.js";
import type { RawSettings } from "../../main/config/raw-settings.js";
import { SECRET_VARIABLE } from "../secret.js";
import { fromEnvironment, fromFile, fromFlags, fromText } from "./sources.js";

export type Sources = {
  readonly layers: readonly RawSettings[];
  readonly warnings: readonly string[];
  /** The value of SYNOD_SECRET. It has no flag, because other users can read flags in the process list. */
  readonly secret: string | undefined;
  /** See `openFilesMax`. */
  readonly openFiles: number;
};

/** The layers, the strongest first. Throws `CliError`, also where the file cannot be read. */
export function readSources(text: string | undefined, flags: Flags, environment: Environment = process.env): Sources {
  const fromVariables = fromEnvironment(environment);
  const layers = [fromFlags(flags), text === undefined ? new Map() : fromText(text, "argument", "argument"), fromVariables.settings];
  const flag = textFlag(flags, "config");
  const path = flag ?? variable(environment, "SYNOD_CONFIG");
  if (path !== undefined) {
    layers.push(fromFile(readFile(path, flag === undefined ? "SYNOD_CONFIG" : "--config"), path));
  }
  return { layers, warnings: fromVariables.warnings, secret: variable(environment, SECRET_VARIABLE), openFiles: openFilesMax() };
}

function readFile(path: string, where: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    const reason = error instanceof Error && "code" in error ? String(error.code) : String(error);
    throw badArgument(`the configuration file '${path}' (${where}) cannot be read: ${reason}`, "a path to a file in text format or JSON");
  }
}
