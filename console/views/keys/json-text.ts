/**
 * JSON in lines, for people. It must never change a value: numbers keep all their digits, and names that occur twice stay, so the text is laid
 * out piece by piece and not made anew.
 */

const PIECES = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g;
const INDENT = "  ";
/** A list without lists or objects in it takes one line up to this. */
const LINE_CHARACTERS = 72;

/** `text` in lines; undefined where it is neither an object nor a list. */
export function linesOfJson(text: string): string | undefined {
  if (!/^\s*[[{]/.test(text) || !isJson(text)) {
    return undefined;
  }
  const pieces = text.match(PIECES) ?? [];
  const out: string[] = [];
  let depth = 0;
  const newLine = (): void => void out.push("\n", INDENT.repeat(depth));
  for (let at = 0; at < pieces.length; at++) {
    const piece = pieces[at] as string;
    if (piece === "{" || piece === "[") {
      const short = shortList(pieces, at);
      if (short !== undefined) {
        out.push(short.text);
        at = short.last;
      } else {
        out.push(piece);
        depth++;
        newLine();
      }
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

/** The list that begins at `from` in one line, where it is short and plain; of objects only the empty one. */
function shortList(pieces: readonly string[], from: number): { readonly text: string; readonly last: number } | undefined {
  const opening = pieces[from];
  if (opening === "{") {
    return pieces[from + 1] === "}" ? { text: "{}", last: from + 1 } : undefined;
  }
  let text = "[";
  for (let at = from + 1; text.length < LINE_CHARACTERS; at++) {
    const piece = pieces[at];
    if (piece === undefined || piece === "{" || piece === "[") {
      return undefined;
    }
    text += piece === "," ? ", " : piece;
    if (piece === "]") {
      return { text, last: at };
    }
  }
  return undefined;
}
