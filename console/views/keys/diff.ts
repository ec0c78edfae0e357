/**
 * How two texts differ, line by line. The work and the answer are bounded, since values may have a megabyte: what differs in very many places is
 * shown as replaced, long stretches of equal lines are left out, and long lines are cut around the difference.
 */

export type DiffLine = {
  readonly kind: "same" | "added" | "removed" | "skipped";
  /** For a skipped stretch, the number of lines in it. */
  readonly text: string;
};

/** Equal lines shown beside a difference. */
const CONTEXT = 3;
/** Limit on the product of both line counts, after removing the common start and end. Above it, common lines are not searched for. */
const PAIRS_MAX = 1_000_000;
/** Lines of one difference that are shown. */
const STRETCH_MAX = 200;
const LINE_CHARACTERS_MAX = 400;

export function diffLines(before: string, after: string): readonly DiffLine[] {
  if (before === after) {
    return shortened(linesOf(before).map((text) => ({ kind: "same", text })));
  }
  const a = linesOf(before);
  const b = linesOf(after);
  let begin = 0;
  while (begin < a.length && begin < b.length && a[begin] === b[begin]) {
    begin++;
  }
  let end = 0;
  while (end < a.length - begin && end < b.length - begin && a[a.length - 1 - end] === b[b.length - 1 - end]) {
    end++;
  }
  const same = (lines: readonly string[]): DiffLine[] => lines.map((text) => ({ kind: "same", text }));
  return shortened([
    ...same(a.slice(0, begin)),
    ...middle(a.slice(begin, a.length - end), b.slice(begin, b.length - end)),
    ...same(a.slice(a.length - end)),
  ]);
}

/** An empty text has no line. */
function linesOf(text: string): readonly string[] {
  return text === "" ? [] : text.split("\n");
}

/** The longest common subsequence, by the table of its lengths. */
function middle(a: readonly string[], b: readonly string[]): readonly DiffLine[] {
  const width = b.length + 1;
  if (a.length * b.length > PAIRS_MAX) {
    return [...a.map((text) => ({ kind: "removed", text }) as const), ...b.map((text) => ({ kind: "added", text }) as const)];
  }
  const common = new Uint32Array((a.length + 1) * width);
  const at = (i: number, j: number): number => common[i * width + j] as number;
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      common[i * width + j] = a[i] === b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
    }
  }
  const lines: DiffLine[] = [];
  let [i, j] = [0, 0];
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && a[i] === b[j]) {
      lines.push({ kind: "same", text: a[i] as string });
      i++;
      j++;
    } else if (i < a.length && (j === b.length || at(i + 1, j) >= at(i, j + 1))) {
      lines.push({ kind: "removed", text: a[i++] as string });
    } else {
      lines.push({ kind: "added", text: b[j++] as string });
    }
  }
  return lines;
}

/** Leaves out what says nothing new: all but CONTEXT equal lines beside a difference, and the end of very long differences. */
function shortened(lines: readonly DiffLine[]): readonly DiffLine[] {
  const shown: DiffLine[] = [];
  for (let from = 0; from < lines.length; ) {
    const { kind } = lines[from] as DiffLine;
    let end = from + 1;
    while (lines[end]?.kind === kind) {
      end++;
    }
    const isSame = kind === "same";
    const head = isSame ? (from === 0 ? 0 : CONTEXT) : STRETCH_MAX;
    const tail = isSame && end < lines.length ? CONTEXT : 0;
    const skipped = end - from - head - tail;
    if (skipped > 1) {
      const skip: DiffLine = { kind: "skipped", text: String(skipped) };
      shown.push(...lines.slice(from, from + head), skip, ...lines.slice(end - tail, end));
    } else {
      shown.push(...lines.slice(from, end));
    }
    from = end;
  }
  return shown.map((line, index) => cut(line, partnerOf(shown, index)));
}

/** The line that a removed or an added one is best compared with. */
function partnerOf(lines: readonly DiffLine[], index: number): string {
  const { kind } = lines[index] as DiffLine;
  const partner = kind === "removed" ? lines[index + 1] : lines[index - 1];
  const isPair = (kind === "removed" && partner?.kind === "added") || (kind === "added" && partner?.kind === "removed");
  return isPair ? (partner?.text ?? "") : "";
}

/** A long line keeps its place of the first difference from `partner`. */
function cut(line: DiffLine, partner: string): DiffLine {
  const { kind, text } = line;
  if (text.length <= LINE_CHARACTERS_MAX) {
    return line;
  }
  let at = 0;
  while (at < partner.length && text[at] === partner[at]) {
    at++;
  }
  const from = Math.max(0, Math.min(at - LINE_CHARACTERS_MAX / 4, text.length - LINE_CHARACTERS_MAX));
  const end = from + LINE_CHARACTERS_MAX;
  return { kind, text: `${from > 0 ? "…" : ""}${text.slice(from, end)}${end < text.length ? "…" : ""}` };
}

const FIELD = /^\s*"([^"]+)": (.*?),?$/;
const BRIEF_CHARACTERS_MAX = 200;

/** A difference in one line: `timeoutMs 2500 → 1500, giftCards true`. */
export function inBrief(lines: readonly DiffLine[]): string {
  const fieldOf = ({ text }: DiffLine): { readonly name: string; readonly value: string } => {
    const [, name = "", value = text] = FIELD.exec(text) ?? [];
    return { name, value };
  };
  const removed = lines.filter(({ kind }) => kind === "removed").map(fieldOf);
  const added = lines.filter(({ kind }) => kind === "added").map(fieldOf);
  const changes = added.map(({ name, value }) => {
    const old = removed.find((one) => one.name === name);
    return `${name === "" ? "" : `${name} `}${old === undefined ? `+ ${value}` : `${old.value} → ${value}`}`;
  });
  const gone = removed.filter(({ name }) => !added.some((one) => one.name === name)).map(({ name, value }) => `− ${name || value}`);
  const text = [...changes, ...gone].join(", ");
  return text.length > BRIEF_CHARACTERS_MAX ? `${text.slice(0, BRIEF_CHARACTERS_MAX)}…` : text;
}
