/**
 * How two texts differ, line by line. The work and the answer are bounded, since values may have a megabyte: what differs in very many places is
 * shown as replaced, long stretches of equal lines are left out, and long lines are cut around the difference.
 */
import { diffArrays } from "diff";

export type DiffLine = {
  readonly kind: "same" | "added" | "removed" | "skipped";
  /** For a skipped stretch, the number of lines in it. */
  readonly text: string;
};

/** Equal lines shown beside a difference. */
const CONTEXT = 3;
/** With more added and removed lines than this, only the common start and end count as equal. The work grows with its square. */
const EDITS_MAX = 1000;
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

function middle(a: string[], b: string[]): readonly DiffLine[] {
  const changes = diffArrays(a, b, { maxEditLength: EDITS_MAX }) ?? [
    { value: a, removed: true, added: false },
    { value: b, removed: false, added: true },
  ];
  return changes.flatMap(({ value, added, removed }) =>
    value.map((text): DiffLine => ({ kind: added ? "added" : removed ? "removed" : "same", text })),
  );
}

/** Leaves out what says nothing new: all but CONTEXT equal lines beside a difference, and the end of very long differences. */
function shortened(lines: readonly DiffLine[]): readonly DiffLine[] {
  const shown: DiffLine[] = [];
  for (let from = 0; from < lines.length;) {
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
