/** One row of the tree or of a search. */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { contains } from "../../parts/contains.ts";
import { countText, sizeText } from "../../parts/format.ts";
import { type KeyName, textOf } from "../../parts/key-name.ts";
import { fragmentOf } from "../../shell/route.ts";
import type { Row } from "./tree.ts";

const INDENT_PX = 16;
/** Deeper rows are not indented further, so that their names stay in view. */
const INDENTS_MAX = 8;

type Props = {
  readonly row: Row;
  readonly index: number;
  readonly isActive: boolean;
  readonly isSelected: boolean;
  /** What is left of the key's lease. */
  readonly seconds: number | undefined;
  /** A text that is marked in the name. */
  readonly marked: string;
  readonly onClick: () => void;
};

export function RowLine({ row, index, isActive, isSelected, seconds, marked, onClick }: Props): JSX.Element {
  const place = { id: `row-${index}`, class: isActive ? "active" : "", "aria-rowindex": index + 2, "aria-level": row.depth + 1, onClick };
  const indent = { paddingLeft: `${Math.min(row.depth, INDENTS_MAX) * INDENT_PX}px` };
  if (row.kind !== "entry") {
    return (
      <tr {...place}>
        <td style={indent}>
          <span class={row.kind === "more" ? "rest soft" : "rest blue"}>{row.kind === "more" ? "Loading …" : "Show from the start"}</span>
        </td>
        <td class="number" />
        <td class="number" />
      </tr>
    );
  }
  const { name, folder, revision, sizeBytes, isDeleted } = row.entry;
  const label = name.slice(row.prefix.length) as KeyName;
  return (
    <tr {...place} aria-selected={isSelected} aria-expanded={folder === undefined ? undefined : row.isOpen}>
      <td style={indent}>
        <span class="name">
          <span class="turn" aria-hidden="true">
            {folder === undefined ? "" : row.isOpen ? "▾" : "▸"}
          </span>
          <span class={isDeleted ? "label gone" : "label"} title={textOf(name)}>
            <Label text={label === "" ? "(the prefix itself)" : textOf(label)} marked={marked} />
          </span>
          {folder !== undefined && <span class="aside soft">{`${countText(folder.keys)}${folder.atLeast ? "+" : ""}`}</span>}
          {isDeleted && <span class="aside soft">deleted</span>}
          {seconds !== undefined && <span class="aside soft">{`${countText(seconds)} s left`}</span>}
          {folder !== undefined && isActive && (
            <a class="aside" href={fragmentOf("keys", textOf(name))} onClick={(event) => event.stopPropagation()}>
              Details
            </a>
          )}
        </span>
      </td>
      <td class="number">{countText(revision)}</td>
      <td class="number">{sizeText(sizeBytes)}</td>
    </tr>
  );
}

const RIGHT_TO_LEFT = /[\p{Script=Arabic}\p{Script=Hebrew}]/u;
/** What is never cut apart: an escape, or a letter with its accents. */
const LETTER = /\\(?:x..|u.{4}|U.{8}|\\)|.\p{M}*/gu;

/** Names differ at either end, so the parts before, in and behind the match each give way in their middle. keys.css shrinks them. */
function Label({ text, marked }: { readonly text: string; readonly marked: string }): JSX.Element {
  const [before, match, behind] = useMemo(() => splitAt(text.match(LETTER) ?? [], marked), [text, marked]);
  const isCut = !RIGHT_TO_LEFT.test(text); // its parts would swap places
  const part = isCut ? halvesOf : (letters: readonly string[]) => letters.join("");
  return (
    <span class={isCut ? "parts" : "head"}>
      {part(before)}
      {match.length > 0 && <mark>{part(match)}</mark>}
      {part(behind)}
    </span>
  );
}

function halvesOf(letters: readonly string[]): JSX.Element | null {
  const half = Math.ceil(letters.length / 2);
  return half === 0 ? null : (
    <span class="label">
      <span class="head">{letters.slice(0, half).join("")}</span>
      <span class="tail">{letters.slice(half).join("")}</span>
    </span>
  );
}

/** The letters before, in and behind the first match. A search tells only whether there is one, so its ends are found by bisection. */
function splitAt(letters: readonly string[], marked: string): readonly [string[], string[], string[]] {
  const has = (from: number, end: number): boolean => marked === "" || contains(letters.slice(from, end).join(""), marked);
  const end = leastOf(letters.length, (length) => has(0, length));
  const from = end - leastOf(end, (length) => has(end - length, end));
  return [letters.slice(0, from), letters.slice(from, end), letters.slice(end)];
}

function leastOf(max: number, isEnough: (length: number) => boolean): number {
  let [low, high] = [0, max];
  while (low < high) {
    const middle = (low + high) >> 1;
    [low, high] = isEnough(middle) ? [low, middle] : [middle + 1, high];
  }
  return low;
}
