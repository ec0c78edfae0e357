/** Gathers the layers of a server's configuration from the process: flags, argument, environment, file. It must never judge a value. */
import { type Environment, type Flags, textFlag, variable } from "../../../packages/client/src/ctl/frame/flags.js";
import { openFilesMax } from "../../main/config/open-files.js";
import { merge, type RawSettings } from "../../main/config/raw-settings.js";
import { SECRET_VARIABLE } from "../secret.js";
import { etcdTranslator } from "./etcd/translate.js";
import { fromEnvironment, fromFile, fromFlags, fromText, readConfigFile } from "./sources.js";

export type Sources = {
  readonly layers: readonly RawSettings[];
  /** The layers once the data directory is open; `owner` is that of `Disk`. Throws `SettingError`. */
  readonly layersFor: (owner: string | null) => readonly RawSettings[];
  /** Sentences about ignored flags and variables of etcd. They are logged once, while `warnings` stay in the status. */
  readonly notes: readonly string[];
  readonly warnings: readonly string[];
  /** The value of SYNOD_SECRET. It has no flag, because other users can read flags in the process list. */
  readonly secret: string | undefined;
  /** See `openFilesMax`. */
  readonly openFiles: number;
};

/** Reads all sources, etcd's included. Throws `CliError` or `SettingError`, also where the file cannot be read. */
export function readSources(text: string | undefined, flags: Flags, environment: Environment = process.env): Sources {
  const fromVariables = fromEnvironment(environment);
  const layers = [fromFlags(flags), text === undefined ? new Map() : fromText(text, "argument", "argument"), fromVariables.settings];
  const flag = textFlag(flags, "config");
  const path = flag ?? variable(environment, "SYNOD_CONFIG");
  if (path !== undefined) {
    layers.push(fromFile(readConfigFile(path, flag === undefined ? "SYNOD_CONFIG" : "--config"), path));
  }
  const translate = etcdTranslator(merge(layers), flags, environment);
  const { settings, notes } = translate(undefined);
  return {
    layers: [settings],
    layersFor: (owner) => [translate(owner).settings],
    notes,
    warnings: fromVariables.warnings,
    secret: variable(environment, SECRET_VARIABLE),
    openFiles: openFilesMax(),
  };
}
