/** Makes JSON of the values of a YAML file. It must never guess a type. Import this file dynamically, as `yaml.ts`. */
import { readYamlTrees, YamlError, type YamlTree } from "../../terminal/input/yaml.ts";
import { isJson } from "./json-text.ts";

const NULL = /^(|~|null|Null|NULL)$/;
const BOOLEAN = /^(true|True|TRUE|false|False|FALSE)$/;
/** Booleans in YAML 1.1, and text in 1.2. As text, `paused: no` would count as true. */
const OLD_BOOLEAN = /^(yes|no|on|off)$/i;
/** What some version of YAML takes for a number, such as 010, 0x1F, 1_000, +1, .5 and .inf. */
const NUMBER = /^[-+]?(0[box][\da-f_]+|(\d[\d_]*(\.[\d_]*)?|\.\d[\d_]*)(e[-+]?\d+)?|\.inf|\.nan)$/i;
/** A number in YAML 1.2, and text in 1.1. Short commit hashes can look like this. */
const HASH = /^(0|[1-9]\d*)e\d+$/;

/** Each top-level key with its value as JSON, in order. Two documents may have the same key. Throws `YamlError`. */
export function readYamlAsJson(text: string): ReadonlyArray<{ readonly key: string; readonly value: string; readonly line: number }> {
  return readYamlTrees(text).map(({ key, value, line }) => ({ key, value: jsonOf(value), line }));
}

/** The reader has bounded the depth of the tree, and so this recursion. */
function jsonOf(tree: YamlTree): string {
  if (tree.kind === "scalar") {
    return tree.isPlain ? jsonOfPlain(tree.text, tree.line) : JSON.stringify(tree.text);
  }
  if (tree.kind === "list") {
    return `[${tree.items.map(jsonOf).join()}]`;
  }
  return `{${tree.fields.map(({ key, value }) => `${JSON.stringify(key)}:${jsonOf(value)}`).join()}}`;
}

/** A scalar without quotes has its type from its spelling. */
function jsonOfPlain(text: string, line: number): string {
  if (NULL.test(text)) {
    return "null";
  }
  if (BOOLEAN.test(text)) {
    return text.toLowerCase();
  }
  if (OLD_BOOLEAN.test(text)) {
    throw new YamlError(`'${text}' may be a boolean or text; expected true, false or "${text}"`, line);
  }
  if (!NUMBER.test(text)) {
    return JSON.stringify(text);
  }
  if (HASH.test(text)) {
    throw new YamlError(`'${text}' may be a number or a hash; expected ${text.replace("e", "e+")} or "${text}"`, line);
  }
  if (!isJson(text)) {
    throw new YamlError(`'${text}' is not a number in JSON; expected one such as 10 or 0.5, or "${text}"`, line);
  }
  return text;
}
