/** Gathers the layers of a server's configuration from the process: flags, argument, environment, file. It must never judge a value. */

import { present } from "../../../base/assert.ts";
import { type Environment, type Flags, textFlag, variable } from "../../../terminal/flags.ts";
import { readPath } from "../../../terminal/input/path.ts";
import { strayAt } from "../../../terminal/output/text.ts";
import { checkLayers, emptyError } from "../closing.ts";
import { openFilesMax } from "../open-files.ts";
import { merge, type RawSettings, type RawValue } from "../raw-settings.ts";
import { SECRET_VARIABLE } from "../secret-file.ts";
import { settingNamed } from "../settings.ts";
import type { Discovery } from "./etcd/discovery.ts";
import type { Given, Value } from "./etcd/given.ts";
import { etcdTranslator } from "./etcd/translate.ts";
import { folderOf, refuseAmbiguousStore, refuseFormerPlaces, withFolder } from "./file-paths.ts";
import { readConfigFile } from "./files.ts";
import { fromEnvironment, fromFile, fromFlags, fromText, type YamlReader } from "./sources.ts";
import { checkStrayVariables } from "./stray-variables.ts";

export type Sources = {
  readonly layers: readonly RawSettings[];
  /** The layers once the data directory is open; `owner` is that of `Disk`, and `alias` that of `findAlias`. Throws `SettingError`. */
  readonly layersFor: (owner: string | null, alias?: string, discoveredUrls?: readonly string[]) => readonly RawSettings[];
  readonly discovery: Discovery;
  /** The folder of Synod's file of settings; `.` without one. */
  readonly configFolder: string;
  /** The values of etcd's flags, from all of its sources. None if the server has Synod's own addresses. */
  readonly etcdFlags: Given;
  /** Sentences about ignored flags and variables. They are logged once, while `warnings` stay in the status. */
  readonly notes: readonly string[];
  readonly warnings: readonly string[];
  /** The value of SYNOD_SECRET. It has no flag, because other users can read flags in the process list. */
  readonly secret: string | undefined;
  /** The value of SYNOD_ROOT_PASSWORD or ETCD_ROOT_PASSWORD, which has no flag either. */
  readonly rootPassword: string | undefined;
  /** See `ServerConfig`. */
  readonly emptyRootPassword: string | undefined;
  /** See `openFilesMax`. */
  readonly openFiles: number;
};

type Warn = (sentence: string) => void;
type YamlReaders = { readonly own: YamlReader; readonly etcd: (text: string, path: string, warn: Warn) => Given };

/** The sources of this process. Only a file of settings makes it load the YAML library. */
export async function loadSources(text: string | undefined, flags: Flags): Promise<Sources> {
  const file = textFlag(flags, "config") ?? textFlag(flags, "configFile");
  const hasFile = (file ?? variable(process.env, "SYNOD_CONFIG") ?? variable(process.env, "ETCD_CONFIG_FILE")) !== undefined;
  return readSources(text, flags, process.env, hasFile ? (await import("./yaml.ts")).YAML_READERS : undefined);
}

/** Reads all sources, etcd's included. Throws `CliError` or `SettingError`, also where a file cannot be read. */
export function readSources(text: string | undefined, flags: Flags, environment: Environment, readers?: YamlReaders): Sources {
  const warnings = new Set<string>();
  const warn: Warn = (sentence) => void warnings.add(sentence);
  const textAt = (path: string, where: string): string => readConfigFile(readPath(path, where), where);
  const yaml = (): YamlReaders => present(readers, "a file of settings needs the YAML readers");
  const layers = [fromFlags(flags), text === undefined ? new Map() : fromText(text, "argument", "argument"), fromEnvironment(environment)];
  const flag = textFlag(flags, "config");
  const path = flag ?? environment["SYNOD_CONFIG"];
  const where = flag === undefined ? "SYNOD_CONFIG" : "--config";
  if (path === "") {
    throw emptyError(where);
  }
  const ofFile: RawSettings = path === undefined ? new Map() : fromFile(textAt(path, where), path, warn, yaml().own);
  const configFolder = path === undefined ? "." : folderOf(readPath(path, where));
  layers.push(withFolder(ofFile, configFolder));
  const readEtcdFile = (file: Value): Given => yaml().etcd(textAt(file.text, file.origin.where), file.text, warn);
  const own = merge(layers);
  checkLayers(layers, own);
  const translate = etcdTranslator(own, flags, environment, readEtcdFile);
  const { settings, notes, discovery, given } = translate(undefined);
  const strayNotes = checkStrayVariables(environment, { settings, given, file: path });
  const secret = variable(environment, SECRET_VARIABLE);
  const rootPassword = variable(environment, "SYNOD_ROOT_PASSWORD") ?? variable(environment, "ETCD_ROOT_PASSWORD");
  const unread = [secret && "secret_file", rootPassword && "root_password_file"];
  const inEffect = [...ofFile].filter(([name, [raw]]) => settings.get(name)?.[0]?.origin === raw?.origin && !unread.includes(name));
  refuseFormerPlaces(new Map(inEffect), configFolder);
  if (path !== undefined) {
    refuseAmbiguousStore(new Map(inEffect).get("data_dir")?.[0], readPath(path, where));
  }
  return {
    layers: [withPaths(settings, warn)],
    layersFor: (...known) => [withPaths(translate(...known).settings, warn)],
    discovery,
    configFolder,
    etcdFlags: given,
    notes: [...notes, ...strayNotes],
    warnings: [...warnings],
    secret,
    rootPassword,
    emptyRootPassword: emptyRootPassword(environment),
    openFiles: openFilesMax(),
  };
}

/** A compose file passes an unset variable on as an empty one. Images of etcd take that only with ALLOW_NONE_AUTHENTICATION. */
function emptyRootPassword(environment: Environment): string | undefined {
  const names = ["SYNOD_ROOT_PASSWORD", "SYNOD_ROOT_PASSWORD_FILE", "ETCD_ROOT_PASSWORD", "ETCD_ROOT_PASSWORD_FILE"];
  return /^(yes|true|1)$/i.test(environment["ALLOW_NONE_AUTHENTICATION"] ?? "")
    ? undefined
    : names.find((name) => environment[name] === "");
}

/** Reads the paths among `settings`. In other settings, such as a name, bytes that are not UTF-8 do no harm. */
function withPaths(settings: RawSettings, warn: Warn): RawSettings {
  const read = (name: string, raw: RawValue): RawValue => {
    const { value, origin } = raw;
    if (typeof value === "string" && settingNamed(name)?.kind === "path") {
      return { ...raw, value: readPath(value, origin.where) };
    }
    if (typeof value === "string" && strayAt(value) >= 0) {
      warn(`${name} (${origin.where}) is not UTF-8; U+FFFD replaces its other bytes`);
      return { ...raw, value: Buffer.from(value).toString() };
    }
    return raw;
  };
  return new Map(Array.from(settings, ([name, values]) => [name, values.map((raw) => read(name, raw))]));
}
