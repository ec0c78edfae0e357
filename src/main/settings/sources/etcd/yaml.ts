/** Reads a --config-file as etcd reads it. Import this file dynamically, since it loads the YAML library. */

import { readYaml, type YamlEntry, YamlError } from "../../../../terminal/input/yaml.ts";
import { hasData } from "../../has-data.ts";
import { SettingError } from "../../raw-settings.ts";
import { etcdFile, type FileEntry, type Given, SECURITY_WORD } from "./given.ts";

export const NULL = /^(~|null|Null|NULL)$/;

/** Throws `SettingError`, which names `path` and the line. */
export function readEtcdFile(text: string, path: string, warn: (sentence: string) => void): Given {
  try {
    const [entries = [], ...others] = readYaml(text);
    const second = others.flat();
    if (second.length > 0) {
      const problem = `${path} ${second[0]?.line}: a second YAML document begins here, and etcd reads only the first`;
      if (second.some(({ keys }) => SECURITY_WORD.test(keys.join().toLowerCase()))) {
        throw new SettingError(problem, "leaving out that document, or the line --- before it");
      }
      warn(problem);
    }
    for (const entry of entries.filter(({ keys }) => /^(name|data-dir)$/.test(keys.join()))) {
      refuseLiteralStore(entry, text, path);
    }
    // By custom, keys that begin with x- only hold anchors.
    return etcdFile(entries.filter(({ keys }) => !keys[0]?.startsWith("x-")).map(fileEntry), path, warn);
  } catch (error) {
    if (!(error instanceof YamlError)) {
      throw error;
    }
    throw new SettingError(
      `${path} ${error.line}: ${error.message}`,
      "key: 'value' on each line; a file in Synod's own format goes to --config",
    );
  }
}

/** Throws `SettingError` if a store is named after the whole rest of the entry's line, such as `Null`, or a value and its comment. */
function refuseLiteralStore({ line, value }: YamlEntry, text: string, path: string): void {
  const [, key, literal = ""] = /^(name|data-dir): +(.*\S)/.exec(text.split("\n")[line - 1] ?? "") ?? [];
  const isLiteral = "text" in value && value.text === literal && !NULL.test(literal);
  const store = key === "name" ? `${literal}.etcd` : literal;
  if (key !== undefined && !isLiteral && hasData(store)) {
    throw new SettingError(
      `${path} ${line}: '${store}' holds a store, but as YAML this line means another`,
      `${key}: ${JSON.stringify(literal)}`,
    );
  }
}

/** The line end after a block scalar is no part of a setting. */
function fileEntry({ keys, line, value }: YamlEntry): FileEntry {
  const key = keys.join(".");
  // A common name may have a comma, or be empty.
  if (!("isPlain" in value) && /^client-transport-security\.allowed-cn$/i.test(key)) {
    return { key, line, text: value.map(({ text }) => `"${text.replaceAll('"', '""')}"`).join(), isPlain: false };
  }
  const texts = [value].flat().map(({ text, isPlain }) => (isPlain && NULL.test(text) ? "" : text.replace(/\n$/, "")));
  return { key, line, text: texts.filter((text) => text !== "").join(","), isPlain: "isPlain" in value && value.isPlain };
}
