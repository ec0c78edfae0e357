/** Whoever has only the package `synod` can type each command that docs/operate or printed advice names. */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { allFlags } from "../../../src/tools/frame/command.ts";
import { findCommand, leadingFlags, syntaxOf } from "../../../src/tools/frame/parse.ts";
import { SYNOD } from "../../../src/tools/programs/program.ts";
import { readTexts, type Text } from "./texts.ts";

/** The words after `synod`, up to a character that ends a command. For helm and kubectl, `synod` is the name of a release or an object. */
const COMMAND = /(?<![\w./=:-]|(?:helm|kubectl) [\w ]+)synod ((?:[a-z]|--?[a-z])[\w ./:=-]*)/g;
const CODE = /```(?:sh)?\n.*?```|`[^`]+`/gs;
const COMMENT = /\/\*.*?\*\/|(?<=^|\s)\/\/ .*?$/gms;
/** The labels of derived keys, and the first line of a data directory's format file. */
const NO_COMMAND = /^(secret|key|jwt key|web page|spare token|data directory)\b/;

const texts = readTexts();
const pages = texts
  .filter(({ path }) => path.startsWith("docs/operate/"))
  .map(({ path, text }) => ({ path, text: (text.match(CODE) ?? []).join("\n").replaceAll(/ \\\n +/g, " ") }));
const sources = texts
  .filter(({ path }) => /^(src|console)\/.*\.tsx?$/.test(path) && !/\.test\.|\/(testing|gen)\//.test(path))
  .map(({ path, text }) => ({ path, text: text.replaceAll(COMMENT, "") }));

/** What `synod` does not know of a line; undefined if it has the command and its flags. */
function unknownIn(line: string): string | undefined {
  const words = line
    .replace(/[.:]( .*)?$| -- .*/, "")
    .trim()
    .split(/ +/);
  try {
    const { target } = findCommand(SYNOD, words);
    const known = syntaxOf("run" in target ? allFlags(SYNOD, target) : leadingFlags(SYNOD)).map(({ name }) => `--${name}`);
    return words.find((word) => /^--[a-z]/.test(word) && !known.includes(word.split("=")[0] ?? ""));
  } catch (error) {
    return String(error);
  }
}

function commandsIn(some: readonly Text[]): ReadonlyArray<{ readonly path: string; readonly line: string }> {
  return some
    .flatMap(({ path, text }) => [...text.matchAll(COMMAND)].map(([, line = ""]) => ({ path, line })))
    .filter(({ line }) => !NO_COMMAND.test(line));
}

test("each command of synod in docs/operate and in advice exists, with its flags", () => {
  for (const commands of [commandsIn(pages), commandsIn(sources)]) {
    ok(commands.length > 50, `${commands.length} found`);
    deepEqual(
      commands.flatMap(({ path, line }) => (unknownIn(line) === undefined ? [] : `${path}: synod ${line}: ${unknownIn(line)}`)),
      [],
    );
  }
  ok(unknownIn("member move 3") && unknownIn("status --all"));
});

test("a command of synodctl is named only together with its package", () => {
  const naming = [...pages, ...sources].flatMap(({ path, text }) =>
    text.split("\n").flatMap((line) => (/synodctl [a-z$-]/.test(line) && !line.includes("synod-client") ? `${path}: ${line}` : [])),
  );
  deepEqual(naming, []);
});
