/** Reads a --config that is written in YAML. Import this file dynamically, since it loads the YAML library. */
import { badArgument } from "../../../terminal/errors.ts";
import { readYaml, type YamlEntry, YamlError } from "../../../terminal/input/yaml.ts";
import type { RawSettings, RawValue } from "../raw-settings.ts";
import { type Setting, settingNamed } from "../settings.ts";
import { NULL, readEtcdFile } from "./etcd/yaml.ts";
import { earlierValues, split, unknownField } from "./sources.ts";

/** The readers of both files of settings. */
export const YAML_READERS = { own: readOwnFile, etcd: readEtcdFile };

/** Throws `CliError`. */
function readOwnFile(text: string, name: string): RawSettings {
  const settings = new Map<string, readonly RawValue[]>();
  // By custom, keys that begin with x- only hold anchors.
  for (const entry of entriesOf(text, name).filter(({ keys }) => !keys[0]?.startsWith("x-"))) {
    const [field, where] = [entry.keys.join("."), `${name} ${entry.line}`];
    const setting = settingNamed(field);
    if (setting === undefined) {
      throw unknownField(field, where);
    }
    const before = earlierValues(settings, setting, where);
    settings.set(field, [...before, ...split(setting, textOf(entry, setting, where), { layer: "file", where, prefix: `${field}: ` })]);
  }
  return settings;
}

function entriesOf(text: string, name: string): readonly YamlEntry[] {
  try {
    // An empty map would have no entry, and so be skipped in silence.
    const [entries = [], second] = readYaml(text.replace(/^(\w+:) *\{ *\}/gm, "$1"));
    if (second !== undefined) {
      throw badArgument(`${name} ${second[0]?.line}: a second YAML document begins here`, "one file for each server");
    }
    return entries;
  } catch (error) {
    throw error instanceof YamlError ? badArgument(`${name} ${error.line}: ${error.message}`, "name: value\non each line") : error;
  }
}

/** The value as a flag would have it: the items of a list are joined by commas. */
function textOf({ value }: YamlEntry, setting: Setting, where: string): string {
  const example = `${setting.name}: ${setting.example}`;
  if (Array.isArray(value) && setting.kind !== "addresses" && setting.kind !== "name") {
    throw badArgument(`${setting.name} (${where}) is a list; it takes one value`, example);
  }
  const texts = [value].flat().map(({ text, isPlain }) => {
    if (isPlain && (text === "" || NULL.test(text))) {
      throw badArgument(`${setting.name} (${where}) has no value`, `${example}\nor leave the line out`);
    }
    if (isPlain && runsOn(text, setting)) {
      throw badArgument(
        `${setting.name} (${where}) runs on into another setting`,
        "one 'name: value' on each line, or quotes around the value",
      );
    }
    return text.replace(/\n$/, "");
  });
  return texts.join(",");
}

/** The text format has several fields on a line, and commas between them. YAML would take all that as one value, such as a path. */
function runsOn(text: string, { kind }: Setting): boolean {
  const names = Array.from(text.matchAll(/\s([\w-]+):/g), ([, word = ""]) => word.replaceAll("-", "_"));
  return kind === "addresses" ? names.some((name) => settingNamed(name) !== undefined) : names.length > 0 || /[,;]$/.test(text);
}
