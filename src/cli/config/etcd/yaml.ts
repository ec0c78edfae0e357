/**
 * Reads the part of YAML that etcd's configuration files use: keys with a scalar or a list, in at most one level of sections.
 * It must never guess: any other line is an error.
 */
import { SettingError } from "../../../main/config/raw-settings.js";

/** A key, as `section.key` within a section. The items of a list are joined by commas, as in a flag. */
export type YamlEntry = { readonly key: string; readonly text: string; readonly line: number };

const QUOTED_OR_COMMENT = /('[^'\n]*'|"[^"\n]*")|(?<=^|\s)#.*/gm;
/** After the key comes a list in brackets, a list with dashes, or the rest of the line. */
const ENTRY = /^( *)([\w-]+):(?=\s|$) *(?:\[((?:'[^']*'|"[^"]*"|[^\]'"])*)\] *$|((?:\s*\n *- .*)+)|(.*))|^(?!--- *$).*\S/gm;
/** Leaves out escapes, anchors, tags, blocks and maps in braces. */
const SCALAR = /^(?:~|null|'([^']*)'|"([^"\\]*)"|([^'"&*!|>{[].*)?)$/;

/** Throws `SettingError`, which names `path` and the line. */
export function parseYaml(yaml: string, path: string): readonly YamlEntry[] {
  const text = yaml.replaceAll("\r", "").replace(QUOTED_OR_COMMENT, "$1");
  const entries: YamlEntry[] = [];
  let section = "";
  for (const match of text.matchAll(ENTRY)) {
    const [, indent, key, inBrackets, withDashes, single = ""] = match;
    const line = text.slice(0, match.index).split("\n").length;
    const items = (inBrackets?.split(",") ?? withDashes?.split(/\n *- /) ?? [single]).map(scalarOf);
    if (key === undefined || items.includes(undefined)) {
      throw new SettingError(`${path} ${line}: Synod does not read this form of YAML`, "key: 'value' on one line");
    }
    section = indent === "" ? key : section;
    entries.push({ key: indent === "" ? key : `${section}.${key}`, text: items.filter((item) => item !== "").join(","), line });
  }
  return entries;
}

function scalarOf(text: string): string | undefined {
  return SCALAR.exec(text.trim())?.slice(1).join("");
}
