/** Turns the options of an embedded server into its configuration, through the checks of `synod server`. It must never start anything. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { inspect } from "node:util";
import { nearest } from "../../base/suggest.ts";
import { REPLICAS_MAX, type SETTING_TABLE, type ServerConfig } from "../../core/server/terms/config.ts";
import { SECRET_BYTES } from "../../grpc/tls/secret.ts";
import { readVersion } from "../../package/root.ts";
import { type RawSettings, type RawValue, SettingError } from "../settings/raw-settings.ts";
import { resolveServerConfig } from "../settings/server-config.ts";
import { allowedFor, optionOf, SETTINGS, type Setting } from "../settings/settings.ts";
import type { ServerOptions } from "./types.ts";

const VERSION = readVersion();
/** Servers of one process trust each other without a file. */
const PROCESS_SECRET = randomBytes(SECRET_BYTES).toString("hex");
/** Stands for the data directory in the log and the status. */
const MEMORY_DIRECTORY = "(in memory)";
const SETTING_OF_OPTION = new Map(SETTINGS.map((setting) => [optionOf(setting), setting]));
const OF_ONE_SERVER = [
  "myAddr",
  "myPaxos",
  "clientListen",
  "paxosListen",
  "plainListen",
  "httpListen",
  "metricsListen",
  "metricsTlsListen",
  "clientUrls",
  "peerUrls",
  "replica",
  "join",
  "electable",
  "name",
] as const;

type Table = typeof SETTING_TABLE;
type Switch<Word> = Word extends "true" ? true : Word extends "false" ? false : Word;
type OptionOfKind = { ratio: number; count: number; duration: number | string; bytes: number | string; addresses: readonly string[] };
type OptionsOfTable = {
  readonly [Key in keyof Table]: Table[Key] extends { choices: readonly (infer Word)[] }
    ? Switch<Word>
    : Table[Key] extends { kind: infer Kind extends keyof OptionOfKind }
      ? OptionOfKind[Kind]
      : string;
};
type PublicOptions = Required<Omit<ServerOptions, "inMemory" | "onLog" | "rootPassword">>;
type Within<Part extends Whole, Whole> = Part;
/** types.ts is shipped alone, so it spells the options out. This compiles only while they are the table's settings, with their types. */
export type OptionsMatchTable = [Within<PublicOptions, OptionsOfTable>, Within<OptionsOfTable, PublicOptions>];

/** The addresses that a server gets if its options name none. */
export type DefaultAddresses = Required<Pick<ServerOptions, "myAddr" | "myPaxos" | "replica">>;

/** Throws `SettingError`. */
export function configOf({ inMemory, onLog, rootPassword, ...settings }: ServerOptions, defaults: DefaultAddresses): ServerConfig {
  const usual = { ...defaults, foundingWaitMs: 0 };
  const layers = [layerOf(settings), layerOf(settings.join === undefined ? usual : { ...usual, replica: [] })];
  if ((inMemory === true) === (settings.dataDir !== undefined)) {
    throw new SettingError("give exactly one of the options dataDir (keeps the data on disk) and inMemory: true (keeps nothing)");
  }
  if (inMemory !== true && process.platform === "win32") {
    throw new SettingError("option dataDir works on Linux and macOS, not on Windows; give inMemory: true, or run this program in WSL");
  }
  if (onLog !== undefined && typeof onLog !== "function") {
    throw new SettingError(`option onLog is ${inspect(onLog, { depth: -1 })}; it must be a function`);
  }
  if (rootPassword !== undefined && typeof rootPassword !== "string") {
    throw new SettingError(`option rootPassword has the type ${typeof rootPassword}; it must be a string`);
  }
  const secrets = { secret: PROCESS_SECRET, rootPassword, emptyRootPassword: rootPassword === "" ? "option rootPassword" : undefined };
  const { config } = resolveServerConfig({ layers, warnings: [], version: VERSION, ...secrets, workingDir: process.cwd() });
  if (inMemory === true && config.selfSigned === "true") {
    throw new SettingError("option selfSigned keeps its certificate in the data directory; give dataDir in place of inMemory");
  }
  return inMemory === true ? { ...config, dataDir: MEMORY_DIRECTORY } : config;
}

/** The options of each server of a cluster. Throws `SettingError`. */
export function optionsOfEach(count: number, options: ServerOptions): readonly ServerOptions[] {
  if (!Number.isInteger(count) || count < 1 || count > REPLICAS_MAX) {
    throw new SettingError(`the number of servers is ${inspect(count)}; it must be a whole number from 1 to ${REPLICAS_MAX}`);
  }
  const misplaced = OF_ONE_SERVER.find((name) => options[name] !== undefined);
  if (misplaced !== undefined) {
    throw new SettingError(`option ${misplaced} is for one server; to set it, call startServer for each server`);
  }
  const { dataDir } = options;
  const isPath = typeof dataDir === "string" && dataDir !== ""; // configOf refuses any other
  return Array.from({ length: count }, (_, i) => (isPath ? { ...options, dataDir: join(dataDir, `server-${i + 1}`) } : options));
}

/** Every address that the options may name. They are not checked yet. */
export function addressesOf(options: ServerOptions): readonly string[] {
  return OF_ONE_SERVER.flatMap((name) => options[name]).filter((value) => typeof value === "string");
}

function layerOf(options: Readonly<Record<string, unknown>>): RawSettings {
  const layer = new Map<string, readonly RawValue[]>();
  for (const [name, given] of Object.entries(options)) {
    const setting = SETTING_OF_OPTION.get(name);
    if (setting === undefined) {
      const guess = nearest(name, ["inMemory", "onLog", "rootPassword", ...SETTING_OF_OPTION.keys()]);
      throw new SettingError(`unknown option ${name}; ${guess === undefined ? "ServerOptions lists them all" : `did you mean ${guess}?`}`);
    }
    if (given !== undefined) {
      const values: readonly unknown[] = setting.kind === "addresses" ? [given].flat() : [given];
      layer.set(
        setting.name,
        values.map((value) => rawValue(setting, value)),
      );
    }
  }
  return layer;
}

function rawValue(setting: Setting, given: unknown): RawValue {
  const where = `option ${optionOf(setting)}`;
  const value = typeof given === "boolean" ? String(given) : given;
  if (typeof value !== "string" && typeof value !== "number") {
    throw new SettingError(`${setting.name} (${where}) is ${inspect(given, { depth: -1 })}; expected ${allowedFor(setting)}`);
  }
  return { value, isQuoted: typeof given === "string", origin: { layer: "argument", where } };
}
