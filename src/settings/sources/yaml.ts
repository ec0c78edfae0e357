/** Reads a --config that is written in YAML. Import this file dynamically, since it loads the YAML library. */
import { badArgument, readYaml, type YamlEntry, YamlError } from "#client";
import type { RawSettings, RawValue } from "../raw-settings.js";
import { type Setting, settingNamed } from "../settings.js";
import { NULL, readEtcdFile } from "./etcd/yaml.js";
import { split, unknownField } from "./sources.js";

/** The readers of both files of settings. */
export const YAML_READERS = { own: readOwnFile, etcd: readEtcdFile };

/** Null for a text that is not YAML, unless the file's name says that it should be. Throws `CliError`. */
function readOwnFile(text: string, name: string): RawSettings | null {
  const settings = new Map<string, readonly RawValue[]>();
  const entries = entriesOf(text, name);
  // By custom, keys that begin with x- only hold anchors.
  for (const entry of entries?.filter(({ keys }) => !keys[0]?.startsWith("x-")) ?? []) {
    const [field, where] = [entry.keys.join("."), `${name} ${entry.line}`];
    const setting = settingNamed(field);
    if (setting === undefined) {
      throw unknownField(field, where);
    }
    const before = settings.get(field) ?? [];
    if (before.length > 0 && setting.kind !== "addresses") {
      throw badArgument(
        `${field} is given twice (${before[0]?.origin.where}, then ${where}); it takes one value`,
        "leaving out one of them",
      );
    }
    settings.set(field, [...before, ...split(setting, textOf(entry, setting, where), { layer: "file", where, prefix: `${field}: ` })]);
  }
  return entries && settings;
}

function entriesOf(text: string, name: string): readonly YamlEntry[] | null {
  try {
    const [entries = [], second] = readYaml(text);
    if (second !== undefined) {
      throw badArgument(`${name} ${second[0]?.line}: a second YAML document begins here`, "one file for each server");
    }
    return entries;
  } catch (error) {
    if (error instanceof YamlError && !/\.ya?ml$/i.test(name)) {
      return null;
    }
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
    // The text format has several fields on a line. YAML would take them all as the value of the first.
    const next = isPlain ? [...text.matchAll(/\s(\w+):/g)].find(([, word = ""]) => settingNamed(word) !== undefined) : undefined;
    if (next !== undefined) {
      throw badArgument(
        `${setting.name} (${where}) runs on into ${next[1]}`,
        `a line of its own for ${next[1]}, with a space after the colon`,
      );
    }
    return text.replace(/\n$/, "");
  });
  return texts.join(",");
}
