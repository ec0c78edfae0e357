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
