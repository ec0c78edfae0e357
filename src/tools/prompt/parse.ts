/** A line typed at the prompt, split into words. Quotes hold spaces together. It must never know a command. */
import { type ParsedLine, splitWords } from "../../terminal/input/words.ts";

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", t: "\t", r: "\r", "\\": "\\", '"': '"', "'": "'" };

/**
 * A `#` that stands alone begins a comment. In double quotes `\"`, `\'`, `\\`, `\n`, `\t` and `\r` are escapes. Any other backslash is a
 * plain character: paths and patterns are typed often, escapes are not.
 */
export function parseLine(line: string): ParsedLine {
  const unquote = (literal: string): string => literal.slice(1, -1).replace(/\\(.)/g, (whole, letter: string) => ESCAPES[letter] ?? whole);
  return splitWords(line, { unquote, bareWord: /\S*/y, hasComments: true });
}

/** `word` so that `parseLine` reads it as one word again. */
export function quoteWord(word: string): string {
  if (word !== "#" && /^[^\s'"]+$/.test(word)) {
    return word;
  }
  if (!/['\r\n\t]/.test(word)) {
    return `'${word}'`;
  }
  const escaped = word.replace(/[\\"]/g, "\\$&").replaceAll("\n", "\\n").replaceAll("\t", "\\t").replaceAll("\r", "\\r");
  return `"${escaped}"`;
}
