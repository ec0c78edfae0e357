/**
 * Where settings come from: flags, the argument in text format, the environment, a configuration file. Reads each into values
 * that remember their origin. It must never decide whether a value is allowed; server-config.ts does, after the layers are merged.
 */

import { splitAddresses } from "../../../base/address.ts";
import { messageOf } from "../../../base/errors.ts";
import { nearest } from "../../../base/suggest.ts";
import { badArgument, CliError } from "../../../terminal/errors.ts";
import { lineFinder } from "../../../terminal/input/decode.ts";
import { CLOSING_SETTINGS, emptyError } from "../closing.ts";
import type { Layer, Origin, RawSettings, RawValue } from "../raw-settings.ts";
import { flagOf, optionOf, SETTING_NAMES, SETTINGS, type Setting, settingNamed, variableOf } from "../settings.ts";
import { ETCD_FLAGS } from "./etcd/flags.ts";
import { parseTextFormat, TEXT_LENGTH_MAX, type TextField, TextFormatError, type TextValue } from "./text-format.ts";

/** Reads the argument of `synod server`. Throws `CliError` that names the place and the field. */
export function fromText(text: string, layer: Layer, name: string): RawSettings {
  let fields: readonly TextField[];
  try {
    fields = parseTextFormat(text);
  } catch (error) {
    throw error instanceof TextFormatError ? syntaxError(error, name) : error;
  }
  const settings = new Map<string, RawValue[]>();
  for (const field of fields) {
    const where = `${name} ${field.at.line}:${field.at.column}`;
    const setting = settingNamed(field.name);
    if (setting === undefined) {
      throw unknownField(field.name, where);
    }
    if (field.isList && setting.kind !== "addresses") {
      throw badArgument(`${setting.name} (${where}) is a list; it takes one value`, `${setting.name}:${setting.example}`);
    }
    const values = earlierValues(settings, setting, where);
    settings.set(setting.name, [...values, ...field.values.map((value) => rawValue(setting, value, layer, name))]);
  }
  return settings;
}

/** What a text has given `setting` before the place `where`. Only addresses may be given again. Throws `CliError`. */
export function earlierValues(settings: RawSettings, setting: Setting, where: string): readonly RawValue[] {
  const values = settings.get(setting.name) ?? [];
  if (values.length > 0 && setting.kind !== "addresses") {
    throw badArgument(
      `${setting.name} is given twice (${values[0]?.origin.where}, then ${where}); it takes one value`,
      "leaving out one of them",
    );
  }
  return values;
}

/** Reads the SYNOD_* variables. Throws `SettingError`. */
export function fromEnvironment(environment: Readonly<Record<string, string | undefined>>): RawSettings {
  const settings = new Map<string, RawValue[]>();
  for (const setting of SETTINGS) {
    const name = variableOf(setting);
    const text = environment[name];
    if (text?.trim() === "" && CLOSING_SETTINGS.includes(setting.name)) {
      throw emptyError(name);
    }
    if (text !== undefined && text !== "") {
      settings.set(setting.name, split(setting, text, { layer: "environment", where: name }));
    }
  }
  // Container images of etcd know this variable, though etcd itself does not.
  const { ETCD_ROOT_PASSWORD_FILE: file } = environment;
  if (file && !settings.has("root_password_file")) {
    settings.set("root_password_file", [
      { value: file, isQuoted: true, origin: { layer: "environment", where: "ETCD_ROOT_PASSWORD_FILE" } },
    ]);
  }
  return settings;
}

/** etcd has flags of the same names, and templates give them without a value. */
const EMPTY_IS_UNSET = /^(tls_m(in|ax)_version|cipher_suites|log_level|log_format)$/;

/** Reads flags as the parser hands them over: by camel-cased name, a string each, an array for repeated ones. */
export function fromFlags(flags: Readonly<Record<string, unknown>>): RawSettings {
  const settings = new Map<string, RawValue[]>();
  for (const setting of SETTINGS) {
    const given = flags[optionOf(setting)];
    const texts = Array.isArray(given) ? given.map(String) : typeof given === "string" || typeof given === "boolean" ? [`${given}`] : [];
    const origin: Origin = { layer: "flag", where: flagOf(setting) };
    const values = texts.flatMap((text) => split(setting, text, origin));
    if (texts.length > 0 && values.length === 0 && CLOSING_SETTINGS.includes(setting.name)) {
      throw emptyError(origin.where);
    }
    if (values.length > 0 && !(given === "" && EMPTY_IS_UNSET.test(setting.name))) {
      settings.set(setting.name, values);
    }
  }
  return settings;
}

export type YamlReader = (text: string, name: string) => RawSettings;

/** A line that only the text format has: no space after the colon, or a second field. */
const NOT_YAML = /^\w+:(\S| *('[^'\n]*'|"[^"\n]*"|\d+)[ ,;]+\w+:)/m;

/** Reads a configuration file: JSON where it begins with a brace, else text format, else YAML. */
export function fromFile(text: string, name: string, warn: (sentence: string) => void, yaml: YamlReader): RawSettings {
  try {
    if (/^\s*(\{|\/[/*])/.test(text)) {
      return fromJson(text, name, warn);
    }
    try {
      return fromText(text, "file", name);
    } catch (error) {
      if (text.length > TEXT_LENGTH_MAX || NOT_YAML.test(text)) {
        throw error;
      }
      return yaml(text, name);
    }
  } catch (error) {
    throw error instanceof CliError && isOfEtcd(text)
      ? error.with({ hint: `--config-file ${name}\nreads etcd's file; --config reads Synod's own` })
      : error;
  }
}

/** Whether a file has keys that only etcd knows, and none that only Synod knows. --config-file would refuse those. */
function isOfEtcd(text: string): boolean {
  const keys = Array.from(text.matchAll(/(?:^|")([\w-]+)"?:/gm), ([, key = ""]) => key);
  const isEtcds = (key: string): boolean => ETCD_FLAGS.some(({ name }) => name === key);
  const isOwn = (key: string): boolean => !isEtcds(key) && settingNamed(key.replaceAll("-", "_")) !== undefined;
  return keys.some((key) => key.includes("-") && isEtcds(key)) && !keys.some(isOwn);
}

/** Warns about repeated names, of which `JSON.parse` keeps the last. */
function parseJson(text: string, name: string, warn: (sentence: string) => void): object {
  if (text.length > TEXT_LENGTH_MAX) {
    throw badArgument(`${name} is longer than ${TEXT_LENGTH_MAX} characters`, "the path of a file with settings");
  }
  const lineAt = lineFinder(text);
  const seen = new Set<string>();
  for (const { 1: field = "", 2: colon, index } of text.matchAll(/"((?:[^"\\]|\\.?)*)"?(\s*:)?/g)) {
    if (colon !== undefined && seen.size === seen.add(field).size) {
      warn(`${name} ${lineAt(index)}: ${field} is given twice; the last value counts`);
    }
  }
  try {
    return JSON.parse(text);
  } catch (error) {
    const comment = [...text.matchAll(/"(?:[^"\\]|\\.?)*"?|(?<!:)\/[/*]/g)].find(([found]) => found.startsWith("/"));
    if (comment !== undefined) {
      throw badArgument(`${name} ${lineAt(comment.index)}: JSON has no comments`, "leaving it out, or YAML, where a comment begins with #");
    }
    const reason = messageOf(error).replace(/ at position (\d+).*/s, (_, offset: string) => ` in line ${lineAt(Number(offset))}`);
    throw badArgument(`${name} is not valid JSON: ${reason}`, "correcting the file");
  }
}

function fromJson(text: string, name: string, warn: (sentence: string) => void): RawSettings {
  const parsed = parseJson(text, name, warn);
  const settings = new Map<string, RawValue[]>();
  for (const [field, value] of Object.entries(parsed)) {
    const setting = settingNamed(field);
    if (setting === undefined) {
      throw unknownField(field, name);
    }
    const origin: Origin = { layer: "file", where: name, prefix: `"${field}": ` };
    const items: readonly unknown[] = Array.isArray(value) && setting.kind === "addresses" ? value : [value];
    settings.set(
      setting.name,
      items.map((item) => {
        if (typeof item === "boolean" && setting.choices?.includes(String(item)) === true) {
          return { value: String(item), isQuoted: false, origin };
        }
        if (typeof item !== "string" && typeof item !== "number") {
          throw badArgument(
            `${field} (${name}) is ${item instanceof Object ? "a list or an object" : item}; it takes text or a number`,
            `"${field}": ${jsonExample(setting)}`,
          );
        }
        return { value: item, isQuoted: typeof item === "string", origin };
      }),
    );
  }
  return settings;
}

function jsonExample(setting: Setting): string {
  const plain = setting.example.replaceAll("'", '"');
  return setting.kind === "addresses" ? `[${plain}]` : plain;
}

function rawValue(setting: Setting, value: TextValue, layer: Layer, name: string): RawValue {
  const where = `${name} ${value.at.line}:${value.at.column}`;
  const origin: Origin = { layer, where };
  switch (value.kind) {
    case "string":
      return { value: value.text, isQuoted: true, origin };
    case "number":
      return { value: isNumeric(setting) ? value.value : value.text, isQuoted: false, origin };
    case "word":
      if (setting.kind === "choice") {
        return { value: value.text, isQuoted: false, origin };
      }
      throw badArgument(
        `${setting.name} (${where}) is the word ${value.text}; it takes ${isNumeric(setting) ? "a number" : "text in quotes"}`,
        `${setting.name}:${isNumeric(setting) ? setting.example : `'${value.text}'`}`,
      );
  }
}

function isNumeric(setting: Setting): boolean {
  return setting.limit !== undefined;
}

/** A flag or variable holds text, which may list several addresses. */
export function split(setting: Setting, text: string, origin: Origin): RawValue[] {
  return (setting.kind === "addresses" ? splitAddresses(text) : [text.trim()]).map((value) => ({ value, isQuoted: true, origin }));
}

export function unknownField(name: string, where: string): CliError {
  const guess = nearest(name, SETTING_NAMES);
  return badArgument(`unknown field '${name}' (${where})`, guess === undefined ? `one of ${SETTING_NAMES.join(", ")}` : guess);
}

function syntaxError(error: TextFormatError, name: string): CliError {
  const field = error.field === undefined ? "" : `${error.field}: `;
  const hint =
    name === "argument" && error.mayLackQuotes
      ? `the whole argument in double quotes, each text in single quotes: synod server "my_addr:'127.0.0.1:8000' ..."`
      : "protobuf text format: name:value name:'text' ...";
  return badArgument(`${field}${error.message} (${name} ${error.at.line}:${error.at.column})`, hint);
}
