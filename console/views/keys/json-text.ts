/**
 * JSON in lines, for people. It must never change a value: numbers keep all their digits, and names that occur twice stay, so the text is laid
 * out piece by piece and not made anew.
 */

/** A string, an empty object or list, a sign, or another value. */
const PIECES = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;
const INDENT = "  ";
/** Without a limit, the lines of deep JSON would take the square of its size. */
const INDENTS_MAX = 32;

/** `text` in lines; undefined where it is neither an object nor a list. */
export function linesOfJson(text: string): string | undefined {
  if (!/^\s*[[{]/.test(text) || !isJson(text)) {
    return undefined;
  }
  const out: string[] = [];
  let depth = 0;
  const newLine = (): void => void out.push("\n", INDENT.repeat(Math.min(depth, INDENTS_MAX)));
  for (const [piece] of text.matchAll(PIECES)) {
    if (piece === "{" || piece === "[") {
      out.push(piece);
      depth++;
      newLine();
    } else if (piece === "}" || piece === "]") {
      depth--;
      newLine();
      out.push(piece);
    } else {
      out.push(piece === ":" ? ": " : piece);
      if (piece === ",") {
        newLine();
      }
    }
  }
  return out.join("");
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
