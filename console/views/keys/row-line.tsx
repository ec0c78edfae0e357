/** One row of the tree or of a search. */
import type { JSX } from "preact";
import { countText, sizeText } from "../../parts/format.ts";
import { type KeyName, textOf } from "../../parts/key-name.ts";
import { fragmentOf } from "../../shell/route.ts";
import type { Row } from "./tree.ts";

const INDENT_PX = 16;
/** Deeper rows are not indented further, so that their names stay in view. */
const INDENTS_MAX = 8;
/** A change is marked for this long. */
const NEWS_MS = 4000;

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
  const { name, folder, revision, sizeBytes, isDeleted, changedMs } = row.entry;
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
      <td class={Date.now() - changedMs < NEWS_MS ? "number news" : "number"}>{countText(revision)}</td>
      <td class="number">{sizeText(sizeBytes)}</td>
    </tr>
  );
}

/** A long name gives way in its middle, since names differ at either end. keys.css shrinks its two halves. */
function Label({ text, marked }: { readonly text: string; readonly marked: string }): JSX.Element {
  const half = middleOf(text);
  const markFrom = marked === "" ? -1 : text.toLowerCase().indexOf(marked.toLowerCase());
  const markEnd = markFrom < 0 ? -1 : markFrom + marked.length;
  const part = (from: number, end: number): JSX.Element => {
    const [first, last] = [markFrom, markEnd].map((at) => Math.min(end, Math.max(from, at)));
    return (
      <span>
        {text.slice(from, first)}
        {first !== last && <mark>{text.slice(first, last)}</mark>}
        {text.slice(last, end)}
      </span>
    );
  };
  return (
    <>
      <span class="head">{part(0, half)}</span>
      <span class="tail">{part(half, text.length)}</span>
    </>
  );
}

const RIGHT_TO_LEFT = /[\p{Script=Arabic}\p{Script=Hebrew}]/u;

/** Where a name may be cut: not between a letter and its accents, and not at all if its halves would swap places. */
function middleOf(text: string): number {
  const half = [...text].slice(0, text.length >> 1).join("").length;
  return RIGHT_TO_LEFT.test(text) ? text.length : half + text.slice(half).search(/\P{M}|$/u);
}
