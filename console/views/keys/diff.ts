/**
 * How two texts differ, line by line. The work and the answer are bounded, since values may have a megabyte: what differs in very many places is
 * shown as replaced, long stretches of equal lines are left out, and long lines keep only the surroundings of their differences.
 */
import { diffArrays } from "diff";

export type DiffLine = {
  readonly kind: "same" | "added" | "removed" | "skipped";
  /** For a skipped stretch, the number of lines in it. */
  readonly text: string;
};

/** Lines or characters in a row that both texts have, or only one of them. */
type Stretch = { readonly kind: "same" | "added" | "removed"; readonly items: readonly string[] };

/** Equal lines shown beside a difference. */
const CONTEXT = 3;
/** With more added and removed items than this, only the common start and end count as equal. The work grows with its square. */
const EDITS_MAX = 1000;
/** Lines of one difference that are shown. */
const STRETCH_MAX = 200;
const LINE_CHARACTERS_MAX = 400;
/** Equal characters shown beside a difference in a long line. */
const CONTEXT_CHARACTERS = 60;
/** The time for comparing two texts. After it, too, only the common start and end count as equal. */
const COMPARE_MS_MAX = 500;
/** A summary has this many removed lines, and as many added ones. */
const BRIEF_LINES = 3;

export function diffLines(before: string, after: string): readonly DiffLine[] {
  const endsAt = performance.now() + COMPARE_MS_MAX;
  const stretches = stretchesOf(linesOf(before), linesOf(after), endsAt);
  return withLongLinesCut(stretches.flatMap(shortened), endsAt);
}

/** The first removed and the first added lines of a difference, in its order, without the indentation that they all have. */
export function inBrief(lines: readonly DiffLine[]): { readonly first: readonly DiffLine[]; readonly hasMore: boolean } {
  const changed = lines.filter(({ kind }) => kind === "removed" || kind === "added");
  const counts = { removed: 0, added: 0, same: 0, skipped: 0 };
  const first = changed.filter(({ kind }) => counts[kind]++ < BRIEF_LINES);
  const indent = Math.min(...first.map(({ text }) => Math.max(0, text.search(/[^ ]/))));
  return { first: first.map(({ kind, text }) => ({ kind, text: text.slice(indent) })), hasMore: first.length < changed.length };
}

/** An empty text has no line. */
function linesOf(text: string): readonly string[] {
  return text === "" ? [] : text.split("\n");
}

function stretchesOf(a: readonly string[], b: readonly string[], endsAt: number): readonly Stretch[] {
  const [begin, end] = commonEndsOf(a, b);
  const [old, fresh] = [a.slice(begin, a.length - end), b.slice(begin, b.length - end)];
  const changes = diffArrays(old, fresh, { maxEditLength: EDITS_MAX, timeout: endsAt - performance.now() });
  const middle = changes?.map(
    ({ value, added, removed }): Stretch => ({ kind: added ? "added" : removed ? "removed" : "same", items: value }),
  );
  const all: readonly Stretch[] = [
    { kind: "same", items: a.slice(0, begin) },
    ...(middle ?? [
      { kind: "removed", items: old },
      { kind: "added", items: fresh },
    ]),
    { kind: "same", items: a.slice(a.length - end) },
  ];
  return all.filter(({ items }) => items.length > 0);
}

/** Leaves out what says nothing new: all but CONTEXT equal lines beside a difference, and the end of very long differences. */
function shortened({ kind, items }: Stretch, at: number, all: readonly Stretch[]): readonly DiffLine[] {
  const lines = items.map((text): DiffLine => ({ kind, text }));
  const head = kind !== "same" ? STRETCH_MAX : at > 0 ? CONTEXT : 0;
  const tail = kind === "same" && at < all.length - 1 ? CONTEXT : 0;
  const skipped = lines.length - head - tail;
  return skipped > 1 ? lines.toSpliced(head, skipped, { kind: "skipped", text: String(skipped) }) : lines;
}

/** The nth added line of a difference is compared with its nth removed one. */
function withLongLinesCut(lines: readonly DiffLine[], endsAt: number): readonly DiffLine[] {
  const texts = lines.map(({ text }) => endsOf(text, LINE_CHARACTERS_MAX / 2));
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
  const stretches = stretchesOf([...a], [...b], endsAt);
  const without = (other: Stretch["kind"]): string =>
    stretches
      .filter(({ kind }) => kind !== other)
      .map(({ kind, items }) => endsOf(items.join(""), kind === "same" ? CONTEXT_CHARACTERS : LINE_CHARACTERS_MAX / 2))
      .join("");
  return [without("added"), without("removed")];
}

/** The start and the end of a text, each `length` long, but without half a character. */
function endsOf(text: string, length: number): string {
  return text.length <= 2 * length ? text : `${text.slice(0, length)} … ${text.slice(-length)}`.replace(/\p{Cs}/gu, "");
}

/** How many items two sequences share at their start, and how many more at their end. */
function commonEndsOf(a: readonly string[], b: readonly string[]): readonly [number, number] {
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
