/** Splits a line of the prompt or of a transaction into words. A quote counts only at the start of a word, so `{"a":1}` keeps its own. */
import { quoteEnd } from "../../base/quote-end.ts";

/** What differs between the languages. */
export type Dialect = {
  /** The text of a string in double quotes, which are part of the argument. */
  readonly unquote: (literal: string) => string;
  /** Matches, with the flag `y`, the text up to the next separator. */
  readonly bareWord: RegExp;
  /** A `#` that stands alone ends the line. */
  readonly hasComments: boolean;
};

export type ParsedLine = { readonly words: readonly string[] } | { readonly problem: string };

/** Text in single quotes is taken as it stands. Quoted parts that touch form one word, as in `'it'"'"'s'`. */
export function splitWords(line: string, { unquote, bareWord, hasComments }: Dialect): ParsedLine {
  const words: string[] = [];
  for (let at = 0; at < line.length; at++) {
    const from = at;
    let quoted = "";
    while (line[at] === '"' || line[at] === "'") {
      const end = quoteEnd(line, at);
      if (end === undefined) {
        return { problem: `the ${line[at]} at column ${at + 1} is never closed` };
      }
      quoted += line[at] === '"' ? unquote(line.slice(at, end)) : line.slice(at + 1, end - 1);
      at = end;
    }
    bareWord.lastIndex = at;
    const bare = bareWord.exec(line)?.[0] ?? "";
    if (at > from && bare !== "") {
      return { problem: `text follows the closing ${line[at - 1]} at column ${at}; put quotes around the whole word` };
    }
    if (hasComments && bare === "#") {
      break;
    }
    at += bare.length;
    if (at > from) {
      words.push(quoted + bare);
    }
  }
  return { words };
}
