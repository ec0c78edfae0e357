/**
 * How two texts differ, line by line. The work and the answer are bounded, since values may have a megabyte: what differs in very many places is
 * shown as replaced, long stretches of equal lines are left out, and long lines keep only the surroundings of their differences.
 */
import { type Change, diffArrays, diffChars } from "diff";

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
/** Equal characters shown beside a difference in a long line. */
const CONTEXT_CHARACTERS = 60;
/** The time for comparing all long lines of two texts. After it, only a line's common start and end count as equal. */
const LINES_MS_MAX = 200;

export function diffLines(before: string, after: string): readonly DiffLine[] {
  if (before === after) {
    return shortened(linesOf(before).map((text) => ({ kind: "same", text })));
  }
  const a = linesOf(before);
  const b = linesOf(after);
  const [begin, end] = commonEndsOf(a, b);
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
  return withLongLinesCut(shown);
}

/** The nth added line of a difference is compared with its nth removed one. */
function withLongLinesCut(lines: readonly DiffLine[]): readonly DiffLine[] {
  const texts = lines.map(({ text }) => (text.length > LINE_CHARACTERS_MAX ? endsOf(text, LINE_CHARACTERS_MAX / 2) : text));
  const endsAt = performance.now() + LINES_MS_MAX;
  let removed: Array<{ readonly at: number; readonly text: string }> = [];
  for (const [at, { kind, text }] of lines.entries()) {
    const partner = kind === "added" ? removed.shift() : undefined;
    if (kind === "removed") {
      removed.push({ at, text });
    } else if (kind === "same") {
      removed = [];
    } else if (partner !== undefined && Math.max(text.length, partner.text.length) > LINE_CHARACTERS_MAX) {
      [texts[partner.at], texts[at]] = aroundDifferences(partner.text, text, endsAt);
    }
  }
  return lines.map(({ kind }, at) => ({ kind, text: texts[at] ?? "" }));
}

/** Two lines without most of what they share. Every place where they differ is kept, such as my change and somebody else's. */
function aroundDifferences(a: string, b: string, endsAt: number): readonly [string, string] {
  const [begin, end] = commonEndsOf(a, b);
  const [middleA, middleB] = [a.slice(begin, a.length - end), b.slice(begin, b.length - end)];
  const timeout = endsAt - performance.now();
  const changes = (timeout > 0 ? diffChars(middleA, middleB, { timeout, maxEditLength: EDITS_MAX }) : undefined) ?? [
    { value: middleA, removed: true, added: false },
    { value: middleB, removed: false, added: true },
  ];
  const same = (value: string): Omit<Change, "count"> => ({ value, removed: false, added: false });
  const parts = [same(a.slice(0, begin)), ...changes, same(a.slice(a.length - end))];
  const without = (other: "added" | "removed"): string =>
    parts
      .filter((part) => !part[other])
      .map(({ value, added, removed }) => endsOf(value, added || removed ? LINE_CHARACTERS_MAX / 2 : CONTEXT_CHARACTERS))
      .join("");
  return [without("added"), without("removed")];
}

/** The start and the end of a text, each `length` long. */
function endsOf(text: string, length: number): string {
  return text.length <= 2 * length ? text : `${text.slice(0, length)} … ${text.slice(-length)}`;
}

/** How many items two sequences share at their start, and how many more at their end. */
function commonEndsOf(a: ArrayLike<string>, b: ArrayLike<string>): readonly [number, number] {
  let begin = 0;
  while (begin < a.length && begin < b.length && a[begin] === b[begin]) {
    begin++;
  }
  let end = 0;
  while (end < a.length - begin && end < b.length - begin && a[a.length - 1 - end] === b[b.length - 1 - end]) {
    end++;
  }
  return [begin, end];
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
