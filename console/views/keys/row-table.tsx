/**
 * Rows of keys and folders, walked by arrows as a tree. There may be a hundred thousand of them, so only those in view are elements of the
 * page: the focus stays on the table, which names the active row.
 */
import type { JSX, TargetedKeyboardEvent } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { countText, sizeText } from "../../parts/format.js";
import { type KeyName, textOf } from "../../parts/key-name.js";
import { isChanged } from "./draft.js";
import type { Drafts } from "./drafts.js";
import type { Row } from "./tree.js";
import { useLeases } from "./use-leases.js";

/** The height of a row, as keys.css has it. */
const ROW_PX = 28;
const INDENT_PX = 16;
/** Rows drawn above and below the view. */
const SPARE_ROWS = 8;
/** A change is marked for this long. */
const NEWS_MS = 4000;

type EntryRow = Extract<Row, { readonly kind: "entry" }>;

export type RowTableProps = {
  readonly label: string;
  readonly rows: readonly Row[];
  /** The key beside the table. */
  readonly selected: KeyName | undefined;
  readonly drafts: Drafts;
  /** A text that is marked in the names. */
  readonly marked: string;
  /** Opens or closes a folder, shows a key. */
  readonly onOpen: (row: EntryRow) => void;
  /** The rows in view, after each change of them. */
  readonly onView: (rows: readonly Row[]) => void;
};

export function RowTable({ label, rows, selected, drafts, marked, onOpen, onView }: RowTableProps): JSX.Element {
  const area = useRef<HTMLDivElement>(null);
  const [place, setPlace] = useState({ top: 0, height: 0 });
  const [active, setActive] = useState(0);
  const at = Math.min(active, Math.max(0, rows.length - 1));
  const first = Math.max(0, Math.floor(place.top / ROW_PX) - SPARE_ROWS);
  const end = Math.min(rows.length, Math.ceil((place.top + place.height) / ROW_PX) + SPARE_ROWS);
  const shown = rows.slice(first, end);
  const remaining = useLeases(shown.map((row) => (row.kind === "entry" ? row.entry.lease : 0n)));

  const measure = (): void => {
    const { scrollTop = 0, clientHeight = 0 } = area.current ?? {};
    setPlace((old) => (old.top === scrollTop && old.height === clientHeight ? old : { top: scrollTop, height: clientHeight }));
  };
  useLayoutEffect(() => {
    measure();
    addEventListener("resize", measure);
    return () => removeEventListener("resize", measure);
  }, []);
  useEffect(() => onView(shown), [rows, first, end]);

  /** Makes another row active, and scrolls it into view. */
  const move = (to: number): void => {
    const next = Math.max(0, Math.min(rows.length - 1, to));
    setActive(next);
    const { current } = area;
    if (current !== null) {
      const room = current.clientHeight - 2 * ROW_PX; // the heading lies above the rows
      current.scrollTop = Math.min(next * ROW_PX, Math.max(current.scrollTop, next * ROW_PX - room));
    }
  };
  const onKeyDown = (event: TargetedKeyboardEvent<HTMLTableElement>): void => {
    const step = stepOf(event.key, { rows, at, page: Math.floor(place.height / ROW_PX) - 2 });
    const row = rows[at];
    if (step === undefined || event.ctrlKey || event.metaKey || event.altKey) {
      return;
    }
    event.preventDefault();
    if (step !== "open") {
      move(step);
    } else if (row?.kind === "entry") {
      onOpen(row);
    }
  };

  return (
    <div class="rows" ref={area} onScroll={measure}>
      <table
        // biome-ignore lint/a11y/noNoninteractiveElementToInteractiveRole: a table that is walked as a tree is a treegrid
        role="treegrid"
        aria-label={label}
        aria-rowcount={rows.length + 1}
        aria-activedescendant={rows.length === 0 ? undefined : `row-${at}`}
        tabIndex={0}
        onKeyDown={onKeyDown}
      >
        <thead>
          <tr>
            <th>Key</th>
            <th class="number">Revision</th>
            <th class="number expires">Expires</th>
            <th class="number size">Size</th>
          </tr>
        </thead>
        <tbody>
          <Space rows={first} />
          {shown.map((row, index) => (
            <RowLine
              key={row.kind === "entry" ? row.entry.name : `${row.prefix} more`}
              row={row}
              index={first + index}
              isActive={first + index === at}
              isSelected={row.kind === "entry" && row.entry.folder === undefined && row.entry.name === selected}
              seconds={row.kind === "entry" ? remaining.get(row.entry.lease)?.seconds : undefined}
              isUnsaved={row.kind === "entry" && isUnsaved(drafts, row.entry.name)}
              marked={marked}
              onClick={() => {
                setActive(first + index);
                if (row.kind === "entry") {
                  onOpen(row);
                }
              }}
            />
          ))}
          <Space rows={rows.length - end} />
        </tbody>
      </table>
    </div>
  );
}

/** Takes the room of rows that are not drawn. */
function Space({ rows }: { readonly rows: number }): JSX.Element | null {
  return rows > 0 ? (
    <tr class="space">
      <td colSpan={4} style={{ height: `${rows * ROW_PX}px` }} />
    </tr>
  ) : null;
}

function isUnsaved(drafts: Drafts, name: KeyName): boolean {
  const draft = drafts.get(name);
  return draft !== undefined && isChanged(draft);
}

type Place = { readonly rows: readonly Row[]; readonly at: number /** Rows in view. */; readonly page: number };

/** The row that a key press moves to, or "open" if it opens the current row; undefined for other keys. */
function stepOf(key: string, { rows, at, page }: Place): number | "open" | undefined {
  const row = rows[at];
  const isFolder = row?.kind === "entry" && row.entry.folder !== undefined;
  const isOpen = row?.kind === "entry" && row.isOpen;
  switch (key) {
    case "ArrowDown":
      return at + 1;
    case "ArrowUp":
      return at - 1;
    case "PageDown":
      return at + page;
    case "PageUp":
      return at - page;
    case "Home":
      return 0;
    case "End":
      return rows.length - 1;
    case "Enter":
    case " ":
      return "open";
    case "ArrowRight":
      return isFolder && !isOpen ? "open" : isFolder ? at + 1 : at;
    case "ArrowLeft":
      return isOpen ? "open" : parentOf(rows, at);
    default:
      return undefined;
  }
}

function parentOf(rows: readonly Row[], at: number): number {
  const depth = rows[at]?.depth ?? 0;
  let parent = at;
  while (parent > 0 && (rows[parent]?.depth ?? 0) >= depth && depth > 0) {
    parent--;
  }
  return parent;
}

type LineProps = {
  readonly row: Row;
  readonly index: number;
  readonly isActive: boolean;
  readonly isSelected: boolean;
  readonly isUnsaved: boolean;
  readonly seconds: number | undefined;
  readonly marked: string;
  readonly onClick: () => void;
};

function RowLine({ row, index, isActive, isSelected, isUnsaved, seconds, marked, onClick }: LineProps): JSX.Element {
  const place = { id: `row-${index}`, "aria-rowindex": index + 2, "aria-level": row.depth + 1 };
  const indent = { paddingLeft: `${row.depth * INDENT_PX}px` };
  if (row.kind === "more") {
    return (
      <tr {...place} class={isActive ? "active" : ""}>
        <td colSpan={4} class="soft" style={indent}>
          Loading …
        </td>
      </tr>
    );
  }
  const { entry, isOpen, label } = row;
  const { folder, revision, valueBytes, isDeleted, changedMs } = entry;
  const isNews = Date.now() - changedMs < NEWS_MS;
  return (
    <tr
      {...place}
      class={isActive ? "active" : ""}
      aria-selected={isSelected}
      aria-expanded={folder === undefined ? undefined : isOpen}
      onClick={onClick}
    >
      <td style={indent}>
        <span class="name">
          <span class="turn" aria-hidden="true">
            {folder === undefined ? "" : isOpen ? "▾" : "▸"}
          </span>
          <span class={isDeleted ? "gone" : ""}>
            {label === "" ? "(the prefix itself)" : <Marked text={textOf(label)} marked={marked} />}
          </span>
          {folder !== undefined && <span class="aside soft">{`${countText(folder.keys)}${folder.atLeast ? "+" : ""}`}</span>}
          {isDeleted && <span class="aside soft">deleted</span>}
          {isUnsaved && <span class="aside blue strong">unsaved</span>}
        </span>
      </td>
      <td class={isNews ? "number news" : "number"}>{countText(revision)}</td>
      <td class="number expires">{seconds === undefined ? "" : `${seconds} s`}</td>
      <td class="number size">{sizeText(valueBytes)}</td>
    </tr>
  );
}

function Marked({ text, marked }: { readonly text: string; readonly marked: string }): JSX.Element | string {
  const at = marked === "" ? -1 : text.toLowerCase().indexOf(marked.toLowerCase());
  const end = at + marked.length;
  return at < 0 ? (
    text
  ) : (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, end)}</mark>
      {text.slice(end)}
    </>
  );
}
