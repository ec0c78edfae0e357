/** Splits a line of the prompt or of a transaction into words. A quote counts only at the start of a word, so `{"a":1}` keeps its own. */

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

/** The offset after the quote that closes the one at `from`. A regular expression would overflow the stack on a long string. */
export function quoteEnd(text: string, from: number): number | undefined {
  const quote = text.charAt(from);
  for (let at = text.indexOf(quote, from + 1); at >= 0; at = text.indexOf(quote, at + 1)) {
    let backslashes = 0;
    while (quote === '"' && text[at - 1 - backslashes] === "\\") {
      backslashes++;
    }
    if (backslashes % 2 === 0) {
      return at + 1;
    }
  }
  return undefined;
}
