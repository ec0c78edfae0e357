/**
 * etcd's file as version 0.1.0 read it: keys with a scalar or a list, in at most one level of sections. It finds the store of a server that
 * started with this reading, so it must never be corrected.
 */
import { lineFinder } from "../../../../terminal/input/decode.js";
import { SettingError } from "../../raw-settings.js";
import { etcdFile, type FileEntry, type Given, isAllKnown } from "./given.js";

const QUOTED_OR_COMMENT = /('[^'\n]*'|"[^"\n]*")|(?<=^|\s)#.*/gm;
/** After the key comes a list in brackets, a list with dashes, or the rest of the line. */
const ENTRY = /^( *)([\w-]+):(?=\s|$) *(?:\[((?:'[^']*'|"[^"]*"|[^\]'"])*)\] *$|((?:\s*\n *- .*)+)|(.*))|^(?!--- *$).*\S/gm;
/** Leaves out escapes, anchors, tags, blocks and maps in braces. */
const SCALAR = /^(?:~|null|'([^']*)'|"([^"\\]*)"|([^'"&*!|>{[].*)?)$/;

/** Throws `SettingError`, as that version did for an unknown key too. */
export function readFormerFile(yaml: string, path: string, warn: (sentence: string) => void): Given {
  const given = etcdFile(parseFormerYaml(yaml, path), path, warn);
  if (!isAllKnown(given)) {
    throw new SettingError(`${path} has a key that is not a setting of etcd`);
  }
  return given;
}

function parseFormerYaml(yaml: string, path: string): readonly FileEntry[] {
  const text = yaml.replaceAll("\r", "").replace(QUOTED_OR_COMMENT, "$1");
  const lineAt = lineFinder(text);
  const entries: FileEntry[] = [];
  let section = "";
  for (const match of text.matchAll(ENTRY)) {
    const [, indent, key, inBrackets, withDashes, single = ""] = match;
    const line = lineAt(match.index);
    const items = (inBrackets?.split(",") ?? withDashes?.split(/\n *- /) ?? [single]).map(scalarOf);
    if (key === undefined || items.includes(undefined)) {
      throw new SettingError(`${path} ${line}: Synod does not read this form of YAML`, "key: 'value' on one line");
    }
    section = indent === "" ? key : section;
    entries.push({
      key: indent === "" ? key : `${section}.${key}`,
      text: items.filter((item) => item !== "").join(","),
      line,
      isPlain: false,
    });
  }
  return entries;
}

function scalarOf(text: string): string | undefined {
  return SCALAR.exec(text.trim())?.slice(1).join("");
}
